// detach_store. The first database changes last, so that the command can be repeated.
#include <thread>

#include "base/model/subscription.hpp"
#include "store/custody.hpp"
#include "store/databases/direct_link.hpp"
#include "store/databases/pairing.hpp"
#include "store/databases/pools.hpp"
#include "store/databases/routed.hpp"
#include "store/postgresql/schema.hpp"
#include "store/postgresql/server_facts.hpp"

namespace shardbus::store::databases {
namespace {

// A fresh copy has recent writes too, but no further ones.
void require_no_nodes(DirectLink& link, milliseconds lease_time) {
  const auto until = std::chrono::steady_clock::now() + lease_time;
  for (std::optional<std::int64_t> seen; std::chrono::steady_clock::now() < until;) {
    Rows last = link.db().query("SELECT max(time_ms), shardbus.now_ms() FROM shardbus.writers");
    last.next();
    if (last.i64(1) - last.i64(0) > lease_time.count()) return;
    if (std::exchange(seen, last.i64(0)).value_or(last.i64(0)) != last.i64(0)) {
      fail(Errc::config_mismatch, "nodes or replication are writing to " + link.options().location +
                                      "; check that it is the clone, and stop them");
    }
    std::this_thread::sleep_for(milliseconds(100));
  }
}

// The same for each attempt and for each cluster of a clone, and different for another clone.
std::string identity_for_clone(DirectLink& first, const std::string& original) {
  Rows row = first.db().query(
      "SELECT left(encode(sha256($1::bytea || $2::bytea || int8send($3)), 'hex'), 32)",
      {original, first.options().location, postgresql::read_system(first.db())});
  row.next();
  return row.bytes(0);
}

// Gives the directory's entry for the copy.
Database entry_for_copy(DirectLink& first, DirectLink& copy, Database original) {
  const std::string own = identity_for_clone(first, original.identity);
  if (copy.identity() != original.identity && copy.identity() != own) {
    fail(Errc::config_mismatch, copy.options().location + " is no copy of database '" +
                                    original.name + "'; check the URLs and their names");
  }
  original.identity = own;
  original.url = copy.options().location;
  return original;
}

void require_copies(DirectLink& first, DirectLink& copy, const Database& original) {
  const auto refuse = [](const DirectLink& link) {
    fail(Errc::config_mismatch,
         link.options().location + " is an original, or is detached already; name only copies");
  };
  if (leads_to(original.url, copy.db(), copy.options())) refuse(copy);
  if (copy.identity() != original.identity) return;  // An earlier attempt has checked the rest.
  const Pairing known = read_pairing(copy.db(), original.identity, first.options());
  if (known.system != 0 && known.system != postgresql::read_system(first.db())) return;
  const bool same_run =
      known.run != 0 && known.run == postgresql::identify(first.db(), first.options()).run;
  if (same_run || leads_to(known.url, first.db(), first.options())) refuse(first);
}

// All clusters of a database share its identity, and their directories name it.
void require_no_other_directory(DirectLink& first) {
  if (postgresql::schema_version(first.db()) == 1) return;
  Rows other = first.db().query("SELECT cluster FROM shardbus.directory");
  if (!other.next()) return;
  fail(Errc::config_mismatch, "cluster '" + other.bytes(0) + "' has a directory in " +
                                  first.options().location + "; name that one with --cluster");
}

// The floor of epochs stays in force under the new identity, for each cluster with subscriptions.
void keep_custody(DirectLink& link, const std::string& identity) {
  Connection& db = link.db();
  Rows clusters =
      db.query("SELECT cluster FROM shardbus.types WHERE name = $1", {std::string(kRegistryType)});
  while (clusters.next()) {
    const std::string cluster = clusters.bytes(0);
    const std::uint64_t older = load_directory(db, cluster).older_tool_version;
    db.query(
        "INSERT INTO shardbus.types (cluster, name, layout) VALUES ($1, $2, $3) "
        "ON CONFLICT (cluster, name) DO UPDATE SET layout = $3",
        {cluster, std::string(kReceiptType),
         hand_over(load_receipt(db, cluster), {link.identity(), cluster, older},
                   {identity, cluster, older})});
  }
}

void adopt_copy(DirectLink& link, const std::string& identity, const DirectoryRecord& directory) {
  Connection& db = link.db();
  const std::string& cluster = link.options().cluster;
  postgresql::upgrade_schema(db);
  db.script("BEGIN");
  keep_custody(link, identity);
  db.query("UPDATE shardbus.meta SET identity = $1::text", {identity});
  db.query("UPDATE shardbus.leases SET owner = 0, expires_ms = 0");
  if (directory.version != 0) mark_as_added(db, cluster, directory);
  db.script("COMMIT");
}

}  // namespace

std::string detach(const DriverOptions& options, const std::map<std::string, std::string>& urls,
                   milliseconds lease_time) {
  DirectLink first(options);
  if (first.identity().empty())
    fail(Errc::config_mismatch, options.location + " has no shardbus schema; check the URL");
  first.lock_out_others();
  DirectoryRecord directory = first.directory();
  if (directory.version == 0) {
    require_no_other_directory(first);
    directory.databases.push_back({"first", options.location, first.identity()});
  } else {
    ++directory.version;
  }
  for (const auto& [name, url] : urls) {
    require_no_password(url);
    if (database_named(directory, name) == 0)
      fail(Errc::invalid_argument, "the copy of 'first' is --store; leave out that --database");
  }
  directory.databases.front() = entry_for_copy(first, first, directory.databases.front());
  std::map<std::string, DirectLink> copies;  // by their new identities
  for (Database& database : std::span(directory.databases).subspan(1)) {
    if (database.removed()) continue;
    if (!urls.contains(database.name)) {
      fail(Errc::invalid_argument, "the clone still refers to " + database.url +
                                       "; name its copy with --database " + database.name + "=URL");
    }
    DirectLink& copy = copies
                           .try_emplace(identity_for_clone(first, database.identity),
                                        options_for({"", urls.at(database.name)}, options))
                           .first->second;
    require_copies(first, copy, std::exchange(database, entry_for_copy(first, copy, database)));
    require_no_nodes(copy, lease_time);
  }
  require_no_nodes(first, lease_time);
  for (auto& [identity, copy] : copies) adopt_copy(copy, identity, directory);
  adopt_copy(first, directory.databases.front().identity, directory);
  return directory.databases.front().identity;
}

}  // namespace shardbus::store::databases
