// Replies by key, with an expiry time, bounded in count and bytes. No clock and no lock.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/time.hpp"

namespace shardbus::detail {

class ReplyStore {
 public:
  using Reply = std::shared_ptr<const std::string>;

  ReplyStore(std::size_t max_entries, std::size_t max_bytes)
      : max_entries_(max_entries), max_bytes_(max_bytes) {}

  // Null if there is none, or it has expired.
  Reply find(std::string_view key, Time now);
  // A reply that alone exceeds the limit is not kept, and displaces nothing.
  void put(std::string_view key, std::string_view reply, Time expires);
  void erase_prefix(std::string_view prefix);

  [[nodiscard]] std::size_t entries() const { return index_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::string key;
    Reply reply;
    Time expires;
  };
  using Index = std::map<std::string_view, std::list<Entry>::iterator>;

  Index::iterator erase(Index::iterator at);

  std::size_t max_entries_;
  std::size_t max_bytes_;
  std::size_t bytes_ = 0;
  std::list<Entry> by_use_;  // most recent first
  Index index_;              // its keys point into `by_use_`
};

}  // namespace shardbus::detail
