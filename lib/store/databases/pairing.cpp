#include "store/databases/pairing.hpp"

#include <thread>

#include "store/databases/pools.hpp"
#include "store/databases/routed.hpp"
#include "store/postgresql/hosts.hpp"
#include "store/postgresql/schema.hpp"
#include "store/url.hpp"

namespace shardbus::store::databases {
namespace {

constexpr const char* kWritePairingSql = R"(
  INSERT INTO shardbus.pairings VALUES ($1, $2, $3, $4, $5, $6, shardbus.now_ms())
  ON CONFLICT (cluster, added) DO UPDATE
  SET mark_ms = $3, run = $4, system = $5, url = $6, time_ms = excluded.time_ms)";

// The mark never goes back here, so it cannot be ahead in the added database.
constexpr const char* kAdvancePairingSql = R"(
  INSERT INTO shardbus.pairings AS p
  VALUES ($1, $2, shardbus.now_ms(), shardbus.server_run(), $3, $4, shardbus.now_ms())
  ON CONFLICT (cluster, added) DO UPDATE
  SET mark_ms = greatest(p.mark_ms + 1, excluded.mark_ms), run = excluded.run, system = $3,
      url = $4, time_ms = excluded.time_ms
  RETURNING mark_ms, run)";

bool has_pairings(Connection& db) {
  return db.query("SELECT WHERE to_regclass('shardbus.pairings') IS NOT NULL").next();
}

// The user and password of a URL, with their `@`.
std::string_view login_in(std::string_view url) {
  url.remove_prefix(std::min(url.size(), url.find("://") + 3));
  return url.substr(0, url.substr(0, url.find('/')).rfind('@') + 1);
}

enum class Finding : std::uint8_t { no, yes, login_refused };

// A stored URL has no password, so this tries the password file, and then the login of `own`.
Finding probe_server(const std::string& url, const DriverOptions& own,
                     const std::function<bool(Connection&, const DriverOptions&)>& test) {
  if (url.find("://") == std::string::npos) return Finding::no;
  const std::string_view stored = login_in(url);
  const std::string user =
      stored.empty() ? "" : std::string(stored.substr(0, stored.find_first_of(":@"))) + "@";
  const auto with_login = [&](std::string_view login) {
    return std::string(url).replace(url.find("://") + 3, stored.size(), login);
  };
  if (has_password(with_login(user))) return Finding::no;  // The hidden rest may name the host.
  for (const std::string& attempt : {with_login(user), with_login(login_in(own.target))}) {
    try {
      DriverOptions options = options_for({"", attempt}, own);
      options.read_only = true;
      postgresql::Hosts hosts(options, options.stop_descriptor);
      const std::stop_callback interrupt(options.stop, [&hosts] { hosts.interrupt(); });
      return test(*hosts.connect_to_newest().connection, options) ? Finding::yes : Finding::no;
    } catch (const ResultError& error) {
      if (error.status().code() != Errc::not_authorised) return Finding::no;
    }
  }
  return Finding::login_refused;
}

// When the leases of each node end, or have ended without a release.
std::map<std::uint64_t, std::int64_t> lease_ends(Connection& db, const std::string& cluster,
                                                 bool only_valid) {
  std::map<std::uint64_t, std::int64_t> ends;
  const char* const sql =
      postgresql::schema_version(db) < 3
          ? "SELECT owner, max(expires_ms), shardbus.now_ms() FROM shardbus.leases "
            "JOIN shardbus.types USING (type) WHERE cluster = $1 AND expires_ms <> 0 GROUP BY 1"
          : "SELECT owner, max(shardbus.expiry(expires_ms)), shardbus.now_ms() FROM "
            "shardbus.leases "
            "JOIN shardbus.types USING (type) WHERE cluster = $1 AND expires_ms <> 0 GROUP BY 1";
  for (Rows rows = db.query(sql, {cluster}); rows.next();) {
    if (!only_valid || rows.i64(1) > rows.i64(2)) ends[rows.u64(0)] = rows.i64(1);
  }
  return ends;
}

std::string identity_in(Connection& db) {
  Rows row = db.query("SELECT identity FROM shardbus.meta ORDER BY version DESC");
  return row.next() ? row.bytes(0) : "";
}

std::set<std::uint64_t> writers_in(Connection& db, const DriverOptions& options) {
  std::set<std::uint64_t> writers;
  Rows rows = db.query("SELECT writer FROM shardbus.writers WHERE cluster = $1", {options.cluster});
  while (rows.next()) writers.insert(rows.u64(0));
  return writers;
}

}  // namespace

Pairing read_pairing(Connection& db, const std::string& added, const DriverOptions& first) {
  if (has_pairings(db)) {
    Rows row = db.query(
        "SELECT mark_ms, run, system, url, abs(shardbus.now_ms() - time_ms) < 3000 "
        "FROM shardbus.pairings WHERE (cluster, added) = ($1, $2)",
        {first.cluster, added});
    if (row.next()) return {row.i64(0), row.u64(1), row.u64(2), row.bytes(3), row.i64(4) != 0};
  }
  if (postgresql::schema_version(db) == 1) return {};
  const DirectoryRecord copy = load_directory(db, first.cluster);
  return {.url = copy.databases.empty() ? "" : copy.databases.front().url};
}

std::optional<Pairing> advance_pairing(Connection& db, const std::string& added,
                                       const DriverOptions& first, bool always) {
  if (!has_pairings(db)) return std::nullopt;
  if (!always && db.query("SELECT FROM shardbus.pairings WHERE (cluster, added) = ($1, $2) "
                          "AND abs(shardbus.now_ms() - time_ms) < 900",
                          {first.cluster, added})
                     .next())
    return std::nullopt;
  const std::uint64_t system = postgresql::read_system(db);
  Rows row = db.query(kAdvancePairingSql, {first.cluster, added, system, first.location});
  row.next();
  return Pairing{row.i64(0), row.u64(1), system, first.location};
}

void record_pairing(Connection& db, const std::string& added, const DriverOptions& first,
                    const Pairing& pairing) {
  if (!has_pairings(db)) return;
  db.query(kWritePairingSql,
           {first.cluster, added, pairing.mark_ms, pairing.run, pairing.system, pairing.url});
}

bool leads_to(const std::string& url, Connection& db, const DriverOptions& options) {
  const auto name_of = [](Connection& one) {
    Rows row =
        one.query("SELECT current_database() || extract(epoch FROM pg_postmaster_start_time())");
    row.next();
    return row.bytes(0);
  };
  const std::string own = name_of(db);
  return Finding::yes == probe_server(url, options, [&](Connection& other, const DriverOptions&) {
           return name_of(other) == own;
         });
}

void require_first_lost(Connection& added, const Database& database, const std::string& identity,
                        const DriverOptions& replacement) {
  const std::string url = read_pairing(added, database.identity, replacement).url;
  const auto has_cluster = [&identity](Connection& former, const DriverOptions& options) {
    return identity_in(former) == identity && load_directory(former, options.cluster).version != 0;
  };
  if (probe_server(url, replacement, has_cluster) != Finding::yes) return;
  fail(Errc::config_mismatch, "database 'first' is not lost: " + url +
                                  " answers and is not empty; to give up its data, drop it first");
}

void require_pairings(const StoreOptions& first, const std::string& cluster) {
  DriverOptions options = options_for_first(first, cluster);
  options.read_only = true;
  const auto db = postgresql::Hosts(options).connect_to_newest().connection;
  const DirectoryRecord directory = load_directory(*db, cluster);
  for (std::size_t number = 1; number < directory.databases.size(); ++number) {
    const Database& database = directory.databases[number];
    if (database.removed()) continue;
    const DriverOptions own = options_for(database, options);
    const auto added = postgresql::Hosts(own).connect_to_newest().connection;
    if (postgresql::schema_version(*added) > 1)
      PairingCheck(*db, *added, database, options).require();
  }
}

PairingCheck::PairingCheck(Connection& first, Connection& added, const Database& database,
                           const DriverOptions& options)
    : first_(first),
      added_(added),
      database_(database),
      options_(options),
      run_(postgresql::identify(first, options).run),
      known_(read_pairing(added, database.identity, options)) {}

void PairingCheck::require() {
  if (known_.run == run_ || (options_.read_only && postgresql::is_standby(first_))) return;
  if (known_.mark_ms == 0 && shares_running_node()) return record();
  require_former_retired();
  require_unused();
  if (known_.run == run_) return;
  require_last_mark();
  record();
}

// Older nodes advance no mark. But one with leases in both databases renews them only in its own.
// The wait ends when such a lease is renewed or has expired.
bool PairingCheck::shares_running_node() {
  const std::string& cluster = options_.cluster;
  const auto ours = lease_ends(first_, cluster, false);
  std::map<std::uint64_t, std::set<std::int64_t>> theirs;
  while (!options_.stop.stop_requested()) {
    auto running = lease_ends(added_, cluster, true);
    std::erase_if(running, [&ours](const auto& one) { return !ours.contains(one.first); });
    if (running.empty()) return false;
    auto now = lease_ends(first_, cluster, false);
    for (const auto& [owner, end] : running) {
      if (now[owner] > ours.at(owner) && !postgresql::is_subscriber(first_)) return true;
      theirs[owner].insert(end);
      if (theirs[owner].size() > 2) refuse("nodes are using it, and renew no lease in this one");
    }
    std::this_thread::sleep_for(milliseconds(100));
  }
  fail(Errc::cancelled, "the check of " + database_.url + " was interrupted; try again");
}

bool PairingCheck::is_accepted() {
  const std::uint64_t accepted_s =
      History::acceptance_of(postgresql::identify(first_, options_).timeline);
  return accepted_s != 0 && static_cast<std::int64_t>(accepted_s) >= known_.mark_ms / 1000;
}

// One mark of the former server may still have been on its way.
void PairingCheck::require_unused() {
  for (int advances = 0; known_.fresh && known_.run != run_;) {
    if (advances == 2) refuse("nodes are using it with " + known_.url + " on another server");
    std::this_thread::sleep_for(milliseconds(100));
    const std::int64_t before = known_.mark_ms;
    known_ = read_pairing(added_, database_.identity, options_);
    if (known_.mark_ms != before) ++advances;
  }
}

void PairingCheck::require_former_retired() {
  if (known_.url == options_.location) return;
  const std::string identity = identity_in(first_);
  // Older releases recorded only the URL that the first database had in the beginning. But a node
  // that is unknown there, and has written to both of ours, shows that it was replaced since.
  std::vector<std::uint64_t> ours;
  if (known_.mark_ms == 0) {
    std::ranges::set_intersection(writers_in(first_, options_), writers_in(added_, options_),
                                  std::back_inserter(ours));
  }
  const auto is_in_service = [&](Connection& former, const DriverOptions& options) {
    return identity_in(former) == identity && postgresql::identify(former, options).run != run_ &&
           !former.query("SELECT WHERE current_setting('transaction_read_only')::boolean").next() &&
           std::ranges::includes(writers_in(former, options), ours);
  };
  const Finding former = probe_server(known_.url, options_, is_in_service);
  if (former == Finding::login_refused && !is_accepted()) {
    refuse(known_.url + " answers, and refuses the login; if this one replaces it, stop that " +
           "server, or run `shardbusctl store accept` on this one");
  }
  if (former != Finding::yes) return;
  refuse(known_.url + " is still in service; if this one replaces it, stop that server or make " +
         "that database read-only");
}

// A failover may have lost the last marks. It changes neither the system nor the nodes' URL.
void PairingCheck::require_last_mark() {
  const std::int64_t missing_ms =
      known_.mark_ms - read_pairing(first_, database_.identity, options_).mark_ms;
  if (missing_ms <= 0 || is_accepted()) return;
  if (known_.system != 0 && known_.system == postgresql::read_system(first_) &&
      known_.url == options_.location)
    return;
  refuse(known_.url + " was used after this copy was made; only if that is gone for good, run " +
         "`shardbusctl store accept` on this one");
}

void PairingCheck::record() {
  if (options_.read_only) return;
  if (const auto next = advance_pairing(first_, database_.identity, options_, true))
    record_pairing(added_, database_.identity, options_, *next);
}

void PairingCheck::refuse(const std::string& why) const {
  fail(Errc::config_mismatch,
       database_.url + " belongs to another first database than " + options_.location +
           ". For a clone, run `shardbusctl store detach`. The reason: " + why);
}

}  // namespace shardbus::store::databases
