#include "ctl/command_groups.hpp"

#include <CLI/CLI.hpp>

namespace shardbusctl {

// The generator of the man page recognises a heading by its first word.
void group_commands(CLI::App& app) {
  const auto group = [&app](const std::string& purpose, std::initializer_list<const char*> names) {
    for (const char* name : names) app.get_subcommand(name)->group("Commands " + purpose);
  };
  group("to watch the cluster",
        {"status", "members", "workers", "shards", "stats", "events", "top", "wait"});
  group("for entities",
        {"where", "tell", "enqueue", "ask", "watch", "activate", "passivate", "entities"});
  group("for deployments", {"describe", "releases"});
  group("to move shards",
        {"handoffs", "plan", "apply", "move", "unpin", "rebalance", "moves", "history"});
  group("for hot keys", {"hot", "spread", "split", "merge", "isolate", "partitions", "keys"});
  group("to take nodes out of service", {"down", "cordon", "uncordon", "drain", "confirm"});
  group("for stored data",
        {"store", "state", "query", "reindex", "queues", "subscriptions", "dead-letters", "purge"});
  group("to set up and measure", {"keygen", "bench"});
}

}  // namespace shardbusctl
