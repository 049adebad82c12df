// What the node has measured about the methods of one type.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/short_text.hpp"
#include "core/scheduler/reply_budget.hpp"
#include "core/scheduler/slots.hpp"
#include "runtime/calls/port_use.hpp"

namespace shardbus::runtime {

struct MethodLoad {
  core::TimeEstimate held;     // until a call leaves its slot
  core::TimeEstimate elapsed;  // until it ends
  core::ReplyBudget replies;
  bool suspends = false;  // a call has released its slot before its end
  PortUse ports;
  // For operators. The first two are estimated from samples.
  std::uint64_t calls = 0;
  double wait_seconds = 0;
  double slot_seconds = 0;
  std::uint64_t refusals = 0;
};

// References stay valid. Callers choose the names, so most that no host has declared share an
// entry.
class MethodTable {
 public:
  using Methods = std::map<std::string, MethodLoad, std::less<>>;

  void declare(const std::string& name) {
    constexpr std::size_t kMethodsMax = 4096;
    if (methods_.size() < kMethodsMax) methods_.try_emplace(name);
  }
  MethodLoad& of(std::string_view name) {
    if (last_ == nullptr || !same_text(last_->first, name)) last_ = &find(name);
    return last_->second;
  }
  [[nodiscard]] const Methods& all() const { return methods_; }

  bool keep_ports = false;  // whether any of them does
  // A callback or task of a durable entity has done so, or may have: an entity's tell has caused a
  // reply through a kept port.
  bool sends_between_turns = false;

 private:
  [[gnu::noinline]] Methods::value_type& find(std::string_view name) {
    constexpr std::size_t kUndeclaredMax = 64;
    if (const auto found = methods_.find(name); found != methods_.end()) return *found;
    return *methods_.try_emplace(undeclared_++ < kUndeclaredMax ? std::string(name) : "(other)")
                .first;
  }

  Methods methods_;
  Methods::value_type* last_ = nullptr;
  std::size_t undeclared_ = 0;
};

}  // namespace shardbus::runtime
