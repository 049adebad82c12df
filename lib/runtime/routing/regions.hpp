// The owner's side of routing: feeds each shard's core::Region and carries out what it decides.
#pragma once

#include <deque>
#include <string_view>

#include "runtime/entity/entity_runtime.hpp"
#include "runtime/routing/arrivals.hpp"
#include "runtime/routing/departures.hpp"
#include "runtime/routing/held_queues.hpp"
#include "runtime/routing/shard_table.hpp"
#include "runtime/routing/unowned_tells.hpp"

namespace shardbus::runtime {

// This node in its role as a sender. Regions tell it what they would tell any other node.
class LocalSender {
 public:
  virtual ~LocalSender() = default;
  // Null: the catalog is full.
  virtual Type* add_type(std::string_view name, std::uint32_t shard_count) = 0;
  virtual void on_fence_ok(const wire::FenceOk& answer) = 0;
  virtual void on_moved(const wire::Moved& moved) = 0;
  virtual void check_fence_later(const Type& type, ShardId id) = 0;
};

class Regions {
 public:
  Regions(DataContext& context, Links& links, AskTable& asks, ShardTable& shards, HeldQueues& held,
          EntityRuntime& entities)
      : context_(context),
        links_(links),
        asks_(asks),
        shards_(shards),
        entities_(entities),
        departures_(context, links, shards, entities),
        arrivals_(context, links, shards, entities),
        unowned_(context, links, shards, held, entities) {}

  void set_sender(LocalSender& sender) { sender_ = &sender; }

  // Binds the shard to a backend if it has none.
  EntityShard& entities_of(Type& type, ShardId id) {
    EntityShard*& known = type.shards[id.value].entities;
    if (known == nullptr || known->backend == nullptr)
      known = &entities_.table.shard(*type.info, id);
    return *known;
  }
  void arrive(Type& type, ShardId id, std::uint64_t sender, const wire::Message& message,
              Time deadline);
  // A message of this node for a region that serves. It bears no generation, which would make the
  // region refuse the node's earlier messages that are still on their way.
  void deliver_unordered(Type& type, ShardId id, const wire::Message& message, Time deadline);
  // As Admission::put_back. False: this node no longer has the entity's mailbox.
  bool put_back(const Outgoing& tell, std::uint64_t sequence);
  // Whether the entities could queue a message that arrived now.
  [[nodiscard]] bool has_room(const Shard& shard, const wire::Message& message) const {
    return shard.entities == nullptr || !shard.region.owns() || shard.region.stopping() ||
           entities_.admission.has_room(*shard.entities, message);
  }
  void on_fence(NodeKey from, const wire::Fence& fence);
  void on_stream_envelope(NodeKey from, const wire::Envelope& envelope);
  void on_transfer_envelope(NodeKey from, const wire::Envelope& envelope);
  void on_link_reset(NodeKey node) { departures_.sender().on_link_reset(node); }
  void on_region_command(NodeKey from, const ControlMessage& command);
  void carry_out(Type& type, ShardId id, core::Region::Outputs& outputs);

  // Sends the shards whose entities have stopped to their next owners.
  void finish_moves();
  [[nodiscard]] bool any_moving() const {
    return entities_.moves.any_draining() || !arrivals_.empty();
  }
  // Keeps transfers going, and tells the coordinator of their progress.
  void tick_moves();
  [[nodiscard]] Time next_deadline() const { return arrivals_.next_deadline(); }
  // Starts the singletons of owned shards. False: no hosted type has any.
  bool keep_singletons_alive();
  // Tells the stores which shards this node owns. Returns how many it looked at.
  std::uint32_t claim_stored_shards();
  // See HandlerLimit::on_asked.
  void note_ask(const Type& type, const wire::Message& message, std::uint64_t slot);
  void sweep_regions();
  [[nodiscard]] const UnownedTells& unowned() const { return unowned_; }

 private:
  struct Decision {
    Type* type = nullptr;
    ShardId shard;
    core::RegionOutput output;
  };

  void divert(core::Region::Verdict verdict, Type& type, ShardId id, core::Parked parked,
              const wire::Message& message);
  // Empty: there is room.
  [[nodiscard]] std::string_view why_not_parked(const core::Region& region, wire::Kind kind,
                                                std::size_t bytes) const;
  void release_to_drain(Type& type, ShardId id);
  void stop_entities(Type& type, ShardId id);
  void serve_slow_drains();
  bool take_stopped();
  void begin(core::Region& region, const BeginHandoff& command, core::Region::Outputs& out);
  void carry_out_one(Type& type, ShardId id, core::RegionOutput& output);
  void drop_entities(Type& type, ShardId id, bool fenced);
  // As UnownedTells::rescue.
  bool rescue(Type& type, ShardId id, const core::Parked& late);
  void fail_parked(Type& type, ShardId id, const core::FailParked& failure);
  void deliver_parked(Type& type, ShardId id, const core::Parked& parked);
  void send_item(Type& type, ShardId id, core::SendItem& send);
  void answer_coordinator(Type& type, ShardId id, const core::AnswerCoordinator& answer);
  void pass_fence(Type& type, ShardId id, NodeKey to, const core::PassingFence& fence);
  void tell_moved(NodeKey asker, std::uint64_t slot, Type& type, ShardId id,
                  const TableEntry& entry);

  DataContext& context_;
  Links& links_;
  AskTable& asks_;
  ShardTable& shards_;
  EntityRuntime& entities_;
  Departures departures_;
  Arrivals arrivals_;
  UnownedTells unowned_;
  LocalSender* sender_ = nullptr;
  std::deque<Decision> outbox_;
  bool carrying_ = false;
  NodeKey coordinator_;  // whoever commanded last
  Time slow_drains_served_{};
};

}  // namespace shardbus::runtime
