#include "ctl/databases/commands.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "ctl/commands.hpp"
#include "ctl/databases/report.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

struct DatabaseArguments {
  std::string store;
  std::string cluster = shardbus::NodeOptions().cluster;
  std::string name, url;
  std::string type, to;
  std::optional<std::string> shards;
  bool resume = false, rollback = false, drop = false, lost = false;
  shardbus::store::MoveOptions options;
  std::vector<std::string> tags;
  shardbus::store::DatabaseChange change;
};

void add_first_database(CLI::App& command, DatabaseArguments& given) {
  command.add_option("--store", given.store, "The cluster's first database, as the nodes have it.")
      ->type_name("URL")
      ->required();
  command.add_option("--cluster", given.cluster, "Whose data it is.")->capture_default_str();
}

// `started`: the command may have changed something by now.
template <class Work>
void with_admin(const Globals& globals, const DatabaseArguments& given, Work work,
                const std::function<bool()>& started = {}) {
  try {
    const milliseconds timeout =
        std::clamp(globals.timeout, milliseconds(100), milliseconds(600'000));
    work(*shardbus::open_database_admin({.url = given.store, .timeout = timeout}, given.cluster)
              .value());
  } catch (const shardbus::ResultError& error) {
    const shardbus::Status& status = error.status();
    if (started && started()) {
      throw Failure{Exit::unknown_outcome, status.message(), status,
                    std::string("nothing is lost; once all databases answer, ") +
                        (given.drop ? "repeat --drop-source" : "use --resume or --rollback")};
    }
    const bool usage = status.code() == shardbus::Errc::invalid_argument;
    throw Failure{usage ? Exit::usage : Exit::failed, status.message(), status};
  }
}

std::string render_move(const DatabaseArguments& given, const Json& transfers) {
  Json shown = transfers;
  for (Json& row : shown) {
    if (!given.drop) continue;
    row["removed"] = row.at("written");
    for (const char* field : {"to", "written", "pause_ms"}) row.erase(field);
  }
  const std::string rows = shown.empty() ? "" : render_records(shown);
  if (given.options.dry_run) return rows + "dry run: nothing was changed\n";
  if (given.drop) return rows + "dropped\n";
  if (given.resume && transfers.empty())
    return "nothing was left to copy; `store databases` shows where the shards are\n";
  return rows + (given.rollback ? "rolled back" : "done") +
         "; the old copy is kept until --drop-source\n";
}

void run_database_move(const Globals& globals, const DatabaseArguments& given) {
  if (given.to.empty() && !given.resume && !given.rollback && !given.drop)
    fail(Exit::usage, "give one of --to, --resume, --rollback and --drop-source");
  const auto shards = given.shards ? parse_shard_list(*given.shards) : std::vector<std::uint32_t>();
  MoveReport report(globals);
  const auto note = [&](const shardbus::store::MoveProgress& progress) { report.note(progress); };
  const auto work = [&](shardbus::DatabaseAdmin& admin) {
    if (given.resume) return admin.resume(given.type, given.options, note);
    if (given.rollback) return admin.roll_back(given.type, given.options, note);
    if (given.drop) return admin.drop(given.type, given.options, note);
    admin.move(given.type, shards, given.to, given.options, note);
  };
  with_admin(globals, given, work, [&] { return report.started() && !given.options.dry_run; });
  print(
      globals,
      {{"type", given.type}, {"dry_run", given.options.dry_run}, {"transfers", report.transfers()}},
      [&](const Json& result) { return render_move(given, result.at("transfers")); });
}

void add_database_move(CLI::App& store, const Globals& globals,
                       const std::shared_ptr<DatabaseArguments>& given) {
  CLI::App& move = add_command(store, "move", "Move shards to another database, while in use.");
  add_first_database(move, *given);
  move.add_option("TYPE", given->type, "Entity type.")->required();
  auto* to = move.add_option("--to", given->to, "The target database.")->type_name("NAME");
  move.add_option_function<std::string>(
          "--shards", [given](const std::string& list) { given->shards = list; },
          "Such as 0-15,32 (default: all).")
      ->type_name("LIST")
      ->needs(to);
  auto* resume = move.add_flag("--resume", given->resume)
                     ->description("Finish an interrupted move or rollback.")
                     ->excludes(to);
  auto* rollback = move.add_flag("--rollback", given->rollback)
                       ->description("Undo the last move, and keep what was written since.")
                       ->excludes(to, resume);
  move.add_flag("--drop-source", given->drop)
      ->description("Remove the copy that the last move or rollback left behind.")
      ->excludes(to, resume, rollback);
  move.add_flag("--dry-run", given->options.dry_run)->description("Count, and change nothing.");
  move.add_option("--batch", given->options.batch, "Rows to read at once.")
      ->check(CLI::Range(2U, 50'000U))
      ->capture_default_str();
  add_duration(move, "--rest", given->options.rest, "Pause after each batch");
  move.callback([&globals, given] { run_database_move(globals, *given); });
}

void add_database_removal(CLI::App& store, const Globals& globals,
                          const std::shared_ptr<DatabaseArguments>& given) {
  CLI::App& remove = add_command(store, "remove", "Stop using a database that has no shards.");
  add_first_database(remove, *given);
  remove.add_option("NAME", given->name, "Its name in the directory.")->required();
  remove.add_flag("--lost", given->lost)
      ->description("It is gone for good: give up its dead letters and old copies.");
  remove.callback([&globals, given] {
    with_admin(globals, *given,
               [&](shardbus::DatabaseAdmin& admin) { admin.remove(given->name, given->lost); });
    print(globals, {{"removed", given->name}}, [&](const Json&) {
      return given->name + " is no longer a database of cluster '" + printable(given->cluster) +
             (given->lost ? "'; any dead letters and old copies in it were given up\n"
                          : "'; nothing in it was deleted\n");
    });
  });
}

shardbus::store::Tags parse_tags(const std::vector<std::string>& words) {
  shardbus::store::Tags tags;
  for (const std::string& word : words) {
    const std::size_t equals = word.find('=');
    if (equals == std::string::npos)
      fail(Exit::usage, "--tag: '" + word + "' has no value; write it like region=eu");
    if (!tags.emplace(word.substr(0, equals), word.substr(equals + 1)).second)
      fail(Exit::usage, "--tag: '" + word + "' repeats a key; give each key one value");
  }
  return tags;
}

CLI::Option* add_tag_option(CLI::App& command, DatabaseArguments& given) {
  return command.add_option("--tag", given.tags, "Such as region=eu. Repeatable.")
      ->type_name("TAG")
      ->delimiter(',')
      ->allow_extra_args(false);
}

void add_database_settings(CLI::App& store, const Globals& globals,
                           const std::shared_ptr<DatabaseArguments>& given) {
  CLI::App& set = add_command(store, "set", "Change the tags or the pool size of a database.");
  add_first_database(set, *given);
  set.add_option("NAME", given->name, "Its name in the directory.")->required();
  add_tag_option(set, *given);
  set.add_option("--untag", given->change.untag, "Remove the tag with this key. Repeatable.")
      ->type_name("KEY")
      ->allow_extra_args(false);
  set.add_option_function<std::uint32_t>(
      "--connections", [given](std::uint32_t size) { given->change.connections = size; },
      "Of each node, 3 to 64; 0: the node's own setting.");
  set.callback([&globals, given] {
    given->change.tag = parse_tags(given->tags);
    if (given->tags.empty() && given->change.untag.empty() && !given->change.connections)
      fail(Exit::usage, "give --tag, --untag or --connections");
    with_admin(globals, *given, [&](shardbus::DatabaseAdmin& admin) {
      admin.configure(given->name, given->change);
    });
    print(globals, {{"set", given->name}},
          [&](const Json&) { return given->name + " has these settings\n"; });
  });

  CLI::App& confine = add_command(store, "confine", "Keep a type in databases with given tags.");
  add_first_database(confine, *given);
  confine.add_option("TYPE", given->type, "Entity type.")->required();
  CLI::Option* tag = add_tag_option(confine, *given);
  const CLI::Option* anywhere =
      confine.add_flag("--anywhere")->description("Lift the confinement.")->excludes(tag);
  confine.callback([&globals, given, anywhere] {
    const auto tags = parse_tags(given->tags);
    if (tags.empty() && anywhere->count() == 0) fail(Exit::usage, "give --tag or --anywhere");
    with_admin(globals, *given,
               [&](shardbus::DatabaseAdmin& admin) { admin.confine(given->type, tags); });
    print(globals, {{"type", given->type}, {"tags", tags}}, [&](const Json&) {
      return printable(given->type) + (tags.empty() ? " may use any database\n" : " is confined\n");
    });
  });
}

}  // namespace

void add_database_commands(CLI::App& store, const Globals& globals) {
  const auto given = std::make_shared<DatabaseArguments>();
  CLI::App& list = add_command(store, "databases", "The databases, and which shards each has.");
  add_first_database(list, *given);
  list.callback([&globals, given] {
    with_admin(globals, *given, [&](shardbus::DatabaseAdmin& admin) {
      print(globals, directory_json(admin.directory()), &render_directory);
    });
  });

  CLI::App& add = add_command(store, "add", "Add an empty database, or change the URL of one.");
  add_first_database(add, *given);
  add.add_option("NAME", given->name, "Its name in the directory.")->required();
  add.add_option("URL", given->url, "postgresql://..., without a password.")->required();
  add.callback([&globals, given] {
    with_admin(globals, *given,
               [&](shardbus::DatabaseAdmin& admin) { admin.add(given->name, given->url); });
    print(globals, {{"added", given->name}}, [&](const Json&) {
      return given->name + " is a database of cluster '" + printable(given->cluster) + "'\n";
    });
  });

  add_database_settings(store, globals, given);
  add_database_removal(store, globals, given);
  add_database_move(store, globals, given);
}

}  // namespace shardbusctl
