// Chooses which turns of a durable type of this process are watched for unstored changes.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "runtime/entity/state_guard.hpp"

namespace shardbus::runtime {

// It picks the first calls of each method and a rare one later. Threads: within a pass.
class MethodSampler {
 public:
  Scrutiny next(std::string_view name, std::size_t state_bytes) {
    Method& method = of(name);
    const std::uint64_t call = method.calls++;
    const bool due =
        state_bytes > kLargeState ? call == 0 : call < kFirstCalls || call % kInterval == 0;
    if (due && !method.reported) return Scrutiny::report;
    return call < method.refuses_until ? Scrutiny::baseline : Scrutiny::none;
  }
  // The method will probably refuse again, and a baseline costs far less than a recovery.
  void on_refused(std::string_view name) {
    Method& method = of(name);
    method.refuses_until = method.calls + kAfterRefusal;
  }
  // True the first time.
  bool on_finding(std::string_view name) { return !std::exchange(of(name).reported, true); }

 private:
  static constexpr std::uint64_t kFirstCalls = 16, kInterval = 4096, kAfterRefusal = 256;
  static constexpr std::size_t kLargeState = std::size_t{256} << 10, kMethodsMax = 1024;

  struct Method {
    std::uint64_t calls = 0;
    std::uint64_t refuses_until = 0;
    bool reported = false;
  };
  // Callers choose the names, so those beyond the limit share an entry.
  Method& of(std::string_view name) {
    if (const auto found = methods_.find(name); found != methods_.end()) return found->second;
    return methods_[std::string(methods_.size() < kMethodsMax ? name : "")];
  }

  std::map<std::string, Method, std::less<>> methods_;
};

}  // namespace shardbus::runtime
