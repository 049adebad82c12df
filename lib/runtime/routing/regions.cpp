#include "runtime/routing/regions.hpp"

#include <utility>

#include "base/overloaded.hpp"
#include "runtime/entity/inspection.hpp"
#include "runtime/entity/slow_drain.hpp"
#include "runtime/routing/stream_items.hpp"

namespace shardbus::runtime {
namespace {

// Routes may still lead through a former owner. If it buffered from PREPARE on, it could hold back
// an ask that a handler of the stopping owner awaits, and so block the move. It keeps forwarding
// until the stream starts, which implies PREPARE.
bool prepares_late(const core::Region& region, Generation move) {
  const bool forwards = region.passes() || region.state() == RegionState::sending;
  return forwards && region.generation() < move;
}

void refuse_parked(AskTable& asks, const core::Parked& parked, Errc code, std::string_view text) {
  if (parked.asker != kNoNode) return asks.refuse(parked.asker, parked.slot, code, text);
  asks.refuse(wire::own_envelope(parked.envelope).message, code, text);
}

// False only if a map that a failed node left behind turned up during a move.
bool belongs(const Type& type, ShardId shard, std::string_view id) {
  return type.info->map().version == 0 || type.info->find_shard(id) == shard;
}

void note_handoff(EntityKind& kind, ShardId id, Remains reported) {
  ++kind.totals.handoffs_in;
  if (id.value < kind.shards.size() && kind.shards[id.value] != nullptr)
    kind.shards[id.value]->reported = reported;
}

}  // namespace

void Regions::arrive(Type& type, ShardId id, std::uint64_t sender, const wire::Message& message,
                     Time deadline) {
  const auto verdict = type.shards[id.value].region.arrive(sender, message.generation);
  if (verdict == core::Region::Verdict::deliver && !carrying_) [[likely]] {
    return entities_.admission.deliver(entities_of(type, id), sender, message, deadline);
  }
  const wire::Correlation& port = message.correlation;
  divert(verdict, type, id, {sender, message.generation, {}, deadline, port.node, port.slot},
         message);
}

[[gnu::noinline]] void Regions::deliver_unordered(Type& type, ShardId id,
                                                  const wire::Message& message, Time deadline) {
  entities_.admission.deliver(entities_of(type, id), context_.self().value, message, deadline);
}

[[gnu::noinline]] void Regions::divert(core::Region::Verdict verdict, Type& type, ShardId id,
                                       core::Parked parked, const wire::Message& message) {
  Shard& shard = type.shards[id.value];
  wire::encode(parked.envelope, message);
  switch (verdict) {
    case core::Region::Verdict::deliver:  // behind the messages that a region has just released
      return outbox_.push_back({&type, id, core::DeliverParked{std::move(parked)}});
    case core::Region::Verdict::overflow:
    case core::Region::Verdict::park: {
      const std::size_t bytes = parked.envelope.size();
      const std::string_view full = why_not_parked(shard.region, message.kind, bytes);
      if (!full.empty()) return asks_.refuse(message, Errc::overloaded, full);
      parked.room = std::make_shared<const ByteLease>(context_.parked_bytes, bytes);
      core::Region::Outputs outputs;
      shard.region.park(std::move(parked), outputs);
      carry_out(type, id, outputs);
      if (!message.headers.empty()) release_to_drain(type, id);
      return;
    }
    case core::Region::Verdict::stale:
      context_.count(Count::stale_messages);
      if (rescue(type, id, parked)) return;
      return asks_.refuse(message, Errc::stale_owner, "overtaken by a newer route");
    case core::Region::Verdict::not_here:
      if (rescue(type, id, parked)) return;
      return asks_.refuse(message, Errc::stale_owner, "the shard is not on this node");
  }
}

std::string_view Regions::why_not_parked(const core::Region& region, wire::Kind kind,
                                         std::size_t bytes) const {
  const QueueSize limit =
      kind == wire::Kind::tell ? context_.tell_limit() : context_.buffer_limit();
  if (region.parked() >= limit.messages) return "the shard's hand-over buffer is full";
  // What a forwarder passes on is bounded by nothing but its link.
  if (region.passes() && links_.streams(region.other()).bytes >= limit.bytes) {
    return "the way to the new owner is full";
  }
  return context_.parked_bytes + bytes > limit.bytes ? "moving shards have too many bytes" : "";
}

// A handler that delays a stop may be waiting for one of the messages that the region holds.
void Regions::release_to_drain(Type& type, ShardId id) {
  Shard& shard = type.shards[id.value];
  if (shard.entities == nullptr || shard.entities->mode != EntityShard::Mode::moving) return;
  core::Region::Outputs outputs;
  shard.region.release_while_stopping(outputs);
  carry_out(type, id, outputs);
}

void Regions::carry_out(Type& type, ShardId id, core::Region::Outputs& outputs) {
  if (!arrivals_.empty()) arrivals_.settle(type, id);
  for (core::RegionOutput& output : outputs) outbox_.push_back({&type, id, std::move(output)});
  outputs.clear();
  finish_moves();
}

// Carrying out one output may make a region decide again. Those decisions queue behind the earlier
// ones, because the items of a stream must leave in order.
void Regions::finish_moves() {
  if (std::exchange(carrying_, true)) return;
  do {
    while (!outbox_.empty()) {
      Decision next = std::move(outbox_.front());
      outbox_.pop_front();
      carry_out_one(*next.type, next.shard, next.output);
    }
  } while (take_stopped() || !outbox_.empty());
  carrying_ = false;
  if (!context_.in_user_code) arrivals_.poll();
}

void Regions::stop_entities(Type& type, ShardId id) {
  Shard& shard = type.shards[id.value];
  EntityShard& entities = entities_of(type, id);
  entities.patience.applies = shard.move_can_wait;
  if (!departures_.puts_off(entities))
    return entities_.moves.drain(entities, EntityShard::Mode::moving);
  core::Region::Outputs outputs;
  shard.region.refuse(outputs);
  shard.region.on_stopped({}, {}, outputs);
  carry_out(type, id, outputs);
}

bool Regions::take_stopped() {
  std::optional<StoppedShard> stopped = entities_.moves.take_stopped(
      [this](EntityShard& shard, bool idle) { return departures_.clear(shard, idle); });
  if (!stopped) return false;
  Type& type = shards_.types()[stopped->type->index];
  core::Region& region = type.shards[stopped->id.value].region;
  const auto is_records = [](const core::SavedEntity& saved) { return saved.records; };
  if (links_.lacks_lifecycle(region.next()) && std::erase_if(stopped->states, is_records) > 0) {
    context_.listener->log(LogLevel::warn, "region.records_dropped",
                           "type=" + type.name + " shard=" + std::to_string(stopped->id.value) +
                               " reason=the next owner has no timers or operation ids; upgrade it");
  }
  if (!stopped->stays) ++entities_.table.kind(*type.info).totals.handoffs_out;
  core::Region::Outputs outputs;
  stopped->stays ? region.refuse(outputs) : departures_.finish(*stopped, region.next());
  region.on_stopped(std::move(stopped->states), std::move(stopped->unstarted), outputs);
  carry_out(type, stopped->id, outputs);
  return true;
}

void Regions::serve_slow_drains() {
  constexpr Duration kInterval = milliseconds(20);
  const Time now = context_.now;
  const DrainDeadlines& deadlines = entities_.deadlines;
  if (now - slow_drains_served_ < kInterval || !entities_.moves.any_draining()) return;
  slow_drains_served_ = now;
  const Time long_ago = now - deadlines.long_handler();
  std::map<std::uint64_t, LongHandlers> by_worker;
  for (EntityShard* const shard : entities_.moves.draining())
    by_worker[shard->backend->worker_of(*shard)].add(*shard, long_ago);
  for (EntityShard* const shard : std::vector(entities_.moves.draining())) {
    const bool owned =
        shard->mode == EntityShard::Mode::moving || shard->mode == EntityShard::Mode::rehosting;
    shard->progress.waiting = false;
    if (!owned) continue;
    if (serve_callbacks(entities_.table, *shard, entities_.calls.kept_ports()))
      release_to_drain(shards_.types()[shard->kind.info->index], shard->id);
    LongHandlers own;
    own.add(*shard, long_ago);
    const bool patient = deadlines.is_patient_stop(*shard);
    if (own.hold_up && (patient || !deadlines.forced())) serve_needed(entities_.table, *shard);
    if (!patient) continue;
    const bool tied = shard->backend->awaits_its_worker(*shard);
    const LongHandlers& handlers = tied ? by_worker[shard->backend->worker_of(*shard)] : own;
    shard->progress.waiting = tied || handlers.hold_up;
    if (!handlers.hold_up) continue;
    serve_meanwhile(entities_.table, *shard, handlers, long_ago);
    release_to_drain(shards_.types()[shard->kind.info->index], shard->id);
  }
}

void Regions::tick_moves() {
  constexpr Duration kReportInterval = milliseconds(50);
  departures_.tick();
  arrivals_.tick();
  serve_slow_drains();
  for (EntityShard* const shard : entities_.moves.draining()) {
    DrainProgress& progress = shard->progress;
    const Time alive = progress.waiting ? context_.now : progress.advanced;
    if (alive - progress.reported < kReportInterval) continue;
    progress.reported = alive;
    Type& type = shards_.types()[shard->kind.info->index];
    const core::Region& region = type.shards[shard->id.value].region;
    const Generation move = region.stopping() ? region.next_generation() : region.generation();
    if (move.known()) answer_coordinator(type, shard->id, {RegionAnswerKind::progress, move});
  }
}

void Regions::begin(core::Region& region, const BeginHandoff& command, core::Region::Outputs& out) {
  constexpr Duration kRecent = std::chrono::seconds(1);
  if (links_.gone().contains(command.next)) return;  // the states would go nowhere
  shards_.find_type(command.shard.type)->shards[command.shard.shard.value].move_can_wait =
      command.patient;
  region.begin(command.generation, command.next, out);
  // Queued messages and records can take long too.
  if (region.state() == RegionState::sending && region.generation() == command.generation &&
      links_.streams_advanced(command.next) + kRecent > context_.now) {
    out.emplace_back(core::AnswerCoordinator{RegionAnswerKind::progress, command.generation});
  }
}

bool Regions::keep_singletons_alive() {
  bool any = false;
  for (const EntityKind& kind : entities_.table.kinds()) {
    if (kind.info == nullptr || !kind.info->hosted()) continue;
    Type& type = shards_.types()[kind.info->index];
    for (const std::string& id : kind.options().singletons) {
      any = true;
      const std::optional<ShardId> shard = kind.info->find_shard(id);
      if (shard && type.shards[shard->value].region.owns())
        entities_.keep_alive(entities_of(type, *shard), id);
    }
  }
  return any;
}

std::uint32_t Regions::claim_stored_shards() {
  std::uint32_t shards = 0;
  EntityTable& table = entities_.table;
  for (const EntityKind& kind : table.kinds()) {
    if (!kind.was_stored) continue;
    shards += kind.info->shard_count;
    Type& type = shards_.types()[kind.info->index];
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      const core::Region& region = type.shards[i].region;
      const bool owned = region.owns() && kind.info->hosted() && kind.info->uses(ShardId{i});
      if (type.shards[i].repartitions) continue;
      if (region.stopping() || (!owned && type.shards[i].entities == nullptr)) continue;
      EntityShard& shard = owned ? entities_of(type, ShardId{i}) : *type.shards[i].entities;
      if (auto* const port = table.durable())
        port->set_owned(shard, owned && kind.durable != nullptr);
      if (kind.was_remembered)
        table.remember()->set_owned(shard, owned && kind.remember != nullptr);
    }
  }
  return shards;
}

void Regions::on_fence(NodeKey from, const wire::Fence& fence) {
  Type* type = shards_.find_type(fence.shard.type);
  if (type == nullptr || fence.shard.shard.value >= type->slots()) {
    wire::FenceOk answer{fence.shard,      fence.id,     fence.sender,
                         fence.generation, fence.target, false};
    if (from == context_.self()) return sender_->on_fence_ok(answer);
    (void)links_.send(from, answer);
    return;
  }
  core::Region::Outputs outputs;
  type->shards[fence.shard.shard.value].region.on_fence(
      {fence.id, fence.sender, fence.generation, fence.target,
       fence.reply.is_port() ? fence.reply.node : from},
      outputs);
  carry_out(*type, fence.shard.shard, outputs);
}

void Regions::on_region_command(NodeKey from, const ControlMessage& command) {
  if (const auto* request = std::get_if<ReportRequest>(&command)) {
    if (request->term < shards_.highest_term()) return context_.count(Count::stale_messages);
    shards_.note_term(request->term);
    coordinator_ = from;
    RegionReport answer = shards_.report(request->term, request->claimant);
    answer.keeps = unowned_.types_to_keep();
    answer.unserved = unserved_shards(entities_.table, context_.now, context_.all_leave);
    if (from == context_.self()) return context_.listener->on_control(from, std::move(answer));
    (void)links_.send_control(from, answer);
    return;
  }
  const auto run = [&](const ShardName& name, Generation generation, std::uint32_t shard_count,
                       auto&& apply) {
    // A FREEZE names the generation that it ends, which may be of an older term; it gives no right.
    const bool freezes = std::holds_alternative<FreezeShard>(command);
    if (!freezes && generation.term < shards_.highest_term()) {
      return context_.count(Count::stale_messages);
    }
    shards_.note_term(generation.term);
    coordinator_ = from;
    Type* type =
        shard_count > 0 ? sender_->add_type(name.type, shard_count) : shards_.find_type(name.type);
    if (type == nullptr || !shards_.grow(*type, name.shard)) return;
    core::Region::Outputs outputs;
    apply(type->shards[name.shard.value].region, outputs);
    carry_out(*type, name.shard, outputs);
  };
  std::visit(
      Overloaded{
          [&](const BeginHandoff& c) {
            run(c.shard, c.generation, 0, [&](auto& region, auto& out) { begin(region, c, out); });
          },
          [&](const PrepareHandoff& c) {
            run(c.shard, c.generation, 0, [&](auto& region, auto& out) {
              if (prepares_late(region, c.generation)) return;
              region.prepare(c.generation, c.from, out);
              if (links_.gone().contains(c.from)) region.on_dead(c.from, out);
            });
          },
          [&](const FreezeShard& c) {
            run(c.shard, c.generation, 0,
                [&](auto& region, auto& out) { region.freeze(c.generation, out); });
          },
          [&](const RehomeShard& c) {
            run(c.shard, c.generation, c.shard_count,
                [&](auto& region, auto& out) { region.rehome(c.generation, c.frozen, out); });
          },
          [](const auto&) {},
      },
      command);
}

void Regions::carry_out_one(Type& type, ShardId id, core::RegionOutput& output) {
  std::visit(Overloaded{
                 [&](core::StopEntities&) { stop_entities(type, id); },
                 [&](core::SendItem& o) { send_item(type, id, o); },
                 [&](core::AckStream& o) {
                   wire::StreamEnd ack{{type.name, id}, o.generation, o.index, context_.self()};
                   std::string envelope;
                   wire::encode(envelope, ack, wire::Kind::stream_ack);
                   links_.send_ack(o.to, envelope);
                 },
                 [&](core::AnswerCoordinator& o) { answer_coordinator(type, id, o); },
                 [&](core::AnswerFence& o) {
                   const wire::FenceOk answer{{type.name, id}, o.fence.id, o.fence.sender,
                                              o.generation,    o.node,     o.lost};
                   if (o.fence.origin == context_.self()) return sender_->on_fence_ok(answer);
                   (void)links_.send(o.fence.origin, answer);
                 },
                 [&](core::SendOwnFence& o) {
                   sender_->check_fence_later(type, id);
                   pass_fence(type, id, o.via, o.fence);
                 },
                 [&](core::PassFence& o) { pass_fence(type, id, o.to, o.fence); },
                 [&](core::RestoreEntity& o) {
                   if (!o.entity.records && !belongs(type, id, o.entity.id))
                     return context_.count(Count::states_lost);
                   entities_.moves.restore(entities_of(type, id), std::move(o.entity));
                 },
                 [&](core::DeliverParked& o) { deliver_parked(type, id, o.message); },
                 [&](core::FailParked& o) { fail_parked(type, id, o); },
                 [&](core::DropEntities& o) { drop_entities(type, id, o.fenced); },
             },
             output);
}

void Regions::drop_entities(Type& type, ShardId id, bool fenced) {
  if (fenced) context_.count(Count::shards_fenced);
  context_.listener->log(fenced ? LogLevel::warn : LogLevel::debug,
                         fenced ? "region.fenced" : "region.dropped",
                         "type=" + type.name + " shard=" + std::to_string(id.value));
  core::Region::Outputs outputs;
  unowned_.rescue(entities_of(type, id), fenced, outputs);
  entities_.moves.drop(entities_of(type, id), fenced);
  if (!outputs.empty()) carry_out(type, id, outputs);
}

bool Regions::rescue(Type& type, ShardId id, const core::Parked& late) {
  core::Region::Outputs outputs;
  const bool rescued = unowned_.rescue(type, id, late, outputs);
  if (!outputs.empty()) carry_out(type, id, outputs);
  return rescued;
}

void Regions::fail_parked(Type& type, ShardId id, const core::FailParked& failure) {
  const core::Parked& parked = failure.message;
  if (failure.code == Errc::stale_owner && rescue(type, id, parked)) return;
  refuse_parked(asks_, parked, failure.code, "");
}

bool Regions::put_back(const Outgoing& tell, std::uint64_t sequence) {
  Type* const type = shards_.find_type(tell.type);
  const auto id = type == nullptr ? std::nullopt : type->info->find_shard(tell.id);
  if (!id) return false;
  const Shard& shard = type->shards[id->value];
  if (!shard.region.owns() || shard.entities == nullptr || shard.entities->backend == nullptr)
    return false;
  entities_.admission.put_back(*shard.entities, tell, sequence);
  return true;
}

void Regions::deliver_parked(Type& type, ShardId id, const core::Parked& parked) {
  if (type.info->map().version > 0 &&
      !belongs(type, id, wire::own_envelope(parked.envelope).message.id))
    return refuse_parked(asks_, parked, Errc::stale_owner, "the shard was split or merged");
  entities_.admission.deliver_moved(entities_of(type, id), parked);
}

// A fence that goes on keeps the node to which the answer is due.
void Regions::pass_fence(Type& type, ShardId id, NodeKey to, const core::PassingFence& fence) {
  wire::Fence envelope;
  envelope.shard = {type.name, id};
  envelope.id = fence.id;
  envelope.sender = fence.sender;
  envelope.generation = fence.generation;
  envelope.target = fence.target;
  envelope.reply = {{}, fence.origin, 0};
  (void)links_.send(to, envelope);
}

void Regions::send_item(Type& type, ShardId id, core::SendItem& send) {
  const EntityShard* const shard = type.shards[id.value].entities;
  links_.send_stream(send.next, [&](std::string& envelope) {
    write_stream_item(envelope, {type.name, id}, type.shard_count, send, context_,
                      shard == nullptr ? Remains{} : shard->reported);
  });
  // Other shards may stop in the same pass: the next owner must not wait for them as well. Answers
  // of a strict owner leave at the end of the pass, and nothing may begin elsewhere before.
  const bool tail = std::holds_alternative<core::StreamTail>(send.item);
  if (tail && !context_.held && !type.info->placement.strict) links_.flush(send.next);
  const auto* parked = std::get_if<core::Parked>(&send.item);
  if (parked == nullptr) return;
  // Whoever waits for the answer must hear of the next node's death, not of ours. The new owner
  // is named only once it has acknowledged (rule 13).
  const bool acknowledged = type.shards[id.value].region.state() == RegionState::forward;
  tell_moved(parked->asker, parked->slot, type, id,
             {send.next, acknowledged ? send.generation : Generation{}});
}

void Regions::on_stream_envelope(NodeKey from, const wire::Envelope& envelope) {
  std::optional<StreamInput> input = read_stream_item(envelope, context_.now);
  if (!input.has_value()) return context_.count(Count::malformed_frames);
  Type* type = input->shard_count > 0 ? sender_->add_type(input->name.type, input->shard_count)
                                      : shards_.find_type(input->name.type);
  const ShardId id = input->name.shard;
  if (type == nullptr || !shards_.grow(*type, id)) return;
  core::Region& region = type->shards[id.value].region;
  core::Region::Outputs outputs;
  const bool owned = region.owns();
  if (envelope.kind == wire::Kind::stream_ack) {
    region.on_ack(from, input->generation);
  } else {
    region.on_item(from, input->generation, input->index, std::move(input->item), outputs);
  }
  const bool arrived = !owned && region.owns();
  carry_out(*type, id, outputs);
  if (arrived) note_handoff(entities_.table.kind(*type->info), id, input->reported);
  release_to_drain(*type, id);
}

void Regions::on_transfer_envelope(NodeKey from, const wire::Envelope& envelope) {
  wire::StateAck ack;
  wire::StatePart part;
  if (envelope.kind == wire::Kind::state_ack && wire::decode(envelope, ack) == Errc::ok) {
    departures_.sender().on_ack(from, ack);
  } else if (envelope.kind == wire::Kind::state_part && wire::decode(envelope, part) == Errc::ok) {
    Type* const type = sender_->add_type(part.shard.type, part.shard_count);
    if (type != nullptr && type->shard_count == part.shard_count &&
        shards_.grow(*type, part.shard.shard))
      arrivals_.on_part(from, *type, part);
  } else {
    context_.count(Count::malformed_frames);
  }
}

void Regions::answer_coordinator(Type& type, ShardId id, const core::AnswerCoordinator& answer) {
  RegionAnswer message{answer.kind, {type.name, id}, answer.generation, context_.self()};
  const EntityShard* const shard = type.shards[id.value].entities;
  message.waiting = answer.kind == RegionAnswerKind::progress && shard != nullptr &&
                    shard->draining() && shard->progress.waiting;
  if (coordinator_ == context_.self()) {
    return context_.listener->on_control(coordinator_, std::move(message));
  }
  const bool understood =
      answer.kind <= RegionAnswerKind::frozen || links_.transfers(coordinator_).value_or(false);
  if (coordinator_ != kNoNode && understood) (void)links_.send_control(coordinator_, message);
}

void Regions::tell_moved(NodeKey asker, std::uint64_t slot, Type& type, ShardId id,
                         const TableEntry& entry) {
  const wire::Moved moved{{type.name, id}, entry, {}, slot};
  if (asker == context_.self()) return sender_->on_moved(moved);
  if (asker != kNoNode) (void)links_.send(asker, moved);
}

void Regions::sweep_regions() {
  core::Region::Outputs outputs;
  for (Type& type : shards_.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      if (type.shards[i].region.parked() == 0) continue;
      type.shards[i].region.expire(context_.now, outputs);
      if (type.shards[i].region.keeps()) unowned_.review(type, ShardId{i}, outputs);
      carry_out(type, ShardId{i}, outputs);
      outputs.clear();
    }
  }
}

[[gnu::noinline]] void Regions::note_ask(const Type& type, const wire::Message& message,
                                         std::uint64_t slot) {
  if ((message.flags & wire::kFlagFromEntity) == 0 || !type.info->hosted()) return;
  EntityKind& kind = entities_.table.kind(*type.info);
  if (kind.options().max_concurrency == 0) return;
  kind.nested.on_asked(message.headers, slot, asks_);
  entities_.dispatcher.review();
}

}  // namespace shardbus::runtime
