// Replies by key, with an expiry time, bounded in count and bytes. No clock and no lock.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.hpp"

namespace shardbus::detail {

class ReplyStore {
 public:
  using Reply = std::shared_ptr<const std::string>;
  // What keeps a reply up to date, for as long as it is held.
  using Source = std::shared_ptr<void>;

  ReplyStore(std::size_t max_entries, std::size_t max_bytes)
      : max_entries_(max_entries), max_bytes_(max_bytes) {}

  // Null if there is none, or it has expired.
  Reply find(std::string_view key, Time now);
  // A reply that alone exceeds the limit is not kept, and displaces nothing.
  void put(std::string_view key, std::string_view reply, Time expires, Source source = {});
  // Replaces the reply without counting as a use, or with none erases it. False: the key has
  // another source, or is no longer kept.
  bool refresh(std::string_view key, const void* source, std::optional<std::string_view> reply);
  // The sources of erased replies, for the caller to destroy outside its lock.
  std::vector<Source> take_dropped() { return std::exchange(dropped_, {}); }
  void erase_prefix(std::string_view prefix);

  [[nodiscard]] std::size_t entries() const { return index_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::string key;
    Reply reply;
    Time expires;
    Source source;
  };
  using Index = std::map<std::string_view, std::list<Entry>::iterator>;

  Index::iterator erase(Index::iterator at);

  std::size_t max_entries_;
  std::size_t max_bytes_;
  std::size_t bytes_ = 0;
  std::vector<Source> dropped_;
  std::list<Entry> by_use_;  // most recent first
  Index index_;              // its keys point into `by_use_`
};

}  // namespace shardbus::detail
