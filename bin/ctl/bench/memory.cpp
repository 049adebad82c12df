// `shardbusctl bench memory`: what nodes cost that have nothing to do, and what each client and
// each entity adds.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <cmath>
#include <memory>
#include <nlohmann/json.hpp>
#include <semaphore>
#include <shardbus/client.hpp>
#include <shardbus/codec.hpp>
#include <thread>
#include <vector>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/clients.hpp"
#include "ctl/bench/daemons.hpp"
#include "ctl/bench/figures.hpp"
#include "ctl/bench/progress.hpp"

namespace shardbusctl::bench {
namespace {

struct MemoryArguments {
  std::uint32_t nodes = 3;
  std::uint32_t entities = 1'000'000;
  std::uint32_t clients = 1000;
  double seconds = 5;
};

struct Add {
  std::uint64_t amount = 1;
  MSGPACK_DEFINE_MAP(amount)
};

// A node has to agree on how much of it there is.
void require_count(const Daemons& daemons, const char* gauge, std::uint64_t expected) {
  const Globals globals{{daemons.addresses().front()}};
  const Json status = Session(globals).ask_node("", "status", nullptr);
  const auto found = status.at(gauge).get<std::uint64_t>();
  if (found < expected) {
    fail(Exit::not_met, "the node has " + std::to_string(found) + " " + gauge + ", and not " +
                            std::to_string(expected));
  }
}

// Of the node that takes most.
void measure_idle(const Globals& globals, const MemoryArguments& arguments, Json& json) {
  constexpr std::chrono::seconds kSettles{1};
  Daemons daemons(arguments.nodes, {});
  std::this_thread::sleep_for(kSettles);
  const auto cpu_times = [&] {
    std::vector<double> times;
    for (const auto& node : daemons.processes())
      times.push_back(static_cast<double>(shardbus_tools::cpu_time(node.pid()).count()));
    return times;
  };
  const std::vector<double> before = cpu_times();
  const auto begin = steady_clock::now();
  sleep(globals, arguments.seconds);
  const std::vector<double> after = cpu_times();
  const auto wall_ns = static_cast<double>((steady_clock::now() - begin).count());
  double most = 0;
  std::uint64_t largest = 0;
  for (std::size_t i = 0; i < before.size(); ++i) {
    most = std::max(most, after[i] - before[i]);
    largest = std::max(largest, shardbus_tools::resident_bytes(daemons.processes()[i].pid()));
  }
  json["idle_cpu_percent"] = rounded(100 * most / wall_ns, 100);
  json["idle_rss_mb"] = mb(largest);
  daemons.kill();
}

void measure_clients(const Globals& globals, const MemoryArguments& arguments, Json& json) {
  Daemons daemons(1, {"--sessions=" + std::to_string(arguments.clients + 16)});
  const pid_t node = daemons.processes().front().pid();
  const std::uint64_t node_before = shardbus_tools::resident_bytes(node);
  const std::uint64_t own_before = shardbus_tools::resident_bytes(0);
  const auto clients = connect(globals, daemons.addresses(), arguments.clients);
  const auto kib_each = [&](std::uint64_t before, std::uint64_t after) {
    const double grown = static_cast<double>(after) - static_cast<double>(before);
    return rounded(grown / 1024.0 / arguments.clients, 10);
  };
  json["kib_per_client"] = kib_each(node_before, shardbus_tools::resident_bytes(node));
  json["kib_per_client_at_home"] = kib_each(own_before, shardbus_tools::resident_bytes(0));
  require_count(daemons, "sessions", arguments.clients);
  daemons.kill();
}

// Outlives the client, whose threads write it.
struct Window {
  static constexpr std::ptrdiff_t kSize = 1024;
  std::counting_semaphore<kSize> free{kSize};
  std::atomic<std::uint32_t> wrong{0};
};

// Every entity counts one ask, so each has to answer 1.
void fill(const Globals& globals, const shardbus::Client& client, std::uint32_t entities,
          Window& window) {
  const std::string payload(shardbus::pack(Add{}));
  Progress progress(globals, entities, "entities");
  for (std::uint32_t i = 0; i < entities; ++i) {
    window.free.acquire();
    const std::string id = entity_id(i);
    client.messenger()->ask({"counter", id, "add", payload}, kAskTimeout,
                            [&window](const shardbus::ReplyView& reply) {
                              const auto total = shardbus::unpack<std::uint64_t>(reply.payload);
                              if (!reply.ok() || !total || *total != 1) ++window.wrong;
                              window.free.release();
                            });
    progress.show(i);
  }
  for (std::ptrdiff_t i = 0; i < Window::kSize; ++i) window.free.acquire();
  if (window.wrong != 0)
    fail(Exit::not_met, std::to_string(window.wrong) + " entities did not answer as they should");
}

void measure_entities(const Globals& globals, const MemoryArguments& arguments, Json& json) {
  Daemons daemons(1, {});
  const pid_t node = daemons.processes().front().pid();
  Window window;
  auto clients = connect(globals, daemons.addresses(), 1);
  const std::uint64_t before = shardbus_tools::resident_bytes(node);
  fill(globals, clients.front(), arguments.entities, window);
  const std::uint64_t after = shardbus_tools::resident_bytes(node);
  json["bytes_per_entity"] =
      std::round((static_cast<double>(after) - static_cast<double>(before)) / arguments.entities);
  json["entities_rss_mb"] = mb(after);
  require_count(daemons, "entities", arguments.entities);
  clients.front().stop();
  daemons.kill();
}

}  // namespace

void add_memory(CLI::App& bench, const Globals& globals) {
  auto arguments = std::make_shared<MemoryArguments>();
  CLI::App* command = bench.add_subcommand(
      "memory", "Memory and CPU of idle nodes, and memory of each idle client and entity.");
  command->fallthrough();
  const auto option = [&](const char* name, auto& value, const char* help, auto low, auto high) {
    command->add_option(name, value, help)->check(CLI::Range(low, high))->capture_default_str();
  };
  option("--nodes", arguments->nodes, "Nodes of the idle cluster.", 1, 64);
  option("--seconds", arguments->seconds, "How long idle nodes are watched.", 0.1, 3600.0);
  option("--clients", arguments->clients, "Clients of one node; 0: not measured.", 0, 100'000);
  option("--entities", arguments->entities, "Entities of one node; 0: not measured.", 0,
         100'000'000);
  command->callback([&globals, arguments, command] {
    refuse_node(*command);
    Json json = {{"bench", "memory"},
                 {"nodes", arguments->nodes},
                 {"clients", arguments->clients},
                 {"entities", arguments->entities}};
    allow_descriptors(arguments->clients, 1);
    measure_idle(globals, *arguments, json);
    if (arguments->clients > 0) measure_clients(globals, *arguments, json);
    if (arguments->entities > 0) measure_entities(globals, *arguments, json);
    print(globals, json, &render_figures);
  });
}

}  // namespace shardbusctl::bench
