#include "core/watch/feed.hpp"

#include <algorithm>

#include "base/hash.hpp"
#include "base/invariant.hpp"

namespace shardbus::core {

void Feed::add(Waiter waiter) {
  WatchCursor& cursor = waiter.cursor;
  const bool known = cursor.node == head_.node && cursor.feed == head_.feed &&
                     cursor.awaits <= begun_ && (ended_ > 0 || cursor.awaits > 0);
  if (!known) cursor = {.hash = cursor.hash};
  Stage stage = cursor.confirmed() && cursor.hash == head_.hash ? up_to_date : due;
  if (!known || cursor.awaits > ended_) stage = known ? awaiting_read : joining;
  Name name = waiter.name;
  const bool added = waiters_[stage].emplace(std::move(name), std::move(waiter)).second;
  invariant(added, "a watcher waits once");
}

std::optional<Feed::Waiter> Feed::take(const Name& name) {
  for (auto& stage : waiters_) {
    if (auto found = stage.extract(name)) return std::move(found.mapped());
  }
  return std::nullopt;
}

std::vector<Feed::Waiter> Feed::take_if(const Filter& filter) {
  std::vector<Waiter> taken;
  for (auto& stage : waiters_) {
    for (auto at = stage.begin(); at != stage.end();) {
      const auto one = at++;
      if (filter(one->second)) taken.push_back(std::move(stage.extract(one).mapped()));
    }
  }
  return taken;
}

std::optional<Feed::Waiter> Feed::take_due(const Name& after, const Filter& has_room) {
  auto& stage = waiters_[due];
  const auto found = std::find_if(stage.upper_bound(after), stage.end(),
                                  [&](const auto& one) { return has_room(one.second); });
  if (found == stage.end()) return std::nullopt;
  Waiter waiter = std::move(stage.extract(found).mapped());
  invariant(ended_ > 0 && waiter.cursor.awaits <= ended_, "a watcher gets no earlier read");
  waiter.gets_value = waiter.cursor.hash != head_.hash;
  waiter.cursor = head_;
  return waiter;
}

std::uint64_t Feed::begin_read() {
  for (auto& [name, waiter] : waiters_[joining])
    waiter.cursor = {head_.node, head_.feed, begun_ + 1, waiter.cursor.hash};
  waiters_[awaiting_read].merge(waiters_[joining]);
  return ++begun_;
}

void Feed::end_read(std::optional<std::string_view> value) {
  invariant(reading(), "only an open read ends");
  ended_ = begun_;
  waiters_[due].merge(waiters_[awaiting_read]);
  if (!value || (head_.hash != 0 && *value == value_)) return;
  std::string(*value).swap(value_);  // frees the memory of a larger one
  head_.hash = std::max<std::uint64_t>(fnv1a64(value_), 1);
  waiters_[due].merge(waiters_[up_to_date]);
}

std::size_t Feed::size() const {
  std::size_t count = 0;
  for (const auto& stage : waiters_) count += stage.size();
  return count;
}

}  // namespace shardbus::core
