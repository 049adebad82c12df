#include "ctl/keys/command.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstring>
#include <memory>
#include <nlohmann/json.hpp>
#include <numeric>
#include <optional>
#include <shardbus/offline_placement.hpp>

#include "ctl/id_text.hpp"
#include "ctl/keys/key_sample.hpp"
#include "ctl/operate.hpp"
#include "ctl/render.hpp"
#include "ctl/text_lines.hpp"

namespace shardbusctl {
namespace {

using KeyTotals = std::vector<std::uint64_t>;
using ShardOwners = std::vector<std::uint32_t>;

struct KeysArguments {
  std::string file;
  std::string type = "entity";
  std::uint32_t shards = 256;
  std::uint32_t nodes = 3;
  std::vector<std::string> names;
  std::string added;
  std::string column;
  bool exact = false;
};

KeySample load_sample(const KeysArguments& given) {
  const bool piped = given.file == "-";
  const auto close = [](std::FILE* file) { std::fclose(file); };
  const std::unique_ptr<std::FILE, decltype(close)> file(
      piped ? nullptr : std::fopen(given.file.c_str(), "rb"), close);
  try {
    if (!piped && file == nullptr) throw TextInputError(std::strerror(errno));
    return read_key_sample(piped ? stdin : file.get(), given.file, given.shards, given.exact,
                           given.column);
  } catch (const TextInputError& error) {
    fail(Exit::usage, (piped ? "stdin" : given.file) + ": " + error.what());
  }
}

std::uint64_t total_of(const KeyTotals& totals) {
  return std::accumulate(totals.begin(), totals.end(), std::uint64_t{0});
}

double quotient(std::uint64_t part, std::uint64_t whole, double steps) {
  return std::round(static_cast<double>(part) / static_cast<double>(whole) * steps) / steps;
}

// `name` gives what stands for the busiest index.
template <class Name>
Json balance_of(const KeyTotals& totals, Name name) {
  const auto busiest = std::ranges::max_element(totals);
  const std::uint64_t total = total_of(totals);
  return {{"busiest", name(static_cast<std::size_t>(busiest - totals.begin()))},
          {"max", *busiest},
          {"mean", quotient(total, totals.size(), 1e4)},
          {"max_to_mean", quotient(*busiest * totals.size(), total, 100)},
          {"max_share", quotient(*busiest, total, 1e4)},
          {"empty", std::ranges::count(totals, 0U)}};
}

// No placement: modulo, which shardbus does not offer, for comparison.
ShardOwners owners_under(std::optional<shardbus::Placement> placement,
                         shardbus::OfflineCluster cluster, const ShardOwners& before) {
  if (!placement) {
    ShardOwners owners(cluster.shard_count);
    for (std::uint32_t shard = 0; shard < cluster.shard_count; ++shard) {
      owners[shard] = static_cast<std::uint32_t>(shard % cluster.nodes.size());
    }
    return owners;
  }
  cluster.placement = *placement;
  const auto owners = shardbus::place_offline(cluster, before);
  if (!owners) fail(owners.error());
  return *owners;
}

Json placement_report(const char* name, std::optional<shardbus::Placement> placement,
                      const KeysArguments& given, const KeySample& sample) {
  shardbus::OfflineCluster cluster{given.type, given.shards, {}, given.names};
  const ShardOwners before = owners_under(placement, cluster, {});
  cluster.nodes.push_back(given.added);
  const ShardOwners after = owners_under(placement, cluster, before);
  KeyTotals shards(given.names.size()), keys = shards, traffic = shards;
  std::uint64_t moved_shards = 0, moved_keys = 0, moved_traffic = 0;
  for (std::uint32_t shard = 0; shard < given.shards; ++shard) {
    ++shards[before[shard]];
    keys[before[shard]] += sample.keys[shard];
    traffic[before[shard]] += sample.traffic[shard];
    if (before[shard] == after[shard]) continue;
    ++moved_shards;
    moved_keys += sample.keys[shard];
    moved_traffic += sample.traffic[shard];
  }
  Json nodes = Json::array();
  for (std::size_t i = 0; i < given.names.size(); ++i) {
    nodes.push_back({{"node", given.names[i]},
                     {"shards", shards[i]},
                     {"keys", keys[i]},
                     {"traffic", traffic[i]}});
  }
  const auto node = [&](std::size_t index) { return given.names[index]; };
  return {{"placement", name},
          {"by_keys", balance_of(keys, node)},
          {"by_traffic", balance_of(traffic, node)},
          {"moved",
           {{"shards", moved_shards},
            {"keys", moved_keys},
            {"keys_share", quotient(moved_keys, total_of(keys), 1e4)},
            {"traffic", moved_traffic},
            {"traffic_share", quotient(moved_traffic, total_of(traffic), 1e4)}}},
          {"nodes", nodes}};
}

Json keys_report(const KeysArguments& given, const KeySample& sample) {
  using shardbus::Placement;
  const auto shard = [](std::size_t index) { return index; };
  const std::uint64_t lines = total_of(sample.traffic);
  return {{"keys", total_of(sample.keys)},
          {"traffic", lines},
          {"type", given.type},
          {"shard_count", given.shards},
          {"node_count", given.names.size()},
          {"added_node", given.added},
          {"hottest",
           {{"id", id_json(sample.hottest)},
            {"traffic", sample.hottest_lines},
            {"share", quotient(sample.hottest_lines, lines, 1e4)},
            {"shard", shardbus::standard_shard(sample.hottest, given.shards)}}},
          {"shards",
           {{"by_keys", balance_of(sample.keys, shard)},
            {"by_traffic", balance_of(sample.traffic, shard)}}},
          {"placements",
           Json::array({placement_report("modulo", {}, given, sample),
                        placement_report("ring", Placement::ring, given, sample),
                        placement_report("rendezvous", Placement::rendezvous, given, sample),
                        placement_report("least-shards", Placement::least_shards, given, sample)})},
          {"warnings", sample.warnings}};
}

std::string decimal_text(double value, int digits) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.*f", digits, value);
  return text.data();
}

std::string percent_text(const Json& share) {
  return decimal_text(100 * share.get<double>(), 1);
}

std::string render_keys(const Json& report, const std::string& hottest) {
  const bool repeats = report["traffic"] != report["keys"];
  std::string text =
      "lines: " + cell(report["traffic"]) + ", distinct keys: " + cell(report["keys"]) +
      ", shards: " + cell(report["shard_count"]) + ", nodes: " + cell(report["node_count"]) + "\n";
  if (repeats) {
    text += "hottest key: " + shell_word(hottest) + " with " +
            percent_text(report["hottest"]["share"]) + "% of the lines\n";
  }
  std::vector<std::vector<std::string>> spread{
      {"OVER", "BY", "BUSIEST", "MAX", "MEAN", "MAX/MEAN", "SHARE %", "EMPTY"}};
  const auto add_rows = [&](const std::string& over, const Json& both) {
    for (const std::string by : {"keys", "traffic"}) {
      if (by == "traffic" && !repeats) continue;
      const Json& one = both["by_" + by];
      spread.push_back({over, by, cell(one["busiest"]), cell(one["max"]),
                        decimal_text(one["mean"], 1), decimal_text(one["max_to_mean"], 2),
                        percent_text(one["max_share"]), cell(one["empty"])});
    }
  };
  add_rows("shards", report["shards"]);
  std::vector<std::vector<std::string>> moves{
      {"PLACEMENT", "SHARDS", "KEYS", "KEYS %", "TRAFFIC %"}};
  for (const Json& one : report["placements"]) {
    add_rows("nodes, " + cell(one["placement"]), one);
    const Json& moved = one["moved"];
    moves.push_back({cell(one["placement"]), cell(moved["shards"]), cell(moved["keys"]),
                     percent_text(moved["keys_share"]), percent_text(moved["traffic_share"])});
  }
  return text + "\n" + table(spread) + "\nMoved when node " + cell(report["added_node"]) +
         " is added:\n" + table(moves);
}

void run_keys(const Globals& globals, KeysArguments given) {
  const auto numbered = [](std::size_t index) { return "n" + std::to_string(index); };
  if (given.names.empty()) {
    while (given.names.size() < given.nodes) given.names.push_back(numbered(given.names.size()));
  }
  for (std::size_t index = given.names.size(); given.added.empty(); ++index) {
    if (std::ranges::count(given.names, numbered(index)) == 0) given.added = numbered(index);
  }
  const KeySample sample = load_sample(given);
  print(globals, keys_report(given, sample),
        [&](const Json& report) { return render_keys(report, sample.hottest); });
  if (globals.json) return;
  for (const std::string& warning : sample.warnings) print_progress("warning: " + warning);
}

}  // namespace

void add_keys(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<KeysArguments>();
  CLI::App& command = add_command(
      app, "keys", "How a sample of keys spreads over shards and nodes; needs no cluster.");
  command.add_option("FILE", given->file, "One key per line, repeated as its traffic; -: stdin.")
      ->required();
  command.add_option("--column", given->column, "FILE is CSV or TSV; the header of the keys.")
      ->type_name("NAME");
  command.add_option("--shards", given->shards, "Shard count of the type.")
      ->check(CLI::Range(1U, 65536U))
      ->capture_default_str();
  CLI::Option* nodes = command.add_option("--nodes", given->nodes, "Nodes, named n0, n1, ...")
                           ->check(CLI::Range(1U, 1023U))
                           ->capture_default_str();
  command.add_option("--names", given->names, "The nodes' real names instead, comma-separated.")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->excludes(nodes);
  command.add_option("--add", given->added, "Name of the node that is added.");
  command.add_option("--type", given->type, "Entity type; ring and rendezvous hash its name.")
      ->capture_default_str();
  command.add_flag("--exact", given->exact)
      ->description("Keep blanks around keys, and accept odd lines as keys.");
  command.callback([&globals, given] { run_keys(globals, *given); });
}

}  // namespace shardbusctl
