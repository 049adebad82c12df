#include "runtime/data/unfinished_work.hpp"

#include "runtime/subscriptions/subscriptions.hpp"

namespace shardbus::runtime {

namespace {

// The youngest, because the others may only be waiting for it.
const Turn* turn_running_since(DataParts& parts, Time since) {
  const Turn* found = nullptr;
  for (const std::unique_ptr<Work>& work : parts.entities.table.works()) {
    if (work->turns.empty()) continue;
    const Turn& turn = *work->turns.front();
    if (turn.since <= since && (found == nullptr || turn.number > found->number)) found = &turn;
  }
  return found;
}

}  // namespace

bool has_unfinished_work(DataParts& parts) {
  for (const std::unique_ptr<Work>& work : parts.entities.table.works()) {
    if (work->ready || !work->turns.empty() || !work->mailbox.empty()) return true;
  }
  for (const auto& [number, session] : parts.sessions.all()) {
    if (!session->deferred.empty()) return true;
  }
  return parts.storage->durable().is_busy() || parts.storage->subscriptions()->is_busy() ||
         parts.storage->is_restarting() || parts.asks.has_deferred() ||
         parts.entities.moves.any_draining() || parts.watched.has_work() ||
         parts.watchers.has_work() ||
         parts.entities.activations.timers().next_deadline() <= parts.context.app_now();
}

const TypeInfo* unplaced_type(DataParts& parts) {
  for (const Type& type : parts.shards.types()) {
    for (std::uint32_t i = 0; type.info->hosted() && i < type.slots(); ++i) {
      const Shard& shard = type.shards[i];
      if (type.info->uses(ShardId{i}) && !(shard.region.owns() && shard.route.may_send()))
        return type.info;
    }
  }
  return nullptr;
}

Status check_receivers(DataParts& parts, bool asks) {
  for (const wire::Message& message : parts.held.messages()) {
    const TypeInfo* const type = parts.catalog.find(message.type);
    if (type != nullptr && type->hosted()) continue;
    if (!asks && message.kind == wire::Kind::ask && !wire::parse_headers(message.headers).outbox)
      continue;
    return {Errc::no_such_type,
            "nobody hosts the type '" + std::string(message.type) + "', and the message '" +
                std::string(message.method) +
                "' is waiting for it; host that type or a fake of it in the test, or correct the "
                "type's name in the sender"};
  }
  return {};
}

Status explain_unfinished_work(DataParts& parts, milliseconds waited) {
  if (Status hosted = check_receivers(parts, true); !hosted) return hosted;
  const TestMode& mode = *parts.context.config.test;
  std::string text = "after " + std::to_string(waited.count()) + " ms of real time, ";
  if (const TypeInfo* const type = unplaced_type(parts)) {
    text += "the type '" + type->name +
            "' still lacks shards; give the node the roles and strategies that the type needs";
  } else if (const Turn* const turn = turn_running_since(parts, parts.context.now - waited / 2)) {
    text += "a handler has not ended: " + describe(*turn->shard, *turn->cell) +
            " method=" + std::string(turn->method()) +
            "; sleeps and asks take real time, so use a timer or a fake, or raise the timeout";
  } else if (!mode.last_undelivered.empty()) {
    text += "a stored message still cannot be delivered: " + mode.last_undelivered;
  } else {
    text += "entities are still sending messages without a delay";
    if (!mode.last_handler.empty()) text += ", lately " + mode.last_handler;
    text += "; end that chain, or raise the timeout if it is only long";
  }
  return {Errc::timeout, text};
}

}  // namespace shardbus::runtime
