#include "core/journal/unsent_events.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace shardbus::core {

std::size_t UnsentEvents::Kept::memory() const {
  constexpr std::size_t kNodeBytes = 40;  // with the key
  return kNodeBytes + sizeof(Kept) + (event ? event->data.size() : 0);
}

bool UnsentEvents::add(std::uint64_t after, std::uint64_t last, std::size_t bytes_max) {
  invariant(after < last, "a commit to send has a revision");
  const std::uint64_t before = std::exchange(last_, last);
  if (after < before) {
    forget_after(after);
    first_ = std::min(first_, after + 1);
    read_to_ = 0;
    return false;
  }
  if (before < after) insert(before + 1, {after}, bytes_max);
  return true;
}

bool UnsentEvents::keep(std::uint64_t revision, std::optional<store::Event>&& event,
                        std::size_t bytes_max) {
  invariant(first_ <= revision && read_to_ < revision && revision <= last_,
            "a kept revision is of the last commit");
  return insert(revision, {revision, std::move(event)}, bytes_max);
}

bool UnsentEvents::insert(std::uint64_t first, Kept&& kept, std::size_t bytes_max) {
  const std::size_t bytes = kept.memory();
  if (bytes_ + bytes > bytes_max) return false;
  if (kept_.try_emplace(first, std::move(kept)).second) bytes_ += bytes;
  return true;
}

UnsentEvents::Taken UnsentEvents::take(std::uint64_t most) {
  invariant(read_to_ == 0, "no event passes a read");
  Taken taken;
  for (; taken.steps < most && is_first_kept(); ++taken.steps) {
    Kept& next = kept_.begin()->second;
    bytes_ -= next.memory();
    first_ = next.last + 1;
    if (next.event) taken.events.push_back(std::move(*next.event));
    kept_.erase(kept_.begin());
  }
  return taken;
}

std::uint64_t UnsentEvents::begin_read(std::uint64_t most) {
  read_to_ = std::min(kept_.empty() ? last_ : kept_.begin()->first - 1, first_ + most - 1);
  invariant(first_ <= read_to_, "a read has a revision that was not kept");
  return read_to_;
}

std::optional<std::uint64_t> UnsentEvents::end_read(std::span<const store::Event> events) {
  const std::uint64_t wanted = std::exchange(read_to_, 0);
  if (wanted == 0) return std::nullopt;
  const std::uint64_t next = (events.empty() ? wanted : events.back().revision) + 1;
  invariant(first_ + events.size() <= next && next <= wanted + 1, "a read stays within its range");
  return next - std::exchange(first_, next) - events.size();
}

void UnsentEvents::forget_after(std::uint64_t revision) {
  for (auto one = kept_.upper_bound(revision); one != kept_.end(); one = kept_.erase(one))
    bytes_ -= one->second.memory();
  if (kept_.empty()) return;
  std::uint64_t& last = kept_.rbegin()->second.last;
  last = std::min(last, revision);
}

}  // namespace shardbus::core
