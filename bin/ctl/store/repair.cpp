#include "ctl/store/repair.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <shardbus/store_repair.hpp>

#include "ctl/commands.hpp"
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
};

}  // namespace

void add_repair_commands(CLI::App& store, const Globals& globals) {
  auto given = std::make_shared<RepairArguments>();
  CLI::App& accept = add_command(store, "accept",
                                 "Go on with a server that nodes refuse because it lacks commits.");
  accept.add_option("--store", given->store.url, "That one server.")->required()->type_name("URL");
  accept.callback([&globals, given] {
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
}

}  // namespace shardbusctl
