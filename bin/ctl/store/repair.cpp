#include "ctl/store/repair.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <shardbus/store_repair.hpp>

#include "ctl/commands.hpp"
#include "ctl/confirmation.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/backup.hpp"

namespace shardbusctl {
namespace {

struct RepairArguments {
  [[nodiscard]] shardbus::StoreOptions options(const Globals& globals) const {
    shardbus::StoreOptions all = store;
    all.timeout = std::clamp(globals.timeout, milliseconds(100), milliseconds(600'000));
    return all;
  }

  shardbus::StoreOptions store;
  std::string cluster = shardbus::NodeOptions().cluster;
  std::vector<std::string> roles, copies;
  bool yes = false;
};

void confirm_acceptance(const shardbus::StoreOptions& options) {
  const auto age = shardbus::time_since_last_write(options);
  if (!age) fail_on_store(age.error());
  const std::string when =
      age->count() == 0 ? "at an unknown time" : std::to_string(age->count() / 1000) + " s ago";
  if (!confirms("A node last wrote to this server " + when +
                ".\nEvery write that it lacks will be lost, in all clusters of this database.\n"
                "Accept it?"))
    fail(Exit::not_met, "not accepted; nothing was changed");
}

void add_migrate_command(CLI::App& store, const Globals& globals) {
  auto given = std::make_shared<RepairArguments>();
  CLI::App& migrate =
      add_command(store, "migrate", "Create or update the schema, so that nodes need not own it.");
  migrate.add_option("--store", given->store.url, "The database, with the schema's owner as user.")
      ->required()
      ->type_name("URL");
  migrate.add_option("--grant", given->roles, "Give this role the rights that a node needs.")
      ->type_name("ROLE");
  migrate.callback([&globals, given] {
    const auto version = shardbus::migrate_store(given->options(globals), given->roles);
    if (!version) fail_on_store(version.error());
    print(globals, {{"schema", *version}},
          [&](const Json&) { return "the schema has version " + std::to_string(*version) + "\n"; });
  });
}

void add_detach_command(CLI::App& store, const Globals& globals) {
  auto given = std::make_shared<RepairArguments>();
  CLI::App& detach = add_command(store, "detach", "Give a clone its own identity and URLs.");
  detach.add_option("--store", given->store.url, "The copy of the first database.")
      ->required()
      ->type_name("URL");
  detach.add_option("--database", given->copies, "The copy of an added database. Repeatable.")
      ->type_name("NAME=URL");
  detach.add_option("--cluster", given->cluster, "Whose directory to change.")
      ->capture_default_str();
  add_duration(detach, "--lease-time", given->store.lease_time, "The lease time of the nodes");
  detach.callback([&globals, given] {
    std::map<std::string, std::string> copies;
    for (const std::string& pair : given->copies) {
      const std::size_t end = pair.find_first_of("=:");
      if (end == std::string::npos || pair[end] != '=' ||
          !copies.emplace(pair.substr(0, end), pair.substr(end + 1)).second)
        fail(Exit::usage, "--database: give NAME=URL, once for each name in `store databases`");
    }
    const auto identity = shardbus::detach_store(given->options(globals), given->cluster, copies);
    if (!identity) fail_on_store(identity.error());
    print(globals, {{"identity", *identity}},
          [](const Json&) { return "detached; start the nodes with this --store\n"; });
  });
}

}  // namespace

void add_repair_commands(CLI::App& store, const Globals& globals) {
  auto given = std::make_shared<RepairArguments>();
  CLI::App& accept = add_command(store, "accept",
                                 "Go on with a server that nodes refuse because it lacks commits.");
  accept.add_option("--store", given->store.url, "That one server.")->required()->type_name("URL");
  accept.add_flag("--yes", given->yes, "Do not ask first, even on a terminal.");
  accept.callback([&globals, given] {
    if (can_confirm(globals) && !given->yes) confirm_acceptance(given->options(globals));
    const auto age = shardbus::accept_store_history(given->options(globals));
    if (!age) fail_on_store(age.error());
    print(globals, {{"accepted", true}, {"age_ms", age->count()}}, [&](const Json&) {
      return "accepted; a node last wrote to this server " + std::to_string(age->count() / 1000) +
             " s ago\nIf another server has newer data, accept that one now, or the nodes will "
             "leave it.\n";
    });
  });

  CLI::App& clear = add_command(store, "clear-leases",
                                "End leases that expire too late, unless their nodes renew them.");
  clear.add_option("--store", given->store.url, "The database.")->required()->type_name("URL");
  clear.add_option("--cluster", given->cluster, "Whose leases to end.")->capture_default_str();
  add_duration(clear, "--lease-time", given->store.lease_time, "The lease time of the nodes");
  clear.callback([&globals, given] {
    const auto cleared = shardbus::clear_store_leases(given->options(globals), given->cluster);
    if (!cleared) fail_on_store(cleared.error());
    print(globals, {{"cleared", *cleared}}, [&](const Json&) {
      return "shortened " + std::to_string(*cleared) + " leases to the lease time\n";
    });
  });
  add_migrate_command(store, globals);
  add_detach_command(store, globals);
}

}  // namespace shardbusctl
