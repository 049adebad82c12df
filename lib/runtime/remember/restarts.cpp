#include "runtime/remember/restarts.hpp"

namespace shardbus::runtime {

void Restarts::add(RememberedIds::Shard& shard, std::string_view id, RememberedIds::Entry& entry) {
  if (!entry.wanted || std::exchange(entry.restarting, true)) return;
  const int unit = context_.config.test == nullptr ? 100 : 1;  // a test waits for it in real time
  const Duration backoff = milliseconds(entry.attempts == 0 ? 0 : unit << entry.attempts);
  queue_.emplace(context_.now + backoff, Item{&shard, shard.stay, std::string(id)});
}

void Restarts::add_routed(RememberedIds::Shard& shard, std::string id) {
  queue_.emplace(context_.now, Item{&shard, 0, std::move(id), true});
}

void Restarts::step() {
  constexpr int kPerPass = 2048;
  constexpr Duration kBurst = milliseconds(20);
  const Duration gap = Duration(std::chrono::seconds(1)) / context_.config.remember.restart_rate;
  next_start_ = std::max(next_start_, context_.now - kBurst);
  for (int i = 0; i < kPerPass && next_deadline() <= context_.now; ++i) {
    const Backlog& backlog = *queue_.begin()->second.shard->entities->backlog;
    if (backlog.messages > backlog.message_limit / 4) {  // the rest is for the application
      next_start_ = context_.now + kBurst;
    } else if (start(std::move(queue_.extract(queue_.begin()).mapped()))) {
      next_start_ += gap;
    }
  }
}

bool Restarts::start(Item item) {
  constexpr std::uint8_t kDoublingsMax = 7;
  EntityShard& shard = *item.shard->entities;
  if (item.routed) {
    if (tell_({shard.kind.info->name, item.id, kActivateMethod, {}}) == Errc::overloaded) {
      queue_.emplace(context_.now + std::chrono::seconds(1), std::move(item));
    }
    return true;
  }
  RememberedIds::Entry* const entry = RememberedIds::find(*item.shard, item.id);
  if (item.stay != item.shard->stay || entry == nullptr) return false;
  entry->restarting = false;
  const Cell* const cell = shard.cells.find(item.id);
  if (!entry->wanted || (cell != nullptr && cell->phase() == core::Phase::active)) {
    entry->attempts = 0;
    return false;
  }
  if (entry->attempts < kDoublingsMax) ++entry->attempts;
  add(*item.shard, item.id, *entry);
  if (!entities_.keep_alive(shard, item.id)) return false;
  context_.count(Count::remember_restarts);
  return true;
}

}  // namespace shardbus::runtime
