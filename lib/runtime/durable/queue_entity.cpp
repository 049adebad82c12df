#include "runtime/durable/queue_entity.hpp"

#include "runtime/entity/handler_scope.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus::runtime {
namespace {

class QueueEntity final : public Entity {
 public:
  void handle(Delivery& delivery) override {
    HandlerEnvironment& turn = *HandlerScope::current();
    const auto target = wire::parse_queue_target(turn.message->headers);
    if (!target) return (void)delivery.port.fail(Errc::invalid_argument, "`$to` is missing");
    Outgoing tell{target->type, turn.context.id(), delivery.method, delivery.payload,
                  target->headers};
    std::string traced;
    if (turn.trace != nullptr) tell = turn.trace->pass_on(tell, traced);
    turn.result.changes.tells.push_back(owned_message(tell));
    (void)delivery.port.answer({Errc::ok, {}, pack_nothing()});
  }
};

}  // namespace

EntityType queue_entity_type() {
  TypeOptions options;
  options.shard_count = wire::kQueueShards;
  options.persistence = Persistence::state;
  options.mailbox_messages = 1'000'000;  // so that `mailbox_full` always means the stored queue
  options.lifecycle.idle_timeout = std::chrono::seconds(10);
  return {std::string(wire::kEnqueue), std::move(options),
          [](const Context&) { return std::make_unique<QueueEntity>(); }};
}

}  // namespace shardbus::runtime
