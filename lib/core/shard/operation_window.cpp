#include "core/shard/operation_window.hpp"

#include <utility>

namespace shardbus::core {

const OperationWindow::Entry* OperationWindow::find(const OperationKey& key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : &found->second;
}

void OperationWindow::record(OperationKey key, Entry entry) {
  entry.serial = ++serials_;
  const auto [added, fresh] = entries_.try_emplace(std::move(key), std::move(entry));
  if (!fresh) return;
  by_age_.insert(by_age_.end(), added);
  if (added->second.reply.size() > kSmallReply) {
    large_by_age_.insert(large_by_age_.end(), added);
    large_bytes_ += added->second.reply.size();
  }
  while (entries_.size() > size_max_) erase(*by_age_.begin());
  while (large_bytes_ > bytes_max_) {
    const auto oldest = *large_by_age_.begin();
    take_reply(oldest);
    oldest->second.code = Errc::reply_evicted;
  }
}

void OperationWindow::forget(const OperationKey& key) {
  const auto found = entries_.find(key);
  if (found != entries_.end()) erase(found);
}

std::vector<SavedOperation> OperationWindow::take_shard(ShardId shard, Time now) {
  std::vector<SavedOperation> taken;
  auto at = entries_.lower_bound({shard.value, "", ""});
  for (; at != entries_.end() && std::get<0>(at->first) == shard.value; at = erase(at)) {
    const auto& [key, entry] = *at;
    taken.push_back({std::get<1>(key), std::get<2>(key), entry.fingerprint, now - entry.finished,
                     entry.code, take_reply(at)});
  }
  return taken;
}

std::string OperationWindow::take_reply(Entries::iterator entry) {
  std::string reply = std::exchange(entry->second.reply, {});
  if (reply.size() > kSmallReply) {
    large_by_age_.erase(entry);
    large_bytes_ -= reply.size();
  }
  return reply;
}

OperationWindow::Entries::iterator OperationWindow::erase(Entries::iterator entry) {
  take_reply(entry);
  by_age_.erase(entry);
  return entries_.erase(entry);
}

}  // namespace shardbus::core
