// What a node knows about the operation ids of one entity. The store has all of them; hashes of
// the ids spare a new operation the lookup for as long as they fit in memory. The first attempt
// under a slot id leaves no hash, because its repeats are marked and always ask the store.
#pragma once

#include <tsl/robin_set.h>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/block_cache.hpp"
#include "runtime/durable/usage.hpp"
#include "shardbus/store_records.hpp"

namespace shardbus::runtime {

struct Call;

class OperationIndex {
 public:
  enum class State : std::uint8_t { unknown, looking, absent, open, stored };
  // Absent and stored entries are only a cache.
  struct Entry {
    State state = State::unknown;
    std::shared_ptr<Call> call{};  // while open: until it is committed and answered
    store::Operation stored{};
  };

  // `loaded`: see StoredEntity::operations.
  OperationIndex(Usage& hashes, std::uint64_t secret, const std::vector<std::string>& loaded);

  [[nodiscard]] const Entry& find(std::string_view id) const;
  // Draws no conclusion from the hashes.
  [[nodiscard]] State state_of_repeat(std::string_view id) const;
  void set(std::string_view id, Entry entry);
  void add_hash(std::string_view id);
  void erase(std::string_view id);
  // For an open operation that has ended without a record, so that it needs no lookup to run again.
  void set_absent(std::string_view id);
  void drop_cache();
  // The calls whose ports were kept are answered as usual, but their records stay as they are.
  void store_no_late_replies();

 private:
  [[nodiscard]] std::uint32_t hash_of(std::string_view id) const;
  [[nodiscard]] bool is_ruled_out(std::string_view id) const;

  using Id = std::basic_string<char, std::char_traits<char>, CachedAllocator<char>>;
  std::map<Id, Entry, std::less<>, CachedAllocator<std::pair<const Id, Entry>>> entries_;
  tsl::robin_set<std::uint32_t> hashes_;
  bool complete_;  // every id of the entity has its hash there
  std::uint64_t secret_;
  UsageShare usage_;
};

}  // namespace shardbus::runtime
