// The sender's side of routing: sends each message that enters the cluster here along its shard's
// route, and fences the route when the owner changes.
#pragma once

#include <utility>
#include <vector>

#include "runtime/routing/ask_trails.hpp"
#include "runtime/routing/foreign_routes.hpp"
#include "runtime/routing/held_queues.hpp"
#include "runtime/routing/pressure_gauge.hpp"
#include "runtime/routing/regions.hpp"

namespace shardbus::runtime {

// What the routing classes work with.
struct RoutingParts {
  Links& links;
  Sessions& sessions;
  AskTable& asks;
  ShardTable& shards;
  HeldQueues& held;
  Regions& regions;
  PressureGauge& gauge;
};

class Router final : public LocalSender {
 public:
  Router(DataContext& context, const RoutingParts& parts)
      : context_(context),
        links_(parts.links),
        sessions_(parts.sessions),
        asks_(parts.asks),
        shards_(parts.shards),
        held_(parts.held),
        regions_(parts.regions),
        trails_(parts.asks),
        foreign_(context, parts.shards, parts.links) {}

  // Takes this process's asks to `$watch`, with their slots.
  using Watches = std::function<void(std::uint64_t, const wire::Message&)>;
  void set_watches(Watches watches) { watches_ = std::move(watches); }
  // Likewise for the `test_` methods of `$node`.
  void set_test_controls(Watches controls) { test_controls_ = std::move(controls); }
  struct Queues {
    std::function<Errc(const wire::Message&, std::uint64_t)> take;  // an ask to `$enqueue`
    std::function<void()> host;                                     // another node needs them
  };
  void set_queues(Queues queues) { queues_ = std::move(queues); }
  // Routes a checked message of the type `$enqueue` like one of any other type.
  Errc submit_to_queue(wire::Message& message, std::uint64_t slot, Time deadline);
  // Sees the answers to all fences but the router's own.
  using Barrier = std::function<void(const wire::FenceOk&)>;
  void set_barrier(Barrier barrier) { barrier_ = std::move(barrier); }

  // These get this node's correlation and generation. `client`: the smart client whose message is
  // proxied, or 0; its next fence for the shard takes the same route.
  Errc submit_tell(wire::Message& message, std::uint64_t client = 0);
  // Both end the ask exactly once, also when it is refused at once.
  std::uint64_t submit_ask(wire::Message& message, Time deadline, ReplyCallback&& done);
  void submit_ask(wire::Message& message, Time deadline, const ClientAsk& ask,
                  std::uint64_t client);
  // For an entity whose shard is here. The node's route may still lead through a former owner, and
  // the ask has no order with the messages that take it.
  std::uint64_t submit_local_ask(wire::Message& message, Time deadline, ReplyCallback&& done);

  // A smart client is a sender of its own. `not_here`: its message has to be proxied.
  enum class Direct : std::uint8_t { taken, not_here };
  Direct submit_direct(std::uint64_t sender, wire::Message& message, Time deadline,
                       const ClientAsk& ask, wire::Moved* moved);
  void on_client_fence(const wire::Fence& fence);
  // After a change of the map, which may have ended a shard that they wait for.
  void repeat_client_fences(const Type& type);
  void on_node_message(NodeKey from, const wire::Message& message);

  Type* add_type(std::string_view name, std::uint32_t shard_count) override;
  void on_fence_ok(const wire::FenceOk& answer) override;
  void on_moved(const wire::Moved& moved) override;
  void check_fence_later(const Type& type, ShardId id) override;

  // Ends the asks, and repeats the fences, that may have been on their way through a dead node.
  void on_death(NodeKey node);
  // Carries out what a route decided.
  void act(Type& type, ShardId id, core::Route::Step step);
  void tick();
  [[nodiscard]] Time next_deadline() const {
    return held_.size() == 0 ? next_fence_check_ : std::min(next_fence_check_, next_sweep_);
  }

 private:
  void route_ask(wire::Message& message, std::uint64_t slot, Time deadline, std::uint64_t client);
  Errc route(Type& type, Shard& shard, wire::Message& message, std::uint64_t slot, Time deadline);
  Errc pass_on(Type& type, Shard& shard, wire::Message& message, std::uint64_t slot, Time deadline);
  [[nodiscard]] bool open(const Shard& shard) const;
  void release(Type& type, ShardId id);
  void release_refilled();
  void send_held(Type& type, Shard& shard, const HeldMessage& held);
  void send_fence(Type& type, ShardId id);
  void check_fences();
  std::vector<ShardId> used_branches(const Type& type, ShardId root, std::uint64_t client);
  void fence_for_client(Type& type, const wire::Fence& fence);
  void on_branch_fence_ok(Type& type, const wire::FenceOk& answer);
  void pass_client_fence(Shard& shard, const wire::Fence& fence);
  void on_client_fence_ok(const Shard& shard, const wire::FenceOk& answer);
  void fail_ask(std::uint64_t slot, Errc code, std::string_view type);
  Errc route_admin(const wire::Message& message, std::uint64_t slot, Time deadline);
  void route_purge(wire::Message message, std::uint64_t slot, Time deadline);
  void on_admin(const wire::Message& message, NodeKey asker, std::uint64_t slot);
  [[nodiscard]] Time deadline_of(const wire::Message& message) const {
    return message.time_left_ms == 0
               ? kNever
               : context_.now - context_.frame_age + milliseconds(message.time_left_ms);
  }

  DataContext& context_;
  Links& links_;
  Sessions& sessions_;
  AskTable& asks_;
  ShardTable& shards_;
  HeldQueues& held_;
  Regions& regions_;
  AskTrails trails_;
  ForeignRoutes foreign_;
  Watches watches_, test_controls_;
  Queues queues_;
  Barrier barrier_;
  std::vector<std::pair<std::uint32_t, ShardId>> fenced_;  // shards with an open fence
  Time next_fence_check_ = kNever;
  Time next_sweep_{};
};

}  // namespace shardbus::runtime
