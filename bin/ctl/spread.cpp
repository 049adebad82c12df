#include "ctl/spread.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <shardbus/split_key.hpp>

#include "ctl/commands.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

struct SpreadArguments {
  std::string type, id;
  std::uint32_t copies = 0;
  bool undo = false;
  shardbus::SpreadOptions options{.actor = default_actor()};
};

void print_copies(const Globals& globals, const SpreadArguments& given,
                  const std::vector<shardbus::CopyPlacement>& placed) {
  const auto name = [](const std::string& node) { return node.empty() ? Json() : Json(node); };
  Json copies = Json::array();
  std::vector<std::vector<std::string>> rows{{"COPY", "ID", "SHARD", "NODE", "PINNED TO"}};
  std::set<std::string> nodes;
  for (const shardbus::CopyPlacement& one : placed) {
    rows.push_back({std::to_string(copies.size()), shell_word(one.id), std::to_string(one.shard),
                    cell(name(one.node)), cell(name(one.pinned_to))});
    copies.push_back({{"id", id_json(one.id)},
                      {"shard", one.shard},
                      {"node", name(one.node)},
                      {"pinned_to", name(one.pinned_to)}});
    if (!one.node.empty()) nodes.insert(one.node);
  }
  const Json json = {
      {"type", given.type}, {"id", id_json(given.id)}, {"nodes", nodes.size()}, {"copies", copies}};
  print(globals, json, [&](const Json&) {
    return table(rows) + "copies: " + std::to_string(placed.size()) +
           ", nodes: " + std::to_string(nodes.size()) + "\n";
  });
}

void spread(const Globals& globals, const SpreadArguments& given) {
  const Session session(globals);
  const auto key =
      shardbus::SplitKey::open(session.entity(given.type, given.id), given.copies, globals.timeout);
  if (!key) fail(key.error());
  const auto placed = given.undo ? key->unplace(given.options) : key->place(given.options);
  if (placed) return print_copies(globals, given, *placed);
  if (placed.error().code() == shardbus::Errc::timeout) fail(Exit::not_met, placed.error().text());
  fail(placed.error());
}

}  // namespace

void add_spread(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<SpreadArguments>();
  CLI::App& command =
      add_command(app, "spread", "Pin the copies of a split key to distinct nodes, and wait.");
  command.add_option("TYPE", given->type, "Entity type.")->required();
  command.add_option("ID", given->id, "Id of the entity, which is copy 0.")->required();
  command.add_option("--copies", given->copies, "How many copies the application uses.")
      ->required()
      ->check(CLI::Range(1U, shardbus::kSplitCopiesMax));
  CLI::Option* undo = command.add_flag("--undo", given->undo);
  undo->description("Unpin the copies' shards.");
  command.add_flag("--repin", given->options.repin)
      ->description("Also change active pins, as after nodes were added.")
      ->excludes(undo);
  add_duration(command, "--deadline", given->options.timeout, "Longest wait for the moves");
  command.add_option("--actor", given->options.actor, "Name for the history of moves.");
  command.footer("It only places shards. Traffic spreads when clients use the key as a SplitKey.");
  command.callback([&globals, given] { spread(globals, *given); });
}

}  // namespace shardbusctl
