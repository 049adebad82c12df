// The fence that a region sends behind what it has forwarded (NODES.md "Handoff", rules 7, 11, 23).
#pragma once

#include <cstdint>
#include <utility>

#include "base/invariant.hpp"
#include "core/region/region_types.hpp"

namespace shardbus::core {

// It stays open until every message that took its route has come out, or it is abandoned. Each
// round has a new id, so the answer to an earlier round never closes it.
class OwnFence {
 public:
  void open(NodeKey via, Generation stream) {
    ++round_;
    open_ = true;
    followed_ = false;
    via_ = via;
    stream_ = stream;
  }
  // A message took the route behind the fence, so this round's answer does not cover it.
  void on_followed() {
    invariant(open_, "a message follows only an open fence");
    followed_ = true;
  }
  // The fence closes, unless it was followed: then it has to be sent again under its new id.
  void on_answer() {
    invariant(open_, "only an open fence is answered");
    open_ = std::exchange(followed_, false);
    if (open_) ++round_;
  }
  // Its route has died, or stays in use after all.
  void abandon() { open_ = false; }

  [[nodiscard]] bool is_open() const { return open_; }
  [[nodiscard]] bool awaits(std::uint64_t answered) const { return open_ && answered == id(); }
  [[nodiscard]] bool goes_through(NodeKey node) const { return open_ && via_ == node; }
  [[nodiscard]] std::uint64_t id() const { return kOwnFenceIds + round_; }
  [[nodiscard]] NodeKey via() const { return via_; }
  // The stream that took this route.
  [[nodiscard]] Generation stream() const { return stream_; }

 private:
  bool open_ = false;
  bool followed_ = false;
  std::uint32_t round_ = 0;
  NodeKey via_;
  Generation stream_;
};

}  // namespace shardbus::core
