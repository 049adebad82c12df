// store backup, store verify and store restore.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

// Its entities are the nodes' histories of releases. A backup keeps them, but they are no user's.
inline constexpr std::string_view kReleasesType = "$releases";

// Unlike `fail`, it does not take the database for a node.
[[noreturn]] void fail_on_store(const shardbus::Status& error);

void add_backup_commands(CLI::App& store, const Globals& globals);

}  // namespace shardbusctl
