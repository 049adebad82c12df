#include "ctl/inspect.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "ctl/commands.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/render.hpp"
#include "ctl/store/commands.hpp"
#include "ctl/store/views.hpp"

namespace shardbusctl {
namespace {

template <class T>
T or_fail(shardbus::Result<T> result) {
  if (!result) fail(result.error());
  return std::move(*result);
}

void print_page(const Globals& globals, const shardbus::ActiveEntityPage& page) {
  Json entities = Json::array();
  std::vector<std::vector<std::string>> rows{{"ID", "NODE"}};
  for (const shardbus::ActiveEntity& one : page.entities) {
    entities.push_back({{"id", id_json(one.id)}, {"node", one.node}});
    rows.push_back({shell_word(one.id), one.node});
  }
  print(globals, {{"entities", entities}, {"next", page.next ? id_json(*page.next) : Json()}},
        [&](const Json&) { return table(rows); });
  if (page.next && !globals.json)
    print_progress("there are more: use --all, or --after " + shell_word(*page.next));
}

void add_entities(CLI::App& app, const Globals& globals) {
  struct Arguments {
    std::string type, after;
    std::uint32_t limit = 1000;
    bool all = false;
    bool stored = false;
  };
  auto given = std::make_shared<Arguments>();
  CLI::App& command = add_command(app, "entities", "The active entities of a type on all nodes.");
  command.add_option("TYPE", given->type, "Entity type.")->required();
  const auto* after = command.add_option("--after", given->after, "Start after this id.");
  command.add_option("--limit", given->limit, "Entities per page.")
      ->check(CLI::Range(1U, 1000U))
      ->capture_default_str();
  command.add_flag("--all", given->all)->description("Read all pages.");
  command.add_flag("--stored", given->stored)
      ->description("List the ids in the store instead, whether or not they are active.");
  command.callback([&globals, given, after] {
    Session session(globals);
    shardbus::ActiveEntityPage all;
    if (after->count() > 0) all.next = given->after;
    if (given->stored)
      return print_stored_ids(session, given->type, all.next, given->limit, given->all);
    do {
      const auto page = or_fail(session.control().entities(given->type, all.next, given->limit));
      all.entities.insert(all.entities.end(), page.entities.begin(), page.entities.end());
      all.next = page.next;
    } while (given->all && all.next);
    print_page(globals, all);
  });
}

void add_stats(CLI::App& app, const Globals& globals) {
  auto name = std::make_shared<std::string>();
  CLI::App& command = add_command(app, "stats", "Entity statistics per node and type.");
  command.add_option("NODE", *name, "Name of the node; default: all members.");
  command.callback([&globals, name] {
    const Session session(globals);
    Json rows = Json::array();
    for (const shardbus::ClusterNodeStats& node : or_fail(session.control().stats(*name))) {
      for (const shardbus::EntityTypeStats& one : node.types) {
        rows.push_back({{"node", node.node},
                        {"type", one.type},
                        {"active", one.active},
                        {"queued", one.queued},
                        {"running", one.running},
                        {"activations", one.activations},
                        {"passivations", one.passivations},
                        {"restarts", one.restarts}});
      }
    }
    print(globals, rows, &render_records);
  });
}

void add_handoffs(CLI::App& app, const Globals& globals) {
  add_command(app, "handoffs", "The handoffs in progress.").callback([&globals] {
    const Session session(globals);
    Json rows = Json::array();
    for (const shardbus::ShardHandoff& one : or_fail(session.control().handoffs())) {
      rows.push_back({{"type", one.type},
                      {"shard", one.shard},
                      {"from", one.from},
                      {"to", one.to},
                      {"reason", one.reason},
                      {"elapsed_ms", one.elapsed.count()}});
    }
    print(globals, rows, &render_records);
  });
}

void print_event(const Globals& globals, const shardbus::ClusterEvent& event) {
  Json fields = {{"node", event.node}};
  if (event.kind.starts_with("shard.")) {
    fields = {{"type", event.type}, {"shard", event.shard}, {"from", event.from}, {"to", event.to}};
  } else if (event.kind.starts_with("remember.")) {
    fields["reason"] = event.reason;
  } else if (event.kind.starts_with("entity.")) {
    fields.update({{"type", event.type},
                   {"id", globals.json ? id_json(event.id) : Json(shell_word(event.id))},
                   {"reason", event.reason}});
  }
  Json whole = {{"kind", event.kind}, {"time_ms", event.time_ms}};
  whole.update(fields);
  print(globals, whole, [&](const Json&) {
    std::string line = std::to_string(event.time_ms) + " " + printable(event.kind);
    for (const auto& [name, value] : fields.items())
      line.append(" ").append(name).append("=").append(cell(value));
    return line + "\n";
  });
}

struct EventArguments {
  shardbus::EventTopics topics;
  std::uint64_t count = 0;
  milliseconds duration{0};
};

void follow_events(const Globals& globals, const EventArguments& given) {
  const Session session(globals);
  auto subscription = or_fail(session.control().subscribe(given.topics));
  const auto notice = [&](const std::string& kind) {
    print(globals, {{"kind", kind}}, [&](const Json&) { return kind + "\n"; });
  };
  notice("subscribed");
  const auto start = std::chrono::steady_clock::now();
  const auto elapsed = [start] {
    return std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - start);
  };
  const milliseconds duration = given.duration.count() > 0 ? given.duration : milliseconds::max();
  std::uint64_t printed = 0;
  while (elapsed() < duration) {
    auto polled = subscription.next(duration - elapsed());
    // The connection broke; another node may answer the next request.
    if (!polled && polled.error().code() == shardbus::Errc::unknown_outcome) continue;
    const shardbus::ClusterEvents batch = or_fail(std::move(polled));
    if (batch.missed) notice("missed");
    for (const shardbus::ClusterEvent& event : batch.events) {
      print_event(globals, event);
      if (++printed == given.count) return;
    }
  }
  if (given.count > 0) {
    fail(Exit::not_met, std::to_string(printed) + " of " + std::to_string(given.count) +
                            " events came within --for");
  }
}

void add_events(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<EventArguments>();
  CLI::App& command = add_command(
      app, "events",
      "Follow membership changes and shard moves, or list the stored events of TYPE ID.");
  command.add_flag("--entities", given->topics.entities)
      ->description("Also activations and deactivations on all nodes.");
  command.add_flag("--remember", given->topics.remember)
      ->description("Also failures and recoveries of the store of remembered ids.");
  command.add_option("--count", given->count, "Stop after this many events.")
      ->check(CLI::Range(1, 1'000'000'000));
  add_duration(command, "--for", given->duration, "")->description("Stop after this long.");
  const auto limits = [&command, given] {
    FollowLimits set;
    if (command.count("--count") > 0) set.count = given->count;
    if (command.count("--for") > 0) set.duration = given->duration;
    return set;
  };
  add_stored_events(
      command, globals, [&globals, given] { follow_events(globals, *given); }, limits);
}

}  // namespace

void add_inspect(CLI::App& app, const Globals& globals) {
  add_entities(app, globals);
  add_query(app, globals);
  add_reindex(app, globals);
  add_stats(app, globals);
  add_handoffs(app, globals);
  add_events(app, globals);
}

}  // namespace shardbusctl
