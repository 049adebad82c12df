#include "client/table_rules.hpp"

#include <algorithm>

namespace shardbus::client {

bool lists_node(const wire::ClientTable& table, NodeKey node) {
  return std::ranges::find(table.nodes, node, &NodeInfo::key) != table.nodes.end();
}

bool of_new_cluster(const wire::ClientTable& table, const TableVersion& known) {
  const NodeKey author = table.table.version.claimant;
  return author != kNoNode && author != known.claimant && !lists_node(table, known.claimant);
}

std::optional<TableEntry> replacement_of_foreign(const wire::ClientTable& table,
                                                 const ShardName& shard, const TableEntry& known) {
  const TableVersion& version = table.table.version;
  const bool own =
      known.generation.term == version.term && known.generation.claimant == version.claimant;
  if (own || lists_node(table, known.owner)) return std::nullopt;
  const auto rows = std::ranges::find(table.table.types, shard.type, &TypeTable::name);
  if (rows == table.table.types.end() || shard.shard.value >= rows->entries.size())
    return std::nullopt;
  const TableEntry& listed = rows->entries[shard.shard.value];
  if (known.generation <= listed.generation || !lists_node(table, listed.owner))
    return std::nullopt;
  return listed;
}

}  // namespace shardbus::client
