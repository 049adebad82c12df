#include "store/databases/fleet.hpp"

#include "base/hash.hpp"
#include "store/databases/pairing.hpp"
#include "store/databases/pools.hpp"
#include "store/postgresql/hosts.hpp"
#include "store/postgresql/schema.hpp"

namespace shardbus::store::databases {
namespace {

// Rows travel as text, so both sides must write it alike. Every query goes by a key. The server
// must notice a tool whose machine is gone, or its lock would outlive it by hours.
constexpr const char* kToolSettings = R"(
  SET bytea_output = hex; SET default_transaction_isolation = 'read committed';
  SET row_security = off;
  SET enable_seqscan = off; SET enable_bitmapscan = off; SET jit = off; SET statement_timeout = 0;
  SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3;
  SELECT set_config('synchronous_commit', 'on', false)
  WHERE current_setting('synchronous_commit') IN ('off', 'local'))";

}  // namespace

Fleet::Fleet(const DriverOptions& first, Work work) : options_(first), work_(work) {
  Link& link = *(links_[0] = connect(first));
  if (postgresql::schema_version(*link.db) > 1) {
    lock_out_others(link);
    directory_ = load_directory(*link.db, cluster());
    loaded_version_ = directory_.version;
  } else if (!first.read_only) {
    fail(Errc::version_mismatch,
         first.location + " has schema version 1; start a node of this release on it first");
  }
  require_first(directory_, link.identity, first.location);
  if (directory_.databases.empty())
    directory_.databases.push_back({"first", first.location, link.identity});
}

std::unique_ptr<Fleet::Link> Fleet::connect(DriverOptions options) {
  auto link = std::make_unique<Link>(Link{std::move(options)});
  link->db = connect_tool(link->options, work_);
  DriverOptions check = link->options;
  check.read_only = true;
  link->identity = postgresql::prepare_database(*link->db, check, {});
  return link;
}

void Fleet::lock_out_others(Link& link) {
  if (options_.read_only) return;
  lock_for_tool(*link.db, link.options);
  link.db->set_grace(std::chrono::minutes(1));  // a batch may have very large states
  postgresql::upgrade_schema(*link.db);         // rows must mean the same on both sides
}

bool Fleet::lists(std::uint32_t number) const {
  return number < directory_.databases.size() && !directory_.databases[number].removed();
}

Connection& Fleet::at(std::uint32_t number) {
  if (const auto found = links_.find(number); found != links_.end()) return *found->second->db;
  if (!lists(number))
    fail(Errc::store_corrupt, "the directory lacks database " + std::to_string(number));
  const Database& database = directory_.databases[number];
  auto link = connect(options_for(database, options_));
  require_identity(database, link->identity);
  PairingCheck(at(0), *link->db, database, options_).require();
  lock_out_others(*link);
  if (!options_.read_only) {
    Rows copy =
        link->db->query("SELECT version FROM shardbus.directory WHERE cluster = $1", {cluster()});
    // The copy of a first `store add` has version 1 before the directory has.
    if (copy.next() && copy.u64(0) > std::max<std::uint64_t>(loaded_version_, 1))
      lost_version_ = std::max(lost_version_, copy.u64(0));
  }
  return *(links_[number] = std::move(link))->db;
}

Connection& Fleet::examine(Database& database) {
  examined_ = std::make_unique<Link>(Link{options_for(database, options_)});
  examined_->db = connect_tool(examined_->options);
  // One that is in a directory may belong to another first database, so it is not migrated yet.
  DriverOptions check = examined_->options;
  check.read_only = postgresql::schema_version(*examined_->db) > 1 &&
                    load_directory(*examined_->db, cluster()).version != 0 &&
                    !postgresql::is_standby(*examined_->db);
  examined_->identity = postgresql::prepare_database(*examined_->db, check, {});
  database.identity = examined_->identity;
  return *examined_->db;
}

bool roll_back_if_locked(Connection& db) {
  if (db.error_state() != "55P03" && db.error_state() != "40P01") return false;
  db.script("ROLLBACK");
  return true;
}

std::unique_ptr<Connection> connect_tool(const DriverOptions& options, Work work) {
  postgresql::Hosts hosts(options, options.stop_descriptor);
  const std::stop_callback interrupt(options.stop, [&hosts] { hosts.interrupt(); });
  auto db = hosts.connect_to_newest().connection;
  // There the lock would exclude nobody, and the settings would reach other clients.
  if (options.refuses_pooler &&
      db->query("SELECT WHERE pg_backend_pid() <> $1::bigint", {db->server_process()}).next()) {
    fail(Errc::config_mismatch,
         options.location + " is a connection pooler; use `store move` with the server's own URL");
  }
  if (work == Work::lookups) return db;
  db->script(kToolSettings);
  if (db->times_transactions()) db->script("SET transaction_timeout = 0");
  return db;
}

// The session of a tool that was killed may take a moment to end.
void lock_for_tool(Connection& db, const DriverOptions& options) {
  try {
    db.script("BEGIN; SET LOCAL lock_timeout = 2000");
    db.query("SELECT pg_advisory_lock($1::bigint)", {fnv1a64("shardbus move " + options.cluster)});
    db.script("COMMIT");
  } catch (const ResultError&) {
    if (!roll_back_if_locked(db)) throw;
    fail(Errc::config_mismatch,
         "another `store move`, `add`, `remove` or `restore` is working on " + options.location +
             ", or the autopilot is; wait for it, or stop it");
  }
}

}  // namespace shardbus::store::databases
