#include "runtime/backends/wind_down.hpp"

#include <algorithm>
#include <functional>

#include "runtime/entity/slow_drain.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kReviewEvery = milliseconds(50);

}  // namespace

// A second host of its release is no help, because that one may be stopping at the same moment.
bool WindDown::has_canary(const Worker* worker) const {
  return std::ranges::any_of(entities_.table.kinds(), [&](const EntityKind& kind) {
    if (kind.info == nullptr) return false;
    const TypeInfo& type = *kind.info;
    const HostedType* const others = catalog_.known(type.name);
    if (others == nullptr || (others->hosts_elsewhere.empty() && !others->member_leaves))
      return false;
    const auto is_ahead = [&](const Profile& own) {
      const auto of_another = [&own](const auto& gaps) { return gaps.first != own.release; };
      return std::ranges::any_of(type.releases->gaps(), of_another) ||
             catalog_.leaver_has_other_release(type);
    };
    if (worker == nullptr) return std::ranges::any_of(type.workers.profiles, is_ahead);
    return worker->types.contains(type.index) && is_ahead(worker->profiles.at(type.index));
  });
}

Time WindDown::oldest_handler(const Worker* worker) const {
  Time oldest = kNever;
  for (const std::unique_ptr<Work>& work : entities_.table.works()) {
    if (work->turns.empty()) continue;
    const Turn& turn = *work->turns.front();
    if (turn.kind == Turn::Kind::deactivate || work->shard->kind.info->name.starts_with('$'))
      continue;
    if (worker == nullptr || worker->runs(turn)) oldest = std::min(oldest, turn.since);
  }
  return oldest;
}

bool WindDown::step(Time until, const Worker* worker, bool gets_shards) {
  const Time now = context_.now;
  has_successor_ = worker != nullptr && gets_shards;
  const auto host = worker != nullptr ? std::optional(worker->key()) : std::nullopt;
  if (holds_ && now >= reviewed_ + kReviewEvery) {
    callbacks_may_ask_ = entities_.calls.awaits_kept_port(host, began_);
    review_held();
  }
  if (ended_ != kNever) return true;
  began_ = std::min(began_, now);
  until_ = until;
  const bool has_keepers = std::ranges::any_of(
      entities_.table.kinds(), [](const EntityKind& kind) { return kind.methods.keep_ports; });
  const bool owes = has_keepers && entities_.calls.awaits_kept_port(host);
  canary_ = gets_shards && has_canary(worker);
  oldest_work_ = canary_ ? oldest_handler(worker) : kNever;
  if (owes) oldest_work_ = std::min(oldest_work_, began_);
  if (now >= until || oldest_work_ == kNever) {
    ended_ = now;
    if (worker != nullptr) canary_ = false;  // it retires at once, unless it is a last host
  }
  if (std::exchange(holds_, has_keepers || canary_) && (ended_ != kNever || !holds_)) review_held();
  return ended_ != kNever;
}

void WindDown::stop_holding() {
  if (std::exchange(holds_, false)) review_held();
}

bool WindDown::is_awaited_here(const Letter& letter) const {
  const auto runs = [this](const wire::ChainLink& link) {
    const TypeInfo* const type = catalog_.find(link.type);
    const std::optional<ShardId> id = type == nullptr ? std::nullopt : type->find_shard(link.id);
    const auto* const shards = id ? &entities_.table.kind(*type).shards : nullptr;
    if (!id || id->value >= shards->size() || (*shards)[id->value] == nullptr) return false;
    const Cell* const cell = (*shards)[id->value]->cells.find(link.id);
    return cell != nullptr && cell->work != nullptr &&
           std::ranges::count(cell->work->turns, link.turn, &Turn::number) > 0;
  };
  return letter.traits.chained &&
         std::ranges::any_of(wire::parse_chain(wire::parse_headers(letter.message().headers).chain),
                             runs);
}

// Another message behind it may be what lets the entity answer. But a steady mix of both would
// never end, so that counts only for half of the time, and not if a `port_wait` limits the wait
// anyway.
bool WindDown::adds_port(const Work& work, const Letter& letter) const {
  if (!letter.may_keep_port()) return false;
  if (letter.queued <= began_ && !catalog_.hosted_elsewhere(letter.kind->info->name)) return false;
  const auto is_other = [](const Letter& one) {
    const bool can_pass = one.is_save_request() || one.is_timer_or_reminder() ||
                          (!one.traits.chained && one.is_from_entity());
    return !one.may_keep_port() && !can_pass;
  };
  return letter.kind->behaviour.port_wait || ended_ != kNever ||
         context_.now - began_ >= until_ - context_.now || work.mailbox.find(is_other) == nullptr;
}

// A call may start if it is much shorter than the work that is running anyway, so the wait still
// converges. Another node's handler may hold up one of ours.
bool WindDown::delays_canary(Letter& letter) const {
  if (!canary_ || ended_ != kNever) return canary_;
  const Duration takes = letter.method().elapsed.mean(), age = context_.now - oldest_work_;
  const Duration is_long = entities_.deadlines.long_handler();
  if (takes < is_long / 10 && (letter.traits.chained || oldest_work_ <= began_)) return false;
  return takes == Duration::zero() || age < std::max(2 * takes, is_long / 2);
}

// An ask waits for at most half of the time that its handler does not need.
bool WindDown::is_overdue(const Letter& letter) const {
  if (letter.kept.asker() == kNoNode || letter.traits.outbox) return false;
  const Duration takes = letter.kind->methods.of(letter.message().method).elapsed.mean();
  return context_.now - letter.queued >= letter.kept.deadline() - context_.now - takes;
}

bool WindDown::takes(const Work& work, Letter& letter) const {
  const std::string& type = letter.kind->info->name;
  if (type.starts_with('$') || letter.is_save_request() || letter.progress.admitted) return true;
  const bool can_move = catalog_.hosted_elsewhere(type);
  if (ended_ != kNever && !can_move && (!has_successor_ || letter.traits.chained)) return true;
  const bool would_be_cut = can_move && context_.now + letter.method().elapsed.mean() >=
                                            entities_.deadlines.patient_until();
  if (!would_be_cut && !delays_canary(letter) && !adds_port(work, letter)) return true;
  // Under overload some ask is always overdue, so none may put off an end that is near.
  const bool ends_soon =
      oldest_work_ > began_ && oldest_work_ > context_.now - 2 * entities_.deadlines.long_handler();
  const bool may_yield = !would_be_cut && (ended_ == kNever ? !ends_soon : has_successor_);
  return work.mailbox.find([&](const Letter& one) {
    return is_awaited_here(one) || (may_yield && is_overdue(one));
  }) != nullptr;
}

// The reply through a kept port leaves only after a save, which has no place in any sender's order.
// It may also need a timer, or a message from an entity.
bool WindDown::admits_while_holding(Work& work, Letter& letter) {
  if (takes(work, letter)) return true;
  const Letter* next = work.mailbox.find(std::mem_fn(&Letter::is_save_request));
  const KeptPorts& ports = entities_.calls.kept_ports();
  if (next == nullptr &&
      (letter.may_keep_port() || ports.any(work.shard->key(), work.cell->id()))) {
    next = next_for_ports(work, ports, callbacks_may_ask_);
    if (next == &letter && !letter.may_keep_port()) next = next_timer(work, ports);
    if (next == &letter) return true;
  }
  if (next == nullptr || next == work.mailbox.front()) return false;
  const auto is_other = [next](const Letter& one) { return &one != next; };
  for (Letters held = work.mailbox.take_if(is_other); !held.empty();) work.mailbox.push(held.pop());
  entities_.table.schedule(work);
  return false;
}

void WindDown::review_held() {
  reviewed_ = context_.now;
  for (const std::unique_ptr<Work>& work : entities_.table.works()) {
    if (work->cell != nullptr && !work->mailbox.empty()) entities_.table.schedule(*work);
  }
}

}  // namespace shardbus::runtime
