// When a table overrides what a client knows, although that has the higher version or generation.
#pragma once

#include <optional>

#include "base/model/allocation.hpp"
#include "base/model/cluster.hpp"
#include "wire/envelope.hpp"

namespace shardbus::client {

[[nodiscard]] bool lists_node(const wire::ClientTable& table, NodeKey node);

// A re-bootstrapped cluster numbers its tables from the start again. A node that merely lags behind
// `known` still lists the coordinator who wrote it.
[[nodiscard]] bool of_new_cluster(const wire::ClientTable& table, const TableVersion& known);

// The table's entry, if `known` looks like one from the other side of a split brain: another
// coordinator gave the shard to a node that is no member. Its term may be higher than any that
// this side will reach.
[[nodiscard]] std::optional<TableEntry> replacement_of_foreign(const wire::ClientTable& table,
                                                               const ShardName& shard,
                                                               const TableEntry& known);

}  // namespace shardbus::client
