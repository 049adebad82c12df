#include "api/hotkeys/reply_store.hpp"

namespace shardbus::detail {

ReplyStore::Reply ReplyStore::find(std::string_view key, Time now) {
  const auto found = index_.find(key);
  if (found == index_.end()) return nullptr;
  if (found->second->expires <= now) {
    erase(found);
    return nullptr;
  }
  by_use_.splice(by_use_.begin(), by_use_, found->second);
  return found->second->reply;
}

void ReplyStore::put(std::string_view key, std::string_view reply, Time expires, Source source) {
  if (const auto old = index_.find(key); old != index_.end()) erase(old);
  const std::size_t size = key.size() + reply.size();
  if (size > max_bytes_) return;
  while (index_.size() >= max_entries_ || bytes_ > max_bytes_ - size) {
    erase(index_.find(by_use_.back().key));
  }
  by_use_.push_front(
      {std::string(key), std::make_shared<const std::string>(reply), expires, std::move(source)});
  index_.emplace(by_use_.front().key, by_use_.begin());
  bytes_ += size;
}

bool ReplyStore::refresh(std::string_view key, const void* source,
                         std::optional<std::string_view> reply) {
  const auto found = index_.find(key);
  if (found == index_.end() || found->second->source.get() != source) return false;
  Reply& kept = found->second->reply;
  if (!reply || bytes_ - kept->size() + reply->size() > max_bytes_) {
    erase(found);
    return false;
  }
  bytes_ = bytes_ - kept->size() + reply->size();
  kept = std::make_shared<const std::string>(*reply);
  return true;
}

void ReplyStore::erase_prefix(std::string_view prefix) {
  auto at = index_.lower_bound(prefix);
  while (at != index_.end() && at->first.starts_with(prefix)) at = erase(at);
}

ReplyStore::Index::iterator ReplyStore::erase(Index::iterator at) {
  const auto entry = at->second;
  bytes_ -= entry->key.size() + entry->reply->size();
  if (entry->source) dropped_.push_back(std::move(entry->source));
  const auto next = index_.erase(at);
  by_use_.erase(entry);
  return next;
}

}  // namespace shardbus::detail
