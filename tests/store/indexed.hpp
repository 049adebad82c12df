// An index of whole views, for the tests of the stores.
#pragma once

#include "base/model/view_index.hpp"
#include "store/caller.hpp"

namespace shardbus::store::test {

using Ids = std::vector<std::string>;
inline constexpr std::uint64_t kTestIndex = 77;

inline WantedIndex fixture_index() {
  return {kTestIndex, "(all)",
          [](std::string_view id, std::string_view json) { return std::string(json).append(id); }};
}

inline IndexEntries read_entries(const Caller& node, std::string_view low, std::string_view high) {
  Pending<IndexEntries> call;
  dynamic_cast<IndexStore&>(*node.store)
      .read_index({node.type, kTestIndex, false, {{std::string(low), std::string(high), 9999}}},
                  call.done());
  return call.get();
}

// In the order of their keys. Nothing while the index is unbuilt or has unkeyed entries.
inline std::optional<Ids> indexed_ids(const Caller& node) {
  const IndexEntries found = read_entries(node, "", "\xff");
  if (found.state != IndexEntries::State::read) return std::nullopt;
  Ids ids;
  for (const IndexEntries::Entry& entry : found.entries) {
    if (entry.change == KeyChange::unkeyed) return std::nullopt;
    ids.push_back(entry.id);
  }
  return ids;
}

inline void want_indexes(const Caller& node, const IndexesByType& wanted) {
  dynamic_cast<IndexStore&>(*node.store).keep_indexes(std::make_shared<IndexesByType>(wanted));
}

inline void build_index(const Caller& node, const WantedIndex& index) {
  want_indexes(node, {{node.type, {5, {index}}}});
  eventually([&] { return indexed_ids(node).has_value(); });
}

}  // namespace shardbus::store::test
