#include "ctl/store/queues.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <shardbus/codec.hpp>

#include "ctl/ask_members.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/render.hpp"

namespace shardbusctl {
namespace {

// The rows of each member that can hold queues. A partial answer would look like an empty queue.
std::map<std::string, Json> queues_by_node(Session& session) {
  std::map<std::string, Json> nodes;
  for (const auto& [node, reply] : ask_members(session, "queues")) {
    if (reply) {
      nodes[node] = *reply;
    } else if (reply.error().code() != shardbus::Errc::no_such_method) {
      fail({reply.error().code(),
            "node " + node + " did not list its queues: " + reply.error().text()});
    }
  }
  return nodes;
}

std::map<std::string, Json> queues_by_type(Session& session) {
  std::map<std::string, Json> types;
  for (const auto& [node, rows] : queues_by_node(session)) {
    for (const Json& row : rows) {
      const auto [at, first] = types.emplace(row.at("type").get<std::string>(), row);
      if (first) continue;
      Json& sum = at->second;
      for (const char* key : {"entities", "messages", "bytes"})
        sum[key] = sum.at(key).get<std::uint64_t>() + row.at(key).get<std::uint64_t>();
      if (sum.at("oldest_ms") <= row.at("oldest_ms")) continue;
      for (const char* key : {"oldest_ms", "oldest_id"}) sum[key] = row.at(key);
    }
  }
  return types;
}

void list_queues(Session& session) {
  Json rows = Json::array();
  for (auto& [type, row] : queues_by_type(session)) {
    const std::string id = json_to_msgpack(row.at("oldest_id").dump()).value();
    row["oldest_id"] = id_json(shardbus::unpack<std::string>(id).value());
    rows.push_back(row);
  }
  print(session.globals(), {{"queues", rows}},
        [](const Json& all) { return render_stored_records(all.at("queues")); });
}

void give_up_queues(Session& session, const std::string& type) {
  std::uint64_t total = 0;
  for (const auto& [node, rows] : queues_by_node(session)) {
    // Counted first, so that a sender which goes on cannot keep the command running.
    std::uint64_t enough = total;
    for (const Json& row : rows) {
      if (row.at("type") == type) enough += row.at("messages").get<std::uint64_t>();
    }
    for (bool more = true; more;) {
      const auto taken =
          session.ask_node(node, "give_up_queued", {{"type", type}}).get<std::uint64_t>();
      total += taken;
      more = taken > 0 && total <= enough;
    }
  }
  const std::map<std::string, Json> after = queues_by_type(session);
  const Json left = after.contains(type) ? after.at(type).at("messages") : Json(0);
  print(session.globals(), {{"given_up", total}, {"left", left}}, [&](const Json&) {
    return "gave up " + std::to_string(total) + "; see shardbusctl dead-letters --type " +
           shell_word(type) + "\n";
  });
  if (left == 0) return;
  fail(Exit::not_met,
       left.dump() + " stored tells for " + type +
           " are left, because they are new or were on their way; run the command again");
}

}  // namespace

void add_queues(CLI::App& app, const Globals& globals) {
  auto type = std::make_shared<std::string>();
  CLI::App& command = add_command(app, "queues", "Count the stored tells that wait, by type.");
  command
      .add_option("--give-up", *type, "Turn those of a type without a worker into dead letters.")
      ->type_name("TYPE");
  command.callback([&globals, &command, type] {
    const bool gives_up = command.count("--give-up") > 0;
    if (gives_up && (type->empty() || !id_json(*type).is_string()))
      fail(Exit::usage, "--give-up: name a type that `shardbusctl queues` lists");
    Session session(globals);
    gives_up ? give_up_queues(session, *type) : list_queues(session);
  });
}

}  // namespace shardbusctl
