#include "sim/counter.hpp"

#include "shardbus/codec.hpp"

namespace shardbus::sim {

Counter::Counter(Workload& workload, std::string_view id, Record record)
    : workload_(workload), entity_(Workload::entity_of(id)), record_(std::move(record)) {}

Counter::~Counter() {
  if (active_) workload_.lifecycle().destroyed(entity_);
}

void Counter::wake() {
  if (std::exchange(dormant_, false)) workload_.lifecycle().loaded(entity_);
  if (!std::exchange(active_, true)) workload_.lifecycle().activated(entity_);
}

void Counter::enter() {
  wake();
  if (std::exchange(busy_, true)) workload_.ledger().fail(entity_, "runs two handlers at once");
}

void Counter::stop(StopReason reason) {
  if (reason != StopReason::moved) workload_.lifecycle().passivated(entity_);
}

void Counter::load(std::string_view state) {
  dormant_ = true;
  count_ = std::stoull(std::string(state));
}

std::string Counter::save() {
  wake();
  workload_.lifecycle().used(entity_);
  workload_.lifecycle().saved(entity_);
  workload_.lifecycle().destroyed(entity_);
  active_ = false;
  dormant_ = true;
  return std::to_string(workload_.breaks(&Breaks::state_lost) ? 0 : count_);
}

Counter::Plan Counter::handle(std::string_view method, std::string_view payload) {
  wake();
  workload_.lifecycle().used(entity_);
  Plan plan;
  if (method == kTimerTick) {
    const std::string timer = *unpack<std::string>(payload);
    if (workload_.lifecycle().timer_fired(timer)) cancel(plan, timer);
    return plan;
  }
  plan.reply = method == kIncrement ? workload_.increments().applied(payload, ++count_)
                                    : add(Ticket::of(payload));
  if (workload_.idle()) return plan;
  draw_effects(plan);
  if (method == kAdd || !workload_.features().waits) return plan;
  Random& random = workload_.random();
  if (random.chance(0.5)) plan.sleep = workload_.handler_length() + milliseconds(random.below(4));
  if (method == kWait && random.chance(0.5)) plan.callee = workload_.callee_of(entity_);
  return plan;
}

std::string Counter::add(Ticket ticket) {
  record_(ticket, ++count_);
  if (workload_.breaks(&Breaks::handled_twice)) record_(ticket, ++count_);
  if (workload_.breaks(&Breaks::reply_mixed_up)) ++ticket.nonce;
  return ticket.bytes();
}

void Counter::draw_effects(Plan& plan) {
  const Features& features = workload_.features();
  Random& random = workload_.random();
  if (features.timers && !last_timer_.empty() && random.chance(0.02)) cancel(plan, last_timer_);
  if (features.timers && random.chance(0.05)) {
    const Duration delay = milliseconds(random.between(1, random.chance(0.5) ? 20 : 1000));
    const bool periodic = random.chance(0.3);
    last_timer_ = workload_.lifecycle().timer_set(entity_, delay, periodic ? 3 : 1);
    TimerSpec timer{last_timer_, delay, periodic ? delay : Duration{}, std::string(kTimerTick),
                    std::string(pack(last_timer_))};
    if (workload_.breaks(&Breaks::timer_lost)) return;
    plan.effects.push_back({Effect::Kind::set_timer, std::move(timer)});
  }
  if (features.passivation && random.chance(0.02))
    plan.effects.push_back({Effect::Kind::passivate});
}

void Counter::cancel(Plan& plan, const std::string& timer) {
  workload_.lifecycle().timer_cancelled(timer);
  plan.effects.push_back({Effect::Kind::cancel_timer, {timer}});
}

}  // namespace shardbus::sim
