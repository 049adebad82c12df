// The parts of a data plane that exist only on a node with a store.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "runtime/entity/entity_runtime.hpp"

namespace shardbus::runtime {

class DataPlane;
class DurableRuntime;
class RememberRuntime;
class Subscriptions;

class Storage {
 public:
  // Stored messages and restarts are sent through `plane`.
  explicit Storage(DataPlane& plane);
  ~Storage();
  Storage(const Storage&) = delete;
  Storage& operator=(const Storage&) = delete;

  // Before and after the handlers of a pass.
  void receive();
  void send();
  [[nodiscard]] Time next_deadline() const;
  // See Leases::keep_alive. Threads: any.
  void keep_leases(Time now);
  // See RememberRuntime.
  void flush(UniqueFunction<void(Status)> done);

  // The node has left: what it has accepted is written, and its leases are released.
  void close();
  [[nodiscard]] bool closed() const;
  // See Outbox::settle.
  bool settle_outbox();
  // Before the last hooks, because a subscriber's backlog would keep activating its entities.
  void refuse_events();
  void abandon(std::string_view why);

  // Whether remembered entities are waiting to be started.
  [[nodiscard]] bool is_restarting() const;
  // Only on a node with a store for durable entities.
  [[nodiscard]] DurableRuntime& durable() { return *durable_; }
  // Null on any other node.
  [[nodiscard]] Subscriptions* subscriptions() const { return subscriptions_.get(); }
  [[nodiscard]] std::optional<milliseconds> oldest_outbox_message() const;
  [[nodiscard]] Time last_dead_letter() const;  // kNever: none was made
  void add_counters(std::map<std::string, std::uint64_t>& counters) const;

 private:
  EntityRuntime& entities_;
  std::unique_ptr<DurableRuntime> durable_;  // each may be null
  std::unique_ptr<RememberRuntime> remember_;
  std::unique_ptr<Subscriptions> subscriptions_;
  Subscriptions* running_ = nullptr;  // until the node stops at once
};

// Answers the call if it is one of the methods of `$node` in SUBSCRIPTIONS.md.
bool answer_subscription_method(DataPlane& plane, std::string_view method, std::string_view payload,
                                const ReplyAddress& to);

}  // namespace shardbus::runtime
