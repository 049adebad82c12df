#include "ctl/partitions.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "ctl/commands.hpp"
#include "ctl/coordinator.hpp"
#include "ctl/id_text.hpp"
#include "ctl/move_watch.hpp"
#include "ctl/operate.hpp"
#include "ctl/render.hpp"
#include "ctl/shard_argument.hpp"

namespace shardbusctl {
namespace {

struct RepartitionArguments {
  std::string shard;
  std::string type;
  std::string id;
  std::string actor = default_actor();
  bool undo = false;
  bool dry_run = false;
  milliseconds deadline{60'000};
};

std::string shard_in(const Json& row, const char* field) {
  return cell(row.at("type")) + ":" + cell(row.at(field));
}

std::string render_map_change(const Json& change) {
  const bool planned = change.at("state") == "planned";
  const std::string from = shard_in(change, "from");
  const std::string to = shard_in(change, "to");
  const std::string ids = !change.at("key").is_null()     ? "key " + cell(change.at("key"))
                          : change.at("order") == "split" ? "half of the ids"
                                                          : "all ids";
  std::string text = ids + (planned ? " would go from " : " went from ") + from + " to " + to +
                     " on " + cell(change.at("node")) + " (map " + cell(change.at("version")) +
                     ")\n";
  if (!planned) return text;
  if (change.at("source") != change.at("node"))
    text += from + " would first move there from " + cell(change.at("source")) + "\n";
  return text + (change.contains("entities") ? cell(change.at("entities")) : "the") +
         " active entities would pause and restart\n";
}

// Left out if an owner does not answer. So is zero, as nodes do not count workers' entities.
void count_paused_entities(Session& session, Json& change) {
  const auto payload = json_to_msgpack(Json{{"type", change.at("type")}}.dump());
  std::uint64_t entities = 0;
  for (const auto& [owner, shard] : {std::pair("source", "from"), std::pair("node", "to")}) {
    const std::string node = change.value(owner, "");
    const auto load =
        session.try_ask({kNodeType, node, "load", *payload}, session.globals().timeout);
    if (!load) return;
    for (const Json& row : *load) {
      if (row.at(1) == change.at(shard)) entities += row.at(2).get<std::uint64_t>();
    }
  }
  if (entities > 0) change["entities"] = entities;
}

// A new coordinator knows nothing of the change, but has the map if it was made.
void look_at(Session& session, Json& change) {
  const Json now = ask_coordinator(session, "partitions", {{"type", change.at("type")}});
  bool known_here = false;
  for (const Json& known : now.at("changes")) {
    // The coordinator may be finishing it under a new id.
    const auto same = [&](const char* field) { return known.at(field) == change.at(field); };
    if (!same("change") && !(same("version") && same("from") && same("to"))) continue;
    change["state"] = known.at("state");
    change["failure"] = known.at("failure");
    known_here = true;
  }
  if (known_here) return;
  const bool made = std::ranges::any_of(now.at("types"), [&change](const Json& type) {
    return type.at("version") == change.at("version");
  });
  change["state"] = made ? "done" : "failed";
  change["failure"] = made ? ""
                           : "the coordinator has changed, and may or may not finish it; see "
                             "`shardbusctl partitions`";
}

void repartition(const Globals& globals, const RepartitionArguments& given, Json order) {
  order["dry_run"] = true;
  order["actor"] = given.actor;
  Session session(globals);
  Json change = ask_coordinator(session, "repartition", order);
  if (given.dry_run) {
    count_paused_entities(session, change);
    return print(globals, change, &render_map_change);
  }
  MoveWatch faults(session, change.value("node", ""));
  order["dry_run"] = false;
  change = ask_coordinator(session, "repartition", order);
  const auto ended = [&] {
    look_at(session, change);
    return change.at("state") == "done" || change.at("state") == "failed";
  };
  const auto progress = [&] { return cell(order.at("order")) + ": " + cell(change.at("state")); };
  if (!wait_until(given.deadline, ended, progress_of(globals, progress))) {
    fail(Exit::not_met, "the change is not done in time (" + cell(change.at("state")) +
                            "); it goes on, see `shardbusctl partitions`");
  }
  if (change.at("state") == "failed")
    fail(Exit::not_met, "the change is not done: " + printable(change.value("failure", "")));
  faults.poll();
  const std::string lost =
      faults.losses(shard_in(change, "from")) + faults.losses(shard_in(change, "to"));
  if (!lost.empty()) fail(Exit::not_met, "the map has changed, but " + lost);
  print(globals, change, &render_map_change);
}

std::shared_ptr<RepartitionArguments> add_repartition_options(CLI::App& command) {
  auto given = std::make_shared<RepartitionArguments>();
  command.add_flag("--dry-run", given->dry_run)->description("Only show what would happen.");
  add_duration(command, "--deadline", given->deadline, "How long to wait for it");
  command.add_option("--actor", given->actor, "Name for the history of moves.");
  return given;
}

void add_shard_order(CLI::App& app, const Globals& globals, const char* name, const char* help) {
  CLI::App& command = add_command(app, name, help);
  const auto given = add_repartition_options(command);
  command.add_option("SHARD", given->shard, "TYPE:NUMBER, such as counter:17.")->required();
  command.callback([&globals, given, name] {
    const ShardArgument shard = parse_shard(given->shard);
    repartition(globals, *given, {{"order", name}, {"type", shard.type}, {"shard", shard.number}});
  });
}

void add_isolate(CLI::App& app, const Globals& globals) {
  CLI::App& command = add_command(app, "isolate", "Give one hot key a shard of its own.");
  const auto given = add_repartition_options(command);
  command.add_option("TYPE", given->type, "Entity type.")->required();
  command.add_option("ID", given->id, "Entity id. Ids with the same {tag} go with it.")->required();
  command.add_flag("--undo", given->undo)->description("Return the key to its shard.");
  command.callback([&globals, given] {
    repartition(globals, *given,
                {{"order", given->undo ? "release" : "isolate"},
                 {"type", given->type},
                 {"id", id_json(given->id)}});
  });
}

std::string render_partitions(const Json& partitions) {
  std::vector<std::vector<std::string>> rows{{"SHARD", "OWNER", "MAP", "HAS"}};
  for (const Json& type : partitions.at("types")) {
    const std::string prefix = cell(type.at("type")) + ":";
    for (const Json& cut : type.at("shards")) {
      std::string part = cut.at("key").is_null() ? "half" : "key " + cell(cut.at("key"));
      part.append(" of ").append(prefix).append(cell(cut.at("parent")));
      rows.push_back(
          {prefix + cell(cut.at("shard")), cell(cut.at("owner")), cell(type.at("version")), part});
    }
  }
  std::string text = rows.size() == 1 ? "no shard is split\n" : table(rows);
  for (const Json& change : partitions.at("changes")) {
    if (change.at("state") == "done" || change.at("state") == "failed") continue;
    text += "in progress: " + cell(change.at("order")) + " from " + shard_in(change, "from") +
            " to " + shard_in(change, "to") + ", " + cell(change.at("state")) + "\n";
  }
  return text;
}

void add_partitions(CLI::App& app, const Globals& globals) {
  auto type = std::make_shared<std::string>();
  CLI::App& command =
      add_command(app, "partitions", "Shards that were split off, and isolated keys.");
  command.add_option("--type", *type, "Only this type.");
  command.callback([&globals, type] {
    Session session(globals);
    const Json found =
        ask_coordinator(session, "partitions", {{"type", type->empty() ? Json() : Json(*type)}});
    if (!type->empty() && found.at("types").empty()) fail_no_such_type(session, *type);
    print(globals, found, &render_partitions);
  });
}

}  // namespace

void add_partition_commands(CLI::App& app, const Globals& globals) {
  add_shard_order(app, globals, "split", "Halve a shard while it serves, and wait for that.");
  add_shard_order(app, globals, "merge", "Undo a shard's last split, and wait for that.");
  add_isolate(app, globals);
  add_partitions(app, globals);
}

}  // namespace shardbusctl
