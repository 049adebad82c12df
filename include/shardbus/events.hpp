// `EventSubscription`: membership changes, shard moves and entity lifecycle events.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "shardbus/message.hpp"

namespace shardbus {

// PROTOCOL.md section 11.1 lists the kinds and the fields that each one sets.
struct ClusterEvent {
  std::string kind;           // such as "member.up", "shard.moved" or "entity.activated"
  std::uint64_t time_ms = 0;  // Unix time on the reporting node
  std::string node{};
  std::string type{};
  std::uint32_t shard = 0;
  std::string from{};
  std::string to{};
  std::string id{};
  std::string reason{};
};

struct EventTopics {
  bool cluster = true;    // members, the coordinator and shard moves
  bool entities = false;  // activations and deactivations on all nodes
  bool remember = false;  // failures and recoveries of each node's store of remembered ids
};

struct ClusterEvents {
  std::vector<ClusterEvent> events;  // in order for each topic and reporting node
  bool missed = false;               // events may have been lost since the last call
};

// Made by ClusterControl::subscribe. Nodes keep 8,192 events per topic, and record entity events
// only if `next` is called at least every 30 s.
//
// Ownership: move-only; holds nothing on the nodes and may outlive its node or client.
// Threads: one call at a time, outside handlers and callbacks (would_deadlock).
class SHARDBUS_EXPORT EventSubscription {
 public:
  EventSubscription(EventSubscription&&) noexcept;
  EventSubscription& operator=(EventSubscription&&) noexcept;
  ~EventSubscription();

  // Waits up to `wait` for events, and gives none if there were none. An unresponsive node adds its
  // request's timeout. Errors: those of an ask; the subscription stays usable.
  Result<ClusterEvents> next(milliseconds wait);

 private:
  friend class ClusterControl;
  class Impl;
  explicit EventSubscription(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace shardbus
