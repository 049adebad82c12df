#include "ctl/store/commands.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "ctl/databases/commands.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/backup.hpp"
#include "ctl/store/reader.hpp"
#include "ctl/store/redeliver.hpp"
#include "ctl/store/render.hpp"
#include "ctl/store/repair.hpp"

namespace shardbusctl {
namespace {

struct StoreArguments {
  StoreSource source;
  std::string type, id;
  bool hex = false;
  std::uint64_t after = 0;
  std::uint32_t limit = 1000;
  bool all = false;
  std::uint64_t remove_through = 0;
  std::uint64_t redeliver = 0;
  std::string operation;
};

// CLI11 would read -1 as the largest number and 010 as 8, which must not decide what is removed.
std::string as_record_number(std::string& text) {
  if (text.empty() || text.size() > 18 || text.find_first_not_of("0123456789") != std::string::npos)
    return "'" + text + "' is not a number of up to 18 digits";
  text = std::to_string(std::stoull(text));
  return "";
}

void add_source(CLI::App& command, StoreSource& source) {
  auto* url = command
                  .add_option_function<std::string>(
                      "--store", [&source](const std::string& text) { source.url = text; },
                      "Read this database directly instead of asking a node.")
                  ->type_name("URL");
  command.add_option("--cluster", source.cluster, "Whose data to read.")
      ->needs(url)
      ->capture_default_str();
}

CLI::Option* add_entity_key(CLI::App& command, StoreArguments& given) {
  auto* type = command.add_option("TYPE", given.type, "Entity type.");
  type->needs(command.add_option("ID", given.id, "Entity id."));
  command.add_flag("--hex", given.hex)->description("ID is hexadecimal, as in {\"$bin\": ...}.");
  return type;
}

void add_paging(CLI::App& command, StoreArguments& given, const std::string& cursor) {
  command.add_option("--after", given.after, "Start after this " + cursor + ".")
      ->transform(CLI::Validator(&as_record_number, ""));
  command.add_option("--limit", given.limit, "Most records per page.")
      ->check(CLI::Range(1U, 1000U))
      ->capture_default_str();
  command.add_flag("--all", given.all)->description("Read all pages.");
}

Json entity_key(const StoreArguments& given) {
  const bool digits = given.id.find_first_not_of("0123456789abcdefABCDEF") == std::string::npos;
  if (given.hex && (!digits || given.id.size() % 2 != 0))
    fail(Exit::usage, "--hex: '" + given.id + "' is not two hexadecimal digits per byte");
  return {{"type", id_json(given.type)},
          {"id", given.hex ? Json{{"$bin", given.id}} : id_json(given.id)}};
}

// An empty result is also what a forgotten --cluster gives.
void hint_at_cluster(const Globals& globals, const StoreSource& source) {
  if (source.url && !globals.json)
    print_progress("this is the data of cluster " + shell_word(source.cluster) +
                   "; --cluster names another");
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

void show_state(const Globals& globals, const StoreArguments& given) {
  Json entity = entity_key(given);
  StoreReader reader(globals, given.source);
  entity.update(reader.query("store_state", entity));
  const bool stored = entity["has_state"] == true || !entity["events"].empty() ||
                      !entity["outbox"].empty() || !entity["reminders"].empty();
  if (!stored && entity["revision"] == 0) reader.require_type(given.type);
  entity["stored"] = stored;
  print(globals, entity, &render_stored_entity);
  if (!stored) hint_at_cluster(globals, given.source);
  const Json& events = entity.at("events");
  if (!globals.json && !events.empty() && events.back().at("revision") < entity.at("revision"))
    print_progress("there are more events: use `events TYPE ID --all`");
}

// Prints the records of the method store_NAME, which are ordered by their field `cursor`.
void show_pages(const Globals& globals, const StoreArguments& given, const std::string& name,
                const std::string& cursor, Json query) {
  StoreReader reader(globals, given.source);
  Json result = {{name, Json::array()}, {"next", nullptr}};
  Json& records = result[name];
  query["after"] = given.after;
  while (true) {
    // Only an empty page is the last, so a full one is followed by a look for one more record.
    const std::size_t wanted = given.all ? given.limit : given.limit - records.size();
    query["limit"] = std::max<std::size_t>(wanted, 1);
    Json page = reader.query("store_" + name, query);
    if (!page.empty() && wanted == 0) result["next"] = query["after"];
    if (page.empty() || wanted == 0) break;
    query["after"] = page.back().at(cursor);
    for (Json& record : page) records.push_back(std::move(record));
  }
  if (records.empty() && query.contains("type")) reader.require_type(given.type);
  print(globals, result, [&](const Json&) { return render_stored_records(records); });
  if (records.empty()) hint_at_cluster(globals, given.source);
  if (!result["next"].is_null() && !globals.json)
    print_progress("there are more: use --all, or --after " + result["next"].dump());
}

void remove_dead_letters(const Globals& globals, const StoreArguments& given) {
  if (given.source.url) fail(Exit::usage, "--store only reads; remove dead letters through a node");
  const Json removed = StoreReader(globals, given.source)
                           .query("store_remove_dead_letters", {{"to", given.remove_through}});
  print(globals, {{"removed", removed}},
        [&](const Json&) { return "removed " + removed.dump() + "\n"; });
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

  CLI::App& letters = add_command(app, "dead-letters", "Outbox messages that were given up.");
  add_source(letters, given->source);
  add_paging(letters, *given, "number");
  const auto* remove = letters
                           .add_option("--remove-through", given->remove_through,
                                       "Remove all up to and including this number.")
                           ->transform(CLI::Validator(&as_record_number, ""))
                           ->excludes("--after", "--limit", "--all");
  auto* again =
      letters
          .add_option("--redeliver", given->redeliver, "Send the letter with this number again.")
          ->transform(CLI::Validator(&as_record_number, ""))
          ->excludes("--after", "--limit", "--all", "--store", "--remove-through");
  letters
      .add_option("--operation", given->operation, "A new operation id, after a failed redelivery.")
      ->needs(again);
  letters.callback([&globals, given, remove, again] {
    if (again->count() > 0) return redeliver(globals, given->redeliver, given->operation);
    if (remove->count() > 0) return remove_dead_letters(globals, *given);
    show_pages(globals, *given, "dead_letters", "number", Json::object());
  });
}

void add_stored_events(CLI::App& events, const Globals& globals, std::function<void()> follow) {
  auto given = std::make_shared<StoreArguments>();
  auto* type =
      add_entity_key(events, *given)->excludes("--entities", "--remember", "--count", "--for");
  add_source(events, given->source);
  add_paging(events, *given, "revision");
  for (const char* flag : {"--hex", "--store", "--after", "--limit", "--all"})
    events.get_option(flag)->needs(type);
  events.callback([&globals, given, type, follow = std::move(follow)] {
    if (type->count() == 0) return follow();
    show_pages(globals, *given, "events", "revision", entity_key(*given));
  });
}

}  // namespace shardbusctl
