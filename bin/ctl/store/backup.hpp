// store backup, store verify and store restore.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

// Its entities are the nodes' histories of releases. A backup keeps them, but they are no user's.
inline constexpr std::string_view kReleasesType = "$releases";
// Whether the type holds the cluster's own records, which do not count as entities.
inline bool is_cluster_record(std::string_view type) {
  return type == kReleasesType || type == "$subscriptions";
}

// Unlike `fail`, it does not take the database for a node.
[[noreturn]] void fail_on_store(const shardbus::Status& error);

void add_backup_commands(CLI::App& store, const Globals& globals);

}  // namespace shardbusctl
