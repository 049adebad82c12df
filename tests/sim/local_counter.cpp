#include "sim/local_counter.hpp"

#include "shardbus/entity.hpp"
#include "sim/counter.hpp"

#include "sim/invented_load.hpp"

namespace shardbus::sim {
namespace {

// Like EntityRef::ask_async, but the ledger sees the end even if the handler is abandoned.
class AwaitedCall final : public detail::TaskAwaitable, private Caller {
 public:
  AwaitedCall(Workload& workload, const Caller& node, Messenger& gate, std::uint32_t callee)
      : workload_(workload), node_(node), gate_(gate), callee_(callee) {
    now = node.now;
  }
  bool suspend(detail::TaskHost& host, std::coroutine_handle<> task) {
    host_ = &host;
    workload_.await(this, callee_, [weak = host.weak(), task] {
      if (const auto alive = weak.lock()) alive->wake(task);
    });
    return true;
  }
  void result() {}

 private:
  Status tell(const Outgoing& message) override { return gate_.tell(message); }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    host_->ask(gate_, message, timeout, std::move(done));
  }
  [[nodiscard]] NodeKey caller() const override { return node_.caller(); }

  Workload& workload_;
  const Caller& node_;
  Messenger& gate_;
  std::uint32_t callee_;
  detail::TaskHost* host_ = nullptr;
};

void apply_effect(const Context& context, const Effect& effect) {
  const TimerSpec& timer = effect.timer;
  const auto delay = std::chrono::duration_cast<milliseconds>(timer.delay);
  if (effect.kind == Effect::Kind::passivate) {
    context.passivate();
  } else if (effect.kind == Effect::Kind::cancel_timer) {
    context.cancel_timer(timer.name);
  } else if (timer.period == Duration{}) {
    context.set_timer(timer.name, delay, timer.method, timer.name);
  } else {
    context.set_periodic_timer(timer.name, delay, timer.method, timer.name);
  }
}

class LocalCounter final : public Entity {
 public:
  LocalCounter(Workload& workload, Process& process, std::string_view id, bool strict)
      : workload_(workload),
        process_(process),
        strict_(strict),
        counter_(workload, id, [this](const Ticket& ticket, std::uint64_t count) {
          const Generation generation =
              process_.generation(process_.shard_of(workload_, ticket.entity));
          workload_.ledger().handled(process_.key(), generation, ticket, count);
        }) {}
  // Without hooks, the only sign of a passivation is that the object ends outside a move.
  ~LocalCounter() override {
    const Features& features = workload_.features();
    const bool running = process_.messenger->plane == &process_.data;
    if (!running || !features.passivation || features.behaviour.hooks) return;
    const ShardName name = process_.shard_of(workload_, counter_.entity());
    const runtime::Shard& shard =
        process_.data.parts().shards.find_type(name.type)->shards[name.shard.value];
    if (!counter_.dormant() || (shard.region.owns() && !shard.region.stopping() && !saved_))
      counter_.stop(StopReason::idle);
  }

  void handle(Delivery& delivery) override {
    enter_handler();
    reply(delivery, begin(delivery));
    workload_.call_from_handler(process_.messenger.get());
    counter_.exit();
  }

  Task<> run_task(Deliveries deliveries) override {
    enter_handler();
    std::vector<Counter::Plan> plans;
    for (Delivery* const delivery : deliveries) plans.push_back(begin(*delivery));
    const Context& context = *deliveries.front()->context;
    const Counter::Plan& first = plans.front();
    if (first.sleep > Duration{}) co_await context.sleep(first.sleep);
    if (first.callee) {
      AwaitedCall call(workload_, *process_.messenger, *context.messenger(), *first.callee);
      co_await call;
    }
    for (std::size_t i = 0; i < plans.size(); ++i) reply(*deliveries[i], plans[i]);
    counter_.exit();
  }

  Task<> run_activation_hook(Context& context) override { return hook(context); }
  Task<> run_deactivation_hook(Context& context, StopReason reason) override {
    counter_.stop(reason);
    return hook(context);
  }

  bool save(std::string& state) override {
    saved_ = true;
    state = counter_.save();
    state += padding(state);
    return true;
  }
  Status load(std::string_view state) override {
    const std::string_view count = state.substr(0, state.find(' '));
    if (state.substr(count.size()) != padding(count))
      workload_.ledger().fail(counter_.entity(), "was loaded from a damaged state");
    counter_.load(count);
    return {};
  }

 private:
  // Depends on the count and the position, so that parts of different saves cannot be mixed.
  [[nodiscard]] std::string padding(std::string_view count) const {
    const std::size_t bytes = workload_.features().state_bytes(counter_.entity());
    std::string text(bytes, ' ');
    for (std::size_t at = 1; at + 64 < bytes; at += 50'000) {
      const std::string stamp = std::string(count) + "@" + std::to_string(at);
      text.replace(at, stamp.size(), stamp);
    }
    return text;
  }
  void enter_handler() {
    counter_.enter();
    if (!strict_ || process_.messenger->now() < process_.lease_end()) return;
    workload_.ledger().fail(counter_.entity(), "is strict, but starts a handler without a lease");
  }
  Counter::Plan begin(const Delivery& delivery) {
    Counter::Plan plan = counter_.handle(delivery.method, delivery.payload);
    for (const Effect& effect : plan.effects) apply_effect(*delivery.context, effect);
    return plan;
  }
  static void reply(Delivery& delivery, const Counter::Plan& plan) {
    if (delivery.port.valid()) (void)delivery.port.answer({Errc::ok, {}, plan.reply});
  }
  Task<> hook(Context& context) {
    counter_.enter();
    if (workload_.random().chance(0.3)) co_await context.sleep(milliseconds(2));
    counter_.exit();
  }

  Workload& workload_;
  Process& process_;
  bool strict_;
  bool saved_ = false;  // a successor replaces it, also if the move is undone
  Counter counter_;
};

}  // namespace

void host_counters(Workload& workload, Process& process) {
  const Behaviour& behaviour = workload.features().behaviour;
  for (const HostedType& type : workload.types()) {
    if (type.attached) continue;
    const bool strict = type.placement.strict;
    EntityType definition;
    definition.name = type.name;
    definition.options.shard_count = type.shard_count;
    copy_placement(type, definition.options);
    if (strict) definition.options.consistency = Consistency::strict;
    definition.options.lifecycle = behaviour.lifecycle;
    definition.methods = behaviour.methods;
    definition.hooks = behaviour.hooks;
    definition.create = [&workload, &process, strict](const Context& context) {
      return std::make_unique<LocalCounter>(workload, process, context.id(), strict);
    };
    if (process.data.host(std::move(definition)) != Errc::ok) {
      workload.ledger().fail("a node refused to host " + type.name);
    }
  }
}

}  // namespace shardbus::sim
