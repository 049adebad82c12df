#include "store/databases/direct_link.hpp"

#include "base/hash.hpp"
#include "store/databases/fleet.hpp"
#include "store/postgresql/dialer.hpp"
#include "store/postgresql/schema.hpp"

namespace shardbus::store::databases {
namespace {

// The server must notice a tool whose machine is gone, or its lock would outlive it by hours.
constexpr const char* kDirectSettings = R"(
  SET default_transaction_isolation = 'read committed'; SET statement_timeout = 0;
  SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3;
  SELECT set_config('synchronous_commit', 'on', false)
  WHERE current_setting('synchronous_commit') IN ('off', 'local'))";

postgresql::Handle dial_once(const DriverOptions& options) {
  postgresql::Dialer dialer(options);
  return dialer.dial(dialer.time_for_all_hosts());
}

}  // namespace

DirectLink::DirectLink(DriverOptions options)
    : options_(std::move(options)), db_(dial_once(options_), options_, -1) {
  db_.set_grace(std::chrono::minutes(1));
  db_.script(kDirectSettings);
  if (!db_.query("SELECT WHERE to_regclass('shardbus.meta') IS NOT NULL").next()) return;
  DriverOptions look = options_;
  look.read_only = true;
  identity_ = postgresql::prepare_database(db_, look, {});
}

Directory DirectLink::directory() {
  return postgresql::schema_version(db_) > 1 ? load_directory(db_, options_.cluster) : Directory();
}

// The session of a tool that was killed may take a moment to end.
void DirectLink::lock_out_others() {
  try {
    db_.script("BEGIN; SET LOCAL lock_timeout = 2000");
    db_.query("SELECT pg_advisory_lock($1::bigint)",
              {fnv1a64("shardbus move " + options_.cluster)});
    db_.script("COMMIT");
  } catch (const ResultError&) {
    if (!roll_back_if_locked(db_)) throw;
    fail(Errc::config_mismatch, "another `store` command is working on " + options_.location +
                                    "; wait for it, or stop it");
  }
}

}  // namespace shardbus::store::databases
