#include "store/pooled_store.hpp"
#include "store/postgresql/dialer.hpp"
#include "store/postgresql/schema.hpp"
#include "store/postgresql/server_session.hpp"
#include "transport/wakeup.hpp"

namespace shardbus::store::postgresql {
namespace {

class ServerSource final : public SessionSource {
 public:
  ServerSource(DriverOptions options, LogSink log)
      : options_(std::move(options)), log_(std::move(log)) {}

  // The first call comes before the store has threads. It is not retried, so it waits longer.
  std::shared_ptr<Session> connect() override {
    const bool first = identity_.empty();
    const milliseconds limit = first ? dialer_.time_for_all_hosts() : options_.timeout;
    auto connection =
        std::make_unique<Connection>(dialer_.dial(limit), options_, stop_.descriptor());
    if (first) {
      connection->set_grace(limit);
      identity_ = prepare_database(*connection, options_, log_);
      survey(*connection);
    } else {
      verify_database(*connection, options_, identity_);
    }
    RowTypes row_types = read_row_types(*connection);
    connection->set_grace({});
    return make_session(std::move(connection), std::move(row_types), options_, identity_);
  }

  void interrupt() override {
    stop_.signal();
    dialer_.interrupt();
  }

  [[nodiscard]] Description describe() const override {
    return {"postgresql", options_.location, identity_, schema_, true, types_, partitions_};
  }

 private:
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
  Dialer dialer_{options_};
  transport::Wakeup stop_;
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
  return open_pooled(std::make_unique<postgresql::ServerSource>(std::move(options), std::move(log)),
                     pool);
}

}  // namespace shardbus::store
