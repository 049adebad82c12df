#include "core/shard/timer_table.hpp"

#include <algorithm>

namespace shardbus::core {

std::size_t TimerTable::bytes_of(const Timers::value_type& timer) {
  constexpr std::size_t kOverhead = 320;
  const TimerSpec& spec = timer.second.timer;
  return kOverhead + std::get<1>(timer.first).size() + 2 * spec.name.size() + spec.method.size() +
         spec.payload.size();
}

TimerTable::Timers::iterator TimerTable::erase(Timers::iterator timer) {
  const Entry& entry = timer->second;
  if (order_.erase({entry.due, entry.serial}) == 0) order_.erase({kNever, entry.serial});
  bytes_ -= bytes_of(*timer);
  return timers_.erase(timer);
}

void TimerTable::set(std::uint64_t shard, std::string_view entity, TimerSpec timer, Time now) {
  cancel(shard, entity, timer.name);
  const Time due = now + timer.delay;
  const auto added = timers_.try_emplace({shard, std::string(entity), timer.name}).first;
  added->second = {std::move(timer), due, ++serials_};
  order_[{due, serials_}] = added;
  bytes_ += bytes_of(*added);
}

bool TimerTable::has_any(std::uint64_t shard, std::string_view entity) const {
  const auto at = timers_.lower_bound(std::tuple(shard, entity, std::string_view()));
  return at != timers_.end() && std::get<0>(at->first) == shard && std::get<1>(at->first) == entity;
}

std::uint64_t TimerTable::serial_of(std::uint64_t shard, std::string_view entity,
                                    std::string_view name) const {
  const auto found = timers_.find(std::tuple(shard, entity, name));
  return found == timers_.end() ? UINT64_MAX : found->second.serial;
}

void TimerTable::cancel(std::uint64_t shard, std::string_view entity, std::string_view name) {
  const auto found = timers_.find(std::tuple(shard, entity, name));
  if (found != timers_.end()) erase(found);
}

void TimerTable::cancel_all(std::uint64_t shard, std::string_view entity) {
  auto at = timers_.lower_bound(std::tuple(shard, entity, std::string_view()));
  while (at != timers_.end() && std::get<0>(at->first) == shard &&
         std::get<1>(at->first) == entity) {
    at = erase(at);
  }
}

std::vector<SavedTimer> TimerTable::take_shard(std::uint64_t shard, Time now) {
  std::vector<SavedTimer> taken;
  auto at = timers_.lower_bound(std::tuple(shard, std::string_view(), std::string_view()));
  for (; at != timers_.end() && std::get<0>(at->first) == shard; at = erase(at)) {
    taken.push_back({std::get<1>(at->first), at->second.timer});
    taken.back().timer.delay = at->second.due - now;
  }
  // Overdue timers keep their order when they are set again.
  std::ranges::stable_sort(taken, {}, [](const SavedTimer& saved) { return saved.timer.delay; });
  return taken;
}

std::optional<TimerTable::Tick> TimerTable::fire(Time now) {
  if (next_deadline() > now) return std::nullopt;
  auto node = order_.extract(order_.begin());
  const auto& [key, entry] = *node.mapped();
  node.key().first = kNever;
  order_.insert(std::move(node));
  return Tick{std::get<0>(key), std::get<1>(key), &entry.timer, entry.serial};
}

bool TimerTable::is_fired(std::uint64_t serial) const {
  return order_.contains({kNever, serial});
}

void TimerTable::postpone(std::uint64_t serial, Time due) {
  auto node = order_.extract({kNever, serial});
  if (node.empty()) return;
  node.key().first = node.mapped()->second.due = due;
  order_.insert(std::move(node));
}

void TimerTable::consume(std::uint64_t serial, Time now) {
  dispatch(serial, now);
  finish(serial);
}

void TimerTable::dispatch(std::uint64_t serial, Time now) {
  const auto fired = order_.find({kNever, serial});
  if (fired == order_.end()) return;
  const Entry& entry = fired->second->second;
  const Duration period = entry.timer.period;
  if (period == Duration::zero()) return;
  postpone(serial, entry.due + period > now ? entry.due + period : now + period);
}

void TimerTable::finish(std::uint64_t serial) {
  const auto fired = order_.find({kNever, serial});
  if (fired != order_.end() && fired->second->second.timer.period == Duration::zero())
    erase(fired->second);
}

void TimerTable::put_back(std::uint64_t shard, std::string_view entity, std::uint64_t serial) {
  if (is_fired(serial)) return;
  auto at = timers_.lower_bound(std::tuple(shard, entity, std::string_view()));
  for (; at != timers_.end() && std::get<0>(at->first) == shard && std::get<1>(at->first) == entity;
       ++at) {
    Entry& entry = at->second;
    if (entry.serial != serial) continue;
    order_.erase({entry.due, serial});
    entry.due -= entry.timer.period;
    order_[{kNever, serial}] = at;
    return;
  }
}

}  // namespace shardbus::core
