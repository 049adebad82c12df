
#include "os/wakeup.hpp"
#include "store/pooled_store.hpp"
#include "store/postgresql/hosts.hpp"
#include "store/postgresql/schema.hpp"
#include "store/postgresql/server_session.hpp"

namespace shardbus::store::postgresql {
namespace {

class ServerSource final : public SessionSource {
 public:
  ServerSource(DriverOptions options, LogSink log, std::shared_ptr<History> history)
      : options_(std::move(options)), log_(std::move(log)), history_(std::move(history)) {}

  // The first call comes before the store has threads. It is not retried, so it waits longer.
  std::shared_ptr<Session> connect() override {
    if (identity_.empty()) {
      Hosts::Found server = hosts_.connect_to_newest();
      return open(server);
    }
    std::optional<Status> refusal;
    const auto known = [this](std::uint64_t run) { return history_->is_current(run); };
    std::vector<Hosts::Found> found = hosts_.connect(false, known);
    std::stable_partition(found.begin(), found.end(),
                          [this](const auto& one) { return !history_->is_copy(one.facts); });
    for (Hosts::Found& server : found) {
      try {
        return open(server);
      } catch (const ResultError& error) {
        if (!refusal) refusal = error.status();
      }
    }
    throw ResultError(*refusal);
  }

  void interrupt() override {
    stop_.signal();
    hosts_.interrupt();
  }

  [[nodiscard]] Description describe() const override {
    return {"postgresql", options_.location, identity_, schema_, true, types_, partitions_};
  }

 private:
  std::shared_ptr<Session> open(Hosts::Found& server) {
    Connection& db = *server.connection;
    if (identity_.empty()) {
      identity_ = prepare_database(db, options_, log_);
      survey(db);
    } else {
      verify_database(db, options_, identity_);
    }
    const bool expected = options_.identity.empty() || options_.identity == identity_;
    if (!options_.read_only && expected) admit(server);
    refusing_ = false;
    RowTypes row_types = read_row_types(db);
    db.set_grace({});
    return make_session(std::move(server), std::move(row_types), options_, identity_, *history_);
  }

  History::Verdict examine(Hosts::Found& server) {
    server.facts.system = read_system(*server.connection);
    History::Server found = server.facts;
    found.pruned_before_ms = unix_now_ms() - kWriterRetention.count();
    read_commits(*server.connection, options_, found);
    return history_->admit(found);
  }

  // The later acceptance ends the old leases, and makes all nodes refuse the former server.
  History::Verdict adopt(Hosts::Found& server) {
    server.connection->query(
        "UPDATE shardbus.history SET accepted_s = accepted_s + 1 WHERE accepted_s = $1",
        {History::acceptance_of(server.facts.timeline)});
    server.facts = identify(*server.connection, options_);
    return examine(server);
  }

  void admit(Hosts::Found& server) {
    using Verdict = History::Verdict;
    server.facts = identify(*server.connection, options_);
    if (server.facts.run == 0) refuse(server, "is from before the upgrade of its schema");
    server.connection->require_run(server.facts.run);
    if (history_->is_current(server.facts.run)) return;
    Verdict verdict = examine(server);
    // The run can change on a healthy server, and a commit be acknowledged just after the reading.
    if (verdict == Verdict::commits_missing) verdict = examine(server);
    if (verdict == Verdict::successor) verdict = adopt(server);
    if (verdict == Verdict::former_in_use || verdict == Verdict::successor) {
      fail(Errc::store_unavailable, options_.location + ": the server at " +
                                        server.connection->host() +
                                        " is a copy that not all members have voted for yet; if "
                                        "this lasts, make the former server read-only, check the "
                                        "replication, and list the copy in every member's --store");
    }
    if (verdict == Verdict::voted_away)
      refuse(server, "was unavailable, and the members may have changed to its copy");
    if (verdict == Verdict::former_primary)
      refuse(server, "is a former primary, or has older data");
    if (verdict == Verdict::commits_missing && history_->is_copy(server.facts))
      refuse(server, "is a copy that lacks commits", "wait for its replication, or bring back");
    if (verdict == Verdict::commits_missing)
      refuse(server, "lacks commits that it has acknowledged");
    if (verdict == Verdict::intact || !log_) return;
    const std::string text = "store=" + options_.location + " host=" + server.connection->host() +
                             " timeline=" + std::to_string(server.facts.timeline);
    if (verdict == Verdict::failed_over) return log_(LogLevel::warn, "store.failed_over", text);
    log_(LogLevel::error, "store.rolled_back",
         text + " reason=acknowledged commits are lost; entities continue from what is stored");
  }

  [[noreturn]] void refuse(const Hosts::Found& server, const std::string& reason,
                           const std::string& remedy = "bring back") {
    const std::string text = options_.location + ": the server at " + server.connection->host() +
                             " " + reason + "; " + remedy +
                             " the current primary. Only if that is gone for good, run "
                             "`shardbusctl store accept` on this server";
    if (!refusing_.exchange(true) && log_) log_(LogLevel::error, "store.refused", "reason=" + text);
    fail(Errc::store_unavailable, text);
  }

  void survey(Connection& connection) {
    if (is_restoring(connection, options_)) refuse_unfinished_restore(options_.location);
    Rows rows = connection.query(
        "SELECT name FROM shardbus.types t, LATERAL (SELECT FROM shardbus.entities WHERE type = "
        "t.type ORDER BY id LIMIT 1) e WHERE cluster = $1",
        {options_.cluster});
    while (rows.next()) types_.push_back(rows.bytes(0));
    schema_ = schema_version(connection);
    if (schema_ == 1) return;
    Rows maps = connection.query(
        "SELECT DISTINCT ON (name, p.layout) name, p.layout, root, version, map "
        "FROM shardbus.types JOIN shardbus.partitions p USING (type) WHERE cluster = $1 "
        "ORDER BY name, p.layout, version DESC, root",
        {options_.cluster});
    while (maps.next()) partitions_.push_back(read_partition(maps));
  }

  DriverOptions options_;
  LogSink log_;
  std::shared_ptr<History> history_;
  os::Wakeup stop_;
  Hosts hosts_{options_, stop_.descriptor()};
  std::atomic<bool> refusing_{true};  // At first, the caller reports a refusal.
  std::string identity_;
  std::uint32_t schema_ = 0;
  std::vector<std::string> types_;
  std::vector<Partition> partitions_;
};

}  // namespace
}  // namespace shardbus::store::postgresql

namespace shardbus::store {

void check_postgresql_url(const std::string& url) {
  char* message = nullptr;
  const std::unique_ptr<PQconninfoOption, postgresql::Release> parsed(
      PQconninfoParse(url.c_str(), &message));
  if (parsed) return;
  std::string reason = postgresql::one_line(message);
  PQfreemem(message);
  const std::string shown = redact_store_url(url);
  // libpq ends its message with the piece that it could not read, which may be the password.
  if (shown != url) reason.resize(std::min(reason.size(), reason.find_first_of(":\"")));
  fail(Errc::invalid_argument,
       "the store URL '" + shown + "' is malformed (" + reason +
           "); check its parameters, and percent-encode special characters");
}

std::shared_ptr<Store> open_postgresql(DriverOptions options, LogSink log) {
  PoolOptions pool{
      {{options.connections - 1}, {1, {CallKind::renew}}}, options.timeout, options.read_only, log};
  if (options.connections > 2 &&
      !options.read_only) {  // slow queries of tools must not delay commits
    --pool.lanes.front().threads;
    pool.lanes.push_back({1, {CallKind::inspect, CallKind::prune}});
  }
  pool.lanes.push_back({1, {CallKind::scan}});
  pool.history = options.history ? options.history : std::make_shared<History>();
  pool.lineage = options.lineage;
  pool.breaker = options.breaker;
  return open_pooled(
      std::make_unique<postgresql::ServerSource>(std::move(options), std::move(log), pool.history),
      pool);
}

}  // namespace shardbus::store
