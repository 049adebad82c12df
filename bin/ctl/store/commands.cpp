#include "ctl/store/commands.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "ctl/databases/commands.hpp"
#include "ctl/dead_letters/command.hpp"
#include "ctl/id_argument.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/backup.hpp"
#include "ctl/store/listing.hpp"
#include "ctl/store/queues.hpp"
#include "ctl/store/reader.hpp"
#include "ctl/store/render.hpp"
#include "ctl/store/repair.hpp"
#include "ctl/store/subscriptions.hpp"

namespace shardbusctl {
namespace {

struct StoreArguments {
  StoreSource source;
  std::string type, id, after = "0";
  bool hex = false, follows = false;
  Paging paging;
};

CLI::Option* add_entity_key(CLI::App& command, StoreArguments& given) {
  auto* type = command.add_option("TYPE", given.type, "Entity type.");
  type->needs(command.add_option("ID", given.id, "Entity id."));
  command.add_flag("--hex", given.hex)->description("ID is hexadecimal, as in {\"$bin\": ...}.");
  return type;
}

Json entity_key(const StoreArguments& given) {
  const Json id = id_argument(given.id, given.hex);
  return {{"type", id_json(given.type)}, {"id", id}};
}

void show_store_status(const Globals& globals, const StoreSource& source) {
  StoreReader reader(globals, source);
  const auto types = reader.try_query("store_types", nullptr);
  Json status = reader.query("store_status", nullptr);
  status["types"] = types ? *types : Json();
  if (!types) status.update({{"available", false}, {"last_error", types.error().message()}});
  print(globals, status, &render_store_status);
  if (types && types->empty()) hint_at_cluster(globals, source);
}

// `store_state` shows only the events after an erase. The id may have been written again since.
bool has_spared_events(StoreReader& reader, Json key, const Json& entity) {
  if (entity.at("has_state") == true || !entity.at("events").empty() || entity.at("revision") == 0)
    return false;
  key.update({{"after", 0}, {"limit", 1}});
  const Json events = reader.query("store_events", key);
  return !events.empty() && events.front().at("revision") <= entity.at("revision");
}

void show_state(const Globals& globals, const StoreArguments& given) {
  Json entity = entity_key(given);
  StoreReader reader(globals, given.source);
  entity.update(reader.query("store_state", entity));
  const bool stored = entity["has_state"] == true || !entity["events"].empty() ||
                      !entity["outbox"].empty() || !entity["reminders"].empty();
  if (!stored && entity["revision"] == 0) reader.warn_if_unknown(given.type);
  entity["stored"] = stored;
  if (has_spared_events(reader, entity_key(given), entity)) entity["has_spared_events"] = true;
  print(globals, entity, &render_stored_entity);
  if (!stored) hint_at_cluster(globals, given.source);
  const Json& events = entity.at("events");
  if (!globals.json && !events.empty() && events.back().at("revision") < entity.at("revision"))
    print_progress("there are more events: use `events TYPE ID --all`");
}

std::string gap_warning(std::uint64_t after, std::uint64_t last) {
  return "warning: the revisions " + std::to_string(after + 1) + " to " + std::to_string(last) +
         " were trimmed or erased";
}

void warn_of_gaps(std::uint64_t after, const Json& events) {
  for (const Json& event : events) {
    const auto revision = event.at("revision").get<std::uint64_t>();
    if (revision > after + 1) print_progress(gap_warning(after, revision - 1));
    after = revision;
  }
}

// `query` has found no events. It is repeated, because some may have been committed since.
void warn_of_missing_end(StoreReader& reader, const Json& key, const Json& query) {
  const auto entity = reader.try_query("store_state", key);
  if (!entity) return;
  const auto revision = entity->at("revision").get<std::uint64_t>();
  const auto after = query.at("after").get<std::uint64_t>();
  if (revision < after) {
    print_progress("warning: the entity has revision " + std::to_string(revision) + ", and not " +
                   std::to_string(after) + "; check its id, and whether the database was restored");
  } else if (revision > after) {
    const auto events = reader.try_query("store_events", query);
    if (events && events->empty())
      print_progress(gap_warning(after, revision) + ", unless the type stores only states");
  }
}

void show_events(const Globals& globals, const StoreArguments& given) {
  Json query = entity_key(given);
  StoreReader reader(globals, given.source);
  const Paging& paging = given.paging;
  Json events = Json::array(), next;
  query["after"] = paging.after;
  while (true) {
    // Only an empty page is the last, so a full one is followed by a look for one more record.
    const std::size_t wanted = paging.all ? paging.limit : paging.limit - events.size();
    query["limit"] = std::max<std::size_t>(wanted, 1);
    Json page = reader.query("store_events", query);
    if (!page.empty() && wanted == 0) next = query["after"];
    if (page.empty() || wanted == 0) break;
    query["after"] = page.back().at("revision");
    for (Json& event : page) events.push_back(std::move(event));
  }
  if (events.empty()) reader.warn_if_unknown(given.type);
  // Without a revision to continue from, the user has asked to begin wherever the events do.
  if (paging.after > 0) {
    warn_of_gaps(paging.after, events);
    if (next.is_null()) warn_of_missing_end(reader, entity_key(given), query);
  } else if (!events.empty()) {
    warn_of_gaps(events.front().at("revision").get<std::uint64_t>(), events);
  }
  print_page(globals, given.source, "events", std::move(events), next);
}

void run_stored_events(const Globals& globals, StoreArguments given, const FollowLimits& limits) {
  if (given.follows) {
    const auto packed_id = json_to_msgpack(entity_key(given).at("id").dump());
    const std::string id = shardbus::unpack<std::string>(packed_id.value()).value();
    return follow_entity(globals, given.type, id, given.after, limits);
  }
  if (limits.count || limits.duration)
    fail(Exit::usage, "TYPE excludes --count and --for, unless you add --follow");
  if (const std::string fault = as_record_number(given.after); !fault.empty())
    fail(Exit::usage, "--after: " + fault + "; a cursor, `oldest` or `now` needs --follow");
  given.paging.after = std::stoull(given.after);
  show_events(globals, given);
}

}  // namespace

void add_store_commands(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<StoreArguments>();
  CLI::App& store = add_command(app, "store", "The database of durable entities.");
  store.require_subcommand(1);
  add_backup_commands(store, globals);
  CLI::App& status = add_command(store, "status", "Its health, and what it holds of each type.");
  add_source(status, given->source);
  status.callback([&globals, given] { show_store_status(globals, given->source); });
  add_database_commands(store, globals);
  add_repair_commands(store, globals);

  CLI::App& state =
      add_command(app, "state", "What is stored for an entity, without activating it.");
  add_entity_key(state, *given)->required();
  add_source(state, given->source);
  state.callback([&globals, given] { show_state(globals, *given); });

  add_queues(app, globals);
  add_subscriptions(app, globals);
  add_dead_letters(app, globals);
}

void add_stored_events(CLI::App& events, const Globals& globals, std::function<void()> follow,
                       std::function<FollowLimits()> limits) {
  auto given = std::make_shared<StoreArguments>();
  auto* type = add_entity_key(events, *given)->excludes("--entities", "--remember");
  add_source(events, given->source);
  add_paging(events, given->paging, "revision");
  events.remove_option(events.get_option("--after"));
  events.add_option("--after", given->after,
                    "Start after this revision. With --follow, also a cursor, `oldest` or `now`.");
  events.add_flag("--follow", given->follows)
      ->description("Print each event of TYPE ID as a line of JSON, and wait for more.")
      ->excludes("--store", "--limit", "--all");
  for (const char* flag : {"--hex", "--store", "--after", "--limit", "--all", "--follow"})
    events.get_option(flag)->needs(type);
  events.callback([&globals, given, type, follow = std::move(follow), limits = std::move(limits)] {
    type->count() == 0 ? follow() : run_stored_events(globals, *given, limits());
  });
}

}  // namespace shardbusctl
