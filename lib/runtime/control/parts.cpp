// The order in which the parts act.
#include "runtime/control/parts.hpp"

namespace shardbus::control {
namespace {

// A set of one counts at once, so a round may lead to the next; more than this means a fault.
constexpr int kMaxRounds = 16;

}  // namespace

bool Parts::enter(Time now) {
  if (outbox.stopped()) return false;
  context.now = now;
  liveness.tick([this](Duration late) { resolver.own_pause(late); });
  return !outbox.stopped();
}

void Parts::conclude() {
  if (outbox.stopped()) return;
  settle();
  strict.note_waits();
  KeySet others = applicant.contacts();
  for (const NodeInfo& joiner : desk.joiners()) insert(others, joiner.key);
  quiescence.review(!others.empty());
  connections.sync(std::move(others));
  replica.flush();
  gossip.publish(applicant.coordinator());
  departure.leave_as_last();
}

// Feeds each core with the outputs of the others until nothing changes any more.
void Parts::settle() {
  desk.forget_joiners();
  for (int round = 0; round < kMaxRounds; ++round) {
    changes.sync();
    resolver.feed();
    if (outbox.stopped()) return;
    leadership.feed();
    leadership.step(election::Tick{});
    roster.self_leaving() ? departure.proceed() : departure.give_up_when_orphaned();
    if (outbox.stopped() || !changes.decide()) break;
  }
  if (outbox.stopped()) return;
  strict.note_doubted();
  roster.note_joined();
  servers.review();
  own_types.review();
  known.learn();
  for (const RegionAnswer& answer : departure.take_progress())
    allocator.on_answer(context.self, answer);
  allocator.decide();
  applicant.ask();
}

}  // namespace shardbus::control
