#include "ctl/store/backup.hpp"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <csignal>
#include <nlohmann/json.hpp>
#include <shardbus/databases.hpp>
#include <shardbus/store_backup.hpp>
#include <shardbus/store_rows.hpp>

#include "ctl/commands.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/archive_input.hpp"
#include "ctl/store/backup_folder.hpp"
#include "ctl/store/render.hpp"

namespace shardbusctl {
namespace {

using shardbus::BackupInfo;
using shardbus::ShardInventory;

struct BackupArguments {
  std::string file, url, cluster;
  bool shards = false;
  shardbus::LostDatabase lost;
  Retention retention;
};

constexpr std::array<std::pair<const char*, std::uint64_t ShardInventory::*>, 8> kInventoryFields{{
    {"entities", &ShardInventory::entities},
    {"events", &ShardInventory::events},
    {"operations", &ShardInventory::operations},
    {"outbox", &ShardInventory::outbox},
    {"reminders", &ShardInventory::reminders},
    {"remembered", &ShardInventory::remembered},
    {"dead_letters", &ShardInventory::dead_letters},
    {"bytes", &ShardInventory::bytes},
}};

std::atomic<bool> backup_interrupted = false;

// The first signal lets the work clean up; a second ends the process.
shardbus::BackupProgress watch_backup(const Globals& globals) {
  using std::chrono::steady_clock;
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction action {};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler == SIG_IGN) continue;  // as under nohup
    action.sa_handler = [](int) { backup_interrupted = true; };
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    ::sigaction(number, &action, nullptr);
  }
  (void)std::signal(SIGXFSZ, SIG_IGN);  // A file size limit then gives an error.
  return
      [shown = shows_progress(globals), last = steady_clock::now()](std::uint64_t bytes) mutable {
        if (shown && steady_clock::now() - last > std::chrono::seconds(2)) {
          last = steady_clock::now();
          print_progress("at " + std::to_string(bytes >> 20U) + " MiB of the archive");
        }
        return !backup_interrupted;
      };
}

Json inventory_json(const BackupInfo& info, bool each_shard) {
  Json rows = Json::array();
  for (const ShardInventory& shard : info.shards) {
    if (is_cluster_record(shard.type)) continue;
    const Json type = id_json(shard.type);
    if (each_shard || rows.empty() || rows.back()["type"] != type) rows.push_back({{"type", type}});
    Json& row = rows.back();
    if (each_shard) row["shard"] = shard.shard ? Json(*shard.shard) : Json();
    for (const auto& [name, member] : kInventoryFields) {
      row[name] = row.value(name, std::uint64_t{0}) + shard.*member;
    }
    if (!each_shard) continue;
    std::array<char, 17> hex{};
    (void)std::snprintf(hex.data(), hex.size(), "%016jx", std::uintmax_t{shard.checksum});
    row["checksum"] = hex.data();
  }
  return rows;
}

std::uint64_t release_histories(const BackupInfo& info) {
  std::uint64_t count = 0;
  for (const ShardInventory& shard : info.shards) {
    if (shard.type == kReleasesType) count += shard.entities;
  }
  return count;
}

std::string lost_messages_warning(const std::string& name) {
  return "only database '" + name +
         "' went back to the time of the backup. Messages that it received from the others since "
         "then are lost. Those that it sent them since then keep their effect, and take effect "
         "again if their cause is repeated. Reconcile whatever spans databases";
}

void show_backup(const Globals& globals, const BackupArguments& given,
                 const shardbus::Result<BackupInfo>& info, const Json& more = Json::object()) {
  if (!info) fail_on_store(info.error());
  Json result = {{"file", id_json(given.file)},       {"format", info->format},
                 {"cluster", id_json(info->cluster)}, {"time_ms", info->time_ms},
                 {"databases", Json::array()},        {"bytes", info->bytes},
                 {"damaged", info->damaged},          {"types", inventory_json(*info, false)}};
  for (const std::string& location : info->databases)
    result["databases"].push_back(id_json(location));
  result["release_histories"] = release_histories(*info);
  if (given.shards) result["shards"] = inventory_json(*info, true);
  if (!given.lost.name.empty()) {
    result["restored_database"] = given.lost.name;
    result["warning"] = lost_messages_warning(given.lost.name);
  }
  result.update(more);
  print(globals, result, &render_backup);
  if (info->damaged > 0 && !globals.json) {
    print_progress("warning: " + std::to_string(info->damaged) +
                   " states or events failed their checksum in the store, and were kept as they "
                   "were; keep your older backups");
  }
}

shardbus::StoreOptions backup_options(const Globals& globals, const BackupArguments& given) {
  return {.url = given.url,
          .timeout = std::clamp(globals.timeout, milliseconds(100), milliseconds(600'000))};
}

// Gives what the result of a backup has to say about standbys among its databases.
Json check_for_standbys(const Globals& globals, const BackupArguments& given) {
  Json found = Json::object();
  if (!given.url.starts_with("postgres")) return found;
  const auto directory = shardbus::read_directory(given.url, given.cluster);
  if (!directory) fail_on_store(directory.error());
  shardbus::StoreOptions options = backup_options(globals, given);
  for (const shardbus::store::Database& database : directory->databases) {
    if (database.removed()) continue;
    options.url = database.url;
    const auto rows =
        shardbus::store::open_rows(options, given.cluster, shardbus::StoreAccess::read_only);
    if (!rows) fail_on_store(rows.error());
    const shardbus::store::Description about = (*rows)->describe();
    if (!about.standby) continue;
    found["standbys"].push_back(id_json(about.location));
    if (!globals.json)
      print_progress("warning: " + printable(about.location) +
                     " is a standby, so the archive may lack the latest writes");
  }
  return found;
}

std::string check_archive_name(const std::string& name) {
  if (name.empty()) return "name a file, or - for a pipe";
  // Without this, a password could become the name of a file.
  const bool url = name.starts_with("sqlite:") || name.find("://") != std::string::npos;
  return url ? "this is a URL; name the archive here, and the database with --store" : "";
}

CLI::App& add_archive_command(CLI::App& store, const std::string& name, const std::string& help,
                              BackupArguments& given) {
  CLI::App& command = add_command(store, name, help);
  command.add_option("FILE", given.file, "The archive; -: a pipe.")
      ->required()
      ->check(CLI::Validator(&check_archive_name, ""));
  command.add_flag("--shards", given.shards)->description("List each shard, with its checksum.");
  return command;
}

const CLI::Option* add_lost_options(CLI::App& restore, shardbus::LostDatabase& lost) {
  CLI::Option* database =
      restore.add_option("--database", lost.name)
          ->description(
              "Restore only this lost database of several; --store names the first. "
              "Messages between it and the others may be lost or repeated.")
          ->type_name("NAME");
  restore.add_option("--into", lost.url, "Its empty replacement, if that has another URL.")
      ->type_name("URL")
      ->needs(database);
  restore.add_option("--survivor", lost.survivors)
      ->description("For `first`: another database, if the backup lacks its URL. Repeatable.")
      ->type_name("URL")
      ->allow_extra_args(false)
      ->needs(database);
  return database;
}

void restore_lost(const Globals& globals, const BackupArguments& given) {
  show_backup(globals, given, with_archive(given.file, [&](const std::string& path) {
                return shardbus::restore_database(path, backup_options(globals, given), given.lost,
                                                  given.cluster, watch_backup(globals));
              }));
  if (globals.json) return;
  print_progress("restored; `store databases` shows its shards");
  print_progress("warning: " + lost_messages_warning(given.lost.name));
}

std::string tag_options(const shardbus::store::Tags& tags) {
  std::string text;
  for (const auto& [key, value] : tags)
    text.append(" --tag ").append(key).append("=").append(value);
  return text;
}

// What a restore into one database leaves for the operator; empty if there is nothing.
std::string settings_warning(const BackupArguments& given, const BackupInfo& info,
                             const shardbus::store::Directory& saved) {
  if (saved.databases.empty()) {
    if (info.databases.size() == 1) return {};
    return "the archive has no database tags, pool sizes or confinements; if you had any, repeat "
           "`store set` and `store confine`";
  }
  if (!given.url.starts_with("postgres"))
    return "the settings of `store set` and `store confine` need PostgreSQL, and were left out";
  const auto now = shardbus::read_directory(given.url, info.cluster);
  std::string text;
  const auto add = [&text](const std::string& one) { text += (text.empty() ? "" : ". ") + one; };
  for (const auto& [type, tags] : saved.confined) {
    if ((now ? *now : saved).allows(type, 0)) continue;
    add("type " + type + " is confined, and this database lacks its tags: move it to one that " +
        "has them, or if they apply here, run `store set first" + tag_options(tags) + "`");
  }
  for (const shardbus::store::Database& one : std::span(saved.databases).subspan(1)) {
    if (one.tags.empty() && one.connections == 0) continue;
    add("When you add '" + one.name + "' again, run `store set " + one.name +
        tag_options(one.tags) + " --connections " + std::to_string(one.connections) + "`");
  }
  return printable(text);
}

void restore_whole(const Globals& globals, const BackupArguments& given) {
  std::string warning;
  const auto info = with_archive(given.file, [&](const std::string& path) {
    auto restored = shardbus::restore_store(path, backup_options(globals, given), given.cluster,
                                            watch_backup(globals));
    if (!restored) return restored;
    if (const auto saved = shardbus::read_backup_settings(path))
      warning = settings_warning(given, *restored, *saved);
    return restored;
  });
  show_backup(globals, given, info, warning.empty() ? Json::object() : Json{{"warning", warning}});
  if (globals.json) return;
  print_progress("restored; start the nodes with this --store");
  if (!warning.empty()) print_progress("warning: " + warning);
}

// CLI11 would read 010 as 8, which must not decide what is removed.
std::string as_archive_count(std::string& text) {
  const bool digits = !text.empty() && text.size() <= 6 &&
                      text.find_first_not_of("0123456789") == std::string::npos;
  if (!digits || std::stoul(text) == 0) return "'" + text + "' is not a number from 1 to 999999";
  text = std::to_string(std::stoul(text));
  return "";
}

std::string check_not_months(const std::string& text) {
  const std::size_t unit = text.find_first_not_of("0123456789. ");
  if (unit == std::string::npos || unit != text.find_last_not_of(' ') ||
      (text[unit] != 'm' && text[unit] != 'M'))
    return "";
  return "'" + text + "' could mean minutes or months; write it in s, h or d, such as 180d";
}

void run_folder_backup(const Globals& globals, const BackupArguments& given) {
  Json more = check_for_standbys(globals, given);
  const FolderBackup done = back_up_into(given.file, backup_options(globals, given), given.cluster,
                                         given.retention, watch_backup(globals));
  more.update({{"file", id_json(done.path)}, {"pruned", done.pruned}, {"warnings", done.warnings}});
  show_backup(globals, given, done.info, more);
  if (globals.json) return;
  print_progress("wrote and verified " + printable(done.path));
  for (const std::string& file : done.pruned) print_progress("pruned " + file);
  for (const std::string& warning : done.warnings) print_progress("warning: " + warning);
}

void run_piped_backup(const Globals& globals, const BackupArguments& given) {
  if (::isatty(STDOUT_FILENO) != 0)
    fail(Exit::usage, "stdout is a terminal; pipe the archive on, or name a file");
  (void)std::signal(SIGPIPE, SIG_IGN);
  const Json more = check_for_standbys(globals, given);
  const auto info = shardbus::stream_backup(backup_options(globals, given), given.cluster,
                                            STDOUT_FILENO, watch_backup(globals));
  // The inventory must not follow the archive into the pipe.
  if (::dup2(STDERR_FILENO, STDOUT_FILENO) < 0) fail_on_file("write", "stderr");
  show_backup(globals, given, info, more);
}

void run_backup(const Globals& globals, const BackupArguments& given) {
  std::error_code absent;
  const bool piped = given.file == "-";
  if (!piped && (given.file.ends_with('/') || std::filesystem::is_directory(given.file, absent)))
    return run_folder_backup(globals, given);
  if (given.retention.prunes())
    fail(Exit::usage, "--keep and --keep-for need a folder; end its name with / to create it");
  if (piped) return run_piped_backup(globals, given);
  const Json more = check_for_standbys(globals, given);
  show_backup(globals, given,
              shardbus::backup_store(backup_options(globals, given), given.cluster, given.file,
                                     watch_backup(globals)),
              more);
}

}  // namespace

void fail_on_store(const shardbus::Status& error) {
  Exit exit = error.code() == shardbus::Errc::invalid_argument ? Exit::usage : Exit::failed;
  if (error.code() == shardbus::Errc::unknown_outcome) exit = Exit::unknown_outcome;
  throw Failure{exit, error.message(), error};
}

void add_backup_commands(CLI::App& store, const Globals& globals) {
  auto out = std::make_shared<BackupArguments>();
  out->cluster = shardbus::NodeOptions().cluster;
  CLI::App& backup = add_archive_command(
      store, "backup", "Write all stored data to a new file; nodes may keep running.", *out);
  backup.add_option("--store", out->url, "The database, as the nodes name it.")
      ->required()
      ->type_name("URL");
  backup.add_option("--cluster", out->cluster, "Whose data to write.")->capture_default_str();
  backup.get_option("FILE")->description(
      "The archive, a folder with a catalogue, or - for a pipe.");
  backup.add_option("--keep", out->retention.count, "In a folder, keep this many of the newest.")
      ->transform(CLI::Validator(&as_archive_count, ""));
  add_duration(backup, "--keep-for", out->retention.age, "")
      ->description("In a folder, keep those that are younger than this.")
      ->check(CLI::Validator(&check_not_months, ""));
  backup.callback([&globals, out] { run_backup(globals, *out); });

  CLI::App& list = add_command(store, "backups", "List the catalogue of a folder of backups.");
  list.add_option("FOLDER", out->file, "As given to `store backup`.")->required();
  list.callback([&globals, out] {
    print(globals, list_backups(out->file),
          [](const Json& all) { return render_stored_records(all.at("archives")); });
  });

  auto in = std::make_shared<BackupArguments>();
  add_archive_command(store, "verify", "Check a backup and list it, without a database.", *in)
      .callback([&globals, in] {
        show_backup(globals, *in, with_archive(in->file, [&](const std::string& path) {
                      return shardbus::verify_backup(path, watch_backup(globals));
                    }));
      });

  CLI::App& restore =
      add_archive_command(store, "restore", "Load a backup into an empty database.", *in);
  restore.add_option("--store", in->url, "The database, SQLite or PostgreSQL.")
      ->required()
      ->type_name("URL");
  restore.add_option("--cluster", in->cluster, "The cluster's name, if not that in the backup.");
  const CLI::Option* database = add_lost_options(restore, in->lost);
  restore.callback([&globals, in, database] {
    if (database->count() > 0) return restore_lost(globals, *in);
    restore_whole(globals, *in);
  });
}

}  // namespace shardbusctl
