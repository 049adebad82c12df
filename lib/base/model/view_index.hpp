// What the node and its store need for the indexes of views (lib/store/README.md#indexes).
#pragma once

#include <cstring>
#include <functional>
#include <map>

#include "shardbus/store.hpp"

namespace shardbus {

// How an entry got its present key. These numbers are stored.
enum class KeyChange : std::uint8_t {
  none = 0,       // only in a commit: the entry stays as it is
  created = 1,    // with the view
  regrouped = 2,  // a field before the index's last one changed
  reordered = 3,  // only the last field changed, or nothing is known
  unkeyed = 4,    // its writer did not know the index, so the key is still to be computed
};

// The keys of unkeyed entries are below this one, and all others are above it.
inline constexpr std::string_view kLowestIndexKey = "\x01";

struct IndexKey {
  std::uint64_t index = 0;
  KeyChange change = KeyChange::none;
  std::string_view key{};
};

// EntityWrite::view as an IndexStore takes it: the JSON, and then a zero byte and a key for each
// index that the writer knows. Released programs depend on the layout of EntityWrite, so the keys
// can have no member of their own. This form never leaves the process. It borrows the text.
class KeyedView {
 public:
  explicit KeyedView(std::string_view view)
      : json_(view.substr(0, view.find('\0'))), rest_(view.substr(json_.size())) {}

  static void append(std::string& view, const IndexKey& key) {
    const Head head{0, key.change, 0, static_cast<std::uint32_t>(key.key.size()), key.index};
    view.append(reinterpret_cast<const char*>(&head), sizeof head).append(key.key);
  }

  [[nodiscard]] std::string_view json() const { return json_; }
  std::optional<IndexKey> next() {
    if (rest_.size() < sizeof(Head)) return std::nullopt;
    Head head{};
    std::memcpy(&head, rest_.data(), sizeof head);
    const IndexKey key{head.index, head.change, rest_.substr(sizeof head, head.size)};
    rest_.remove_prefix(sizeof head + key.key.size());
    return key;
  }
  // Among those that `next` has not given.
  [[nodiscard]] std::optional<IndexKey> find(std::uint64_t index) const {
    KeyedView all = *this;
    std::optional<IndexKey> key = all.next();
    while (key && key->index != index) key = all.next();
    return key;
  }

 private:
  struct Head {
    char zero;
    KeyChange change;
    std::uint16_t unused;
    std::uint32_t size;
    std::uint64_t index;
  };

  std::string_view json_, rest_;
};

struct WantedIndex {
  std::uint64_t id = 0;  // 63 bits; distinct among all clusters and types
  std::string name{};    // for logs
  // Threads: any.
  std::function<std::string(std::string_view id, std::string_view json)> key_of{};
};

struct WantedIndexes {
  std::uint64_t revision = 0;  // of the type's releases; an index of a later one is left alone
  std::vector<WantedIndex> indexes{};
};
using IndexesByType = std::map<std::string, WantedIndexes>;

struct IndexRead {
  struct Range {
    std::string low, high;    // only the first is included
    std::uint32_t limit = 1;  // entries from each database
  };
  static constexpr std::size_t kBytesMax = std::size_t{32} << 20;  // from each database
  static constexpr std::size_t kEntryBytes = 256;                  // beside its view

  std::string type;
  std::uint64_t index = 0;
  bool descending = false;
  std::vector<Range> ranges{};
};

struct IndexEntries {
  // The SQL of PostgreSQL has these numbers. Of several databases, the highest counts.
  enum class State : std::uint8_t { read = 0, too_large = 1, unbuilt = 2, unsupported = 3 };
  struct Entry {
    std::string id;
    std::string view;
    KeyChange change = KeyChange::created;
    bool is_last = false;  // its range has reached the limit, and may go on
    bool is_copy = false;  // another database has its shard, so it only shows where a range ends
  };

  State state = State::read;
  std::vector<Entry> entries{};  // in any order; meaningless in the other states
  bool has_all_shards = true;    // the database has given none of the type's away
};

// A second base of the built-in stores. Threads and callbacks are as for the Store.
class IndexStore {
 public:
  virtual ~IndexStore() = default;
  // Builds these in the background, and removes the other indexes of the listed types. It replaces
  // the last call, and reaches only the databases that are open now.
  virtual void keep_indexes(const std::shared_ptr<const IndexesByType>& wanted) = 0;
  // Each database answers from one snapshot, with every commit that was acknowledged before.
  virtual void read_index(IndexRead read, Store::Done<IndexEntries> done) = 0;
};

}  // namespace shardbus
