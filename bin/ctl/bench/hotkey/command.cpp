// `shardbusctl bench hotkey`: the load that one hot key puts on its node, under each remedy.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <shardbus/offline_placement.hpp>
#include <shardbus/read_cache.hpp>
#include <shardbus/split_key.hpp>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/clients.hpp"
#include "ctl/bench/daemons.hpp"
#include "ctl/bench/figures.hpp"
#include "ctl/bench/hotkey/open_load.hpp"
#include "ctl/bench/hotkey/rebuilds.hpp"
#include "ctl/render.hpp"

namespace shardbusctl::bench {
namespace {

using shardbus::EntityRef;

constexpr milliseconds kHotkeyPatience{30'000};
constexpr std::uint64_t kColdKeys = 10'000;
constexpr const char* kHotValue = "value";

struct HotkeyOptions {
  std::uint32_t nodes = 10, clients = 40;
  std::uint32_t rate = 21'000, hot_rate = 19'000;
  double seconds = 10;
  std::string key = "hot";
  std::vector<std::uint32_t> copies{2, 4, 8};
  std::vector<std::uint32_t> rebuild_ms{50, 200, 800};
};

// Everything that went wrong in a run.
struct HotkeyFaults {
  std::uint64_t errors = 0;
  std::string first;

  void add(std::uint64_t count, const std::string& text) {
    if (errors == 0) first = text;
    errors += count;
  }
};

std::string salted(const std::string& key, std::uint32_t copy) {
  return key + "#" + std::to_string(copy);
}

class HotCluster {
 public:
  HotCluster(const Globals& globals, const HotkeyOptions& options, HotkeyFaults& faults)
      : globals_(globals),
        options_(options),
        faults_(faults),
        daemons_(options.nodes, {}),
        clients_(connect(globals, daemons_.addresses(), options.clients)) {}

  Json plain() {
    hot_key(clients_.front()).ask<void>("set", kHotValue, kHotkeyPatience).value();
    return measure("none", {hot_key(clients_.front())},
                   [&](const shardbus::Client& client) { return References{hot_key(client)}; });
  }

  Json cached() {
    return measure("cache", {hot_key(clients_.front())}, [&](const shardbus::Client& client) {
      return References{shardbus::ReadCache().wrap(hot_key(client), {"get"})};
    });
  }

  // Suffixes, wherever the hash puts them.
  Json blind(std::uint32_t copies) {
    const auto suffixed = [&](const shardbus::Client& client) {
      References all;
      while (all.size() < copies) {
        const auto copy = static_cast<std::uint32_t>(all.size());
        all.push_back(client.entity("kv", salted(options_.key, copy)));
      }
      return all;
    };
    for (const EntityRef& copy : suffixed(clients_.front())) {
      copy.ask<void>("set", kHotValue, kHotkeyPatience).value();
    }
    return measure("blind", suffixed(clients_.front()), suffixed);
  }

  Json split(std::uint32_t copies) {
    const auto key_of = [&](const shardbus::Client& client) {
      return shardbus::SplitKey::open(hot_key(client), copies, kHotkeyPatience).value();
    };
    const shardbus::SplitKey key = key_of(clients_.front());
    (void)key.place().value();
    key.replicated({"get"}).ask<void>("set", kHotValue, kHotkeyPatience).value();
    return measure("split", key.copies(), [&](const shardbus::Client& client) {
      return References{key_of(client).replicated({"get"})};
    });
  }

  // One key may be lucky, so this averages many over the cluster's real allocation.
  [[nodiscard]] Json blind_average(std::uint32_t copies) const {
    constexpr std::uint32_t kKeys = 10'000;
    const auto shards = clients_.front().control(kHotkeyPatience).allocations("kv").value();
    const auto shard_count = static_cast<std::uint32_t>(shards.size());
    double nodes = 0, most = 0;
    for (std::uint32_t key = 0; key < kKeys; ++key) {
      std::map<std::string, std::uint32_t> held;
      std::uint32_t fullest = 0;
      for (std::uint32_t copy = 0; copy < copies; ++copy) {
        const std::string id = salted(options_.key + std::to_string(key), copy);
        fullest =
            std::max(fullest, ++held[shards[shardbus::standard_shard(id, shard_count)].owner]);
      }
      nodes += static_cast<double>(held.size()) / kKeys;
      most += static_cast<double>(fullest) / kKeys;
    }
    const double hot = static_cast<double>(options_.hot_rate) / options_.rate;
    return {{"copies", copies},
            {"hot_nodes", rounded(nodes, 100)},
            {"busiest_share", rounded(hot * most / copies + (1 - hot) / options_.nodes, 1e4)}};
  }

 private:
  using References = std::vector<EntityRef>;  // that one client reads in turn

  [[nodiscard]] EntityRef hot_key(const shardbus::Client& client) const {
    return client.entity("kv", options_.key);
  }

  [[nodiscard]] std::map<std::string, std::uint64_t> delivered() const {
    std::map<std::string, std::uint64_t> by_node;
    const auto stats = clients_.front().control(kHotkeyPatience).stats();
    for (const auto& node : stats.value()) by_node[node.node] = node.counters.at("delivered");
    return by_node;
  }

  Json measure(const char* remedy, const References& copies,
               const std::function<References(const shardbus::Client&)>& references);
  OpenLoadResult read(const std::vector<References>& hot, std::uint64_t reads);
  // How many of the first reads are for other keys; they are evenly spaced.
  [[nodiscard]] std::uint64_t cold_among(std::uint64_t reads) const {
    return reads * (options_.rate - options_.hot_rate) / options_.rate;
  }
  [[nodiscard]] std::size_t nodes_of(const References& entities) const;

  const Globals& globals_;
  const HotkeyOptions& options_;
  HotkeyFaults& faults_;
  Daemons daemons_;
  std::vector<shardbus::Client> clients_;
};

std::size_t HotCluster::nodes_of(const References& entities) const {
  std::set<std::string> nodes;
  for (const EntityRef& entity : entities) {
    const auto shard = clients_.front().control(kHotkeyPatience).owner_for("kv", entity.id());
    nodes.insert(shard.value().owner);
  }
  return nodes.size();
}

OpenLoadResult HotCluster::read(const std::vector<References>& hot, std::uint64_t reads) {
  const OpenLoad load{reads, static_cast<double>(options_.rate)};
  // Clients take turns by the millisecond: waking another one for each read would starve the nodes.
  const std::uint64_t burst = std::max(1U, options_.rate / 1000);
  return run_open_load(load, [&](std::uint64_t number, AskEnded ended) {
    const std::uint64_t cold = cold_among(number);
    const bool is_hot = cold_among(number + 1) == cold;
    auto check = [is_hot, ended = std::move(ended)](const shardbus::Result<std::string>& got) {
      if (!got) return ended(got.error().message());
      ended(*got == (is_hot ? kHotValue : "") ? "" : "a read gave a wrong value");
    };
    const std::size_t client = number / burst % hot.size();
    const EntityRef entity =
        is_hot
            ? hot[client][(number - cold) % hot[client].size()]
            : clients_[client].entity("kv", options_.key + "/" + std::to_string(cold % kColdKeys));
    entity.ask<std::string>("get", msgpack::type::nil_t(), kHotkeyPatience, std::move(check));
  });
}

Json HotCluster::measure(const char* remedy, const References& copies,
                         const std::function<References(const shardbus::Client&)>& references) {
  if (shows_progress(globals_))
    print_progress(std::string(remedy) + ", copies: " + std::to_string(copies.size()));
  std::vector<References> hot;
  hot.reserve(clients_.size());
  for (const shardbus::Client& client : clients_) hot.push_back(references(client));
  const auto reads =
      std::max<std::uint64_t>(1, static_cast<std::uint64_t>(options_.rate * options_.seconds));
  auto before = delivered();
  const OpenLoadResult load = read(hot, reads);
  faults_.add(load.errors, load.first_error);
  Json by_node = Json::object();
  std::uint64_t total = 0, busiest = 0;
  for (const auto& [node, count] : delivered()) {
    by_node[node] = count - before[node];
    total += count - before[node];
    busiest = std::max(busiest, count - before[node]);
  }
  if (std::string_view(remedy) != "cache" && total != reads) {
    faults_.add(1, "the nodes counted " + std::to_string(total) + " of " + std::to_string(reads) +
                       " reads");
  }
  const auto real = [](std::uint64_t count) { return static_cast<double>(count); };
  return {
      {"remedy", remedy},
      {"copies", copies.size()},
      {"hot_nodes", nodes_of(copies)},
      {"reads", reads},
      {"reads_per_s", rounded(real(reads) / load.seconds, 1)},
      {"hot_delivered_per_s", rounded((real(total) - real(cold_among(reads))) / load.seconds, 10)},
      {"busiest_share", rounded(real(busiest) / real(reads), 1e4)},
      {"mean_share", rounded(real(total) / options_.nodes / real(reads), 1e4)},
      {"delivered", by_node}};
}

// Nothing is pinned before the splits, so the other rows see the default placement.
void add_remedies(const Globals& globals, const HotkeyOptions& options, HotkeyFaults& faults,
                  Json& json) {
  HotCluster cluster(globals, options, faults);
  const std::uint32_t most = *std::ranges::max_element(options.copies);
  json["rows"] = Json::array({cluster.plain(), cluster.cached(), cluster.blind(most)});
  json["blind_average"] = cluster.blind_average(most);
  for (const std::uint32_t copies : options.copies) json["rows"].push_back(cluster.split(copies));
}

void add_rebuilds(const Globals& globals, const HotkeyOptions& options, HotkeyFaults& faults,
                  Json& json) {
  RebuildingNode node;
  const auto clients = connect(globals, {node.address()}, options.clients);
  for (const std::uint32_t rebuild_ms : options.rebuild_ms) {
    Json row = {{"rebuild_ms", rebuild_ms}};
    for (const auto& [name, mode] : {std::pair{"rebuilds_without", SingleFlight::none},
                                     {"rebuilds_per_client", SingleFlight::per_client},
                                     {"rebuilds_shared", SingleFlight::shared}}) {
      const Stampede stampede = node.stampede(clients, mode, rebuild_ms, options.hot_rate);
      faults.add(stampede.load.errors, stampede.load.first_error);
      row["reads"] = stampede.reads;
      row[name] = stampede.rebuilds;
    }
    json["rebuilds"].push_back(row);
  }
}

std::string render_hotkey(Json json) {
  for (Json& row : json["rows"]) row.erase("delivered");
  const Json& blind = json["blind_average"];
  return render_records(json["rows"]) + "\nBlind hashing, computed over 10,000 keys: hot_nodes " +
         cell(blind["hot_nodes"]) + ", busiest_share " + cell(blind["busiest_share"]) + "\n\n" +
         render_records(json["rebuilds"]);
}

void run_hotkey(const Globals& globals, const HotkeyOptions& options) {
  if (options.hot_rate > options.rate) {
    fail(Exit::usage, "--hot-rate " + std::to_string(options.hot_rate) + " is more than --rate " +
                          std::to_string(options.rate) + ", which includes it");
  }
  if (options.key.size() > 200) fail(Exit::usage, "--key: allowed are at most 200 bytes");
  allow_descriptors(options.clients, 2 * options.nodes);
  Json json = {
      {"bench", "hotkey"},    {"nodes", options.nodes},       {"clients", options.clients},
      {"rate", options.rate}, {"hot_rate", options.hot_rate}, {"seconds", options.seconds}};
  HotkeyFaults faults;
  try {
    add_remedies(globals, options, faults, json);
    add_rebuilds(globals, options, faults, json);
  } catch (const shardbus::ResultError& error) {
    fail(error.status());
  }
  json["errors"] = faults.errors;
  print(globals, json, &render_hotkey);
  if (faults.errors > 0)
    fail(Exit::not_met,
         "errors: " + std::to_string(faults.errors) + "; the first: " + faults.first);
}

}  // namespace

void add_hotkey(CLI::App& bench, const Globals& globals) {
  auto options = std::make_shared<HotkeyOptions>();
  CLI::App* command = bench.add_subcommand(
      "hotkey", "The busiest node's share of reads under one hot key, with each remedy.");
  command->fallthrough();
  const auto add = [command](const char* name, auto& value, const char* help, auto least,
                             auto most) {
    return command->add_option(name, value, help)
        ->check(CLI::Range(least, most))
        ->capture_default_str();
  };
  add("--nodes", options->nodes, "shardbusd processes to start.", 1U, 64U);
  add("--clients", options->clients, "Clients, each with its own cache.", 1U, 1000U);
  add("--rate", options->rate, "Reads per second to offer.", 1U, 1'000'000U);
  add("--hot-rate", options->hot_rate, "How many of them are for the hot key.", 1U, 1'000'000U);
  add("--seconds", options->seconds, "How long each remedy is measured.", 0.1, 3600.0);
  add("--copies", options->copies, "Numbers of copies.", 1U, 64U)->delimiter(',');
  add("--rebuild-ms", options->rebuild_ms, "Durations of a rebuild.", 1U, 10'000U)->delimiter(',');
  command->add_option("--key", options->key, "Id of the hot key.")->capture_default_str();
  command->callback([&globals, options, command] {
    refuse_node(*command);
    run_hotkey(globals, *options);
  });
}

}  // namespace shardbusctl::bench
