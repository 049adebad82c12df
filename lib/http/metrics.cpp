#include "http/metrics.hpp"

#include <algorithm>

#include "http/health.hpp"
#include "http/metrics_page.hpp"
#include "http/worker_metrics.hpp"

namespace shardbus::http {

namespace {

using Labels = MetricsPage::Labels;

constexpr int kShardSeries = 16;

double flag(bool value) {
  return value ? 1 : 0;
}

void add_status(MetricsPage& page, const Json& status) {
  page.gauge("info", "Always 1.", 1, {{"version", status.at("version")}});
  page.gauge("ready", "Whether /readyz answers 200.", flag(why_unready(status).empty()));
  page.gauge("uptime_seconds", "Time since the start.", status.at("uptime_ms").get<double>() / 1e3);
  page.gauge("members", "Members that this node knows.", status.at("members"));
  page.gauge("members_up", "Members in the state up.", status.at("up"));
  page.gauge("members_unreachable", "Members that this node cannot reach.",
             status.at("unreachable"));
  page.gauge("coordinator", "Whether this node is the coordinator.",
             flag(status.at("coordinator") == status.at("node")));
  page.gauge("has_coordinator", "Whether this node knows a coordinator.",
             flag(has_coordinator(status)));
  page.gauge("handoffs_open", "Moves in progress; known on the coordinator.",
             status.at("moves_open"));
  page.gauge("shards_owned", "Shards that this node owns.", status.at("shards_owned"));
}

void add_counters(MetricsPage& page, const Json& counters, const Json& totals) {
  for (const auto& [name, value] : counters.items()) {
    const std::string help = "`" + name + "` in `shardbusctl status`.";
    const auto limit = counters.find(name + "_limit");
    if (std::find(totals.begin(), totals.end(), Json(name)) != totals.end()) {
      page.counter(name, help, value);
    } else if (limit != counters.end()) {
      page.gauge("resource_used", "Use of a bounded resource.", value, {{"resource", name}});
      page.gauge("resource_limit", "Limit of a bounded resource.", *limit, {{"resource", name}});
    } else if (!name.ends_with("_limit")) {
      page.gauge(name, help, value);
    }
  }
}

// A series that begins at 1 hides its first increase, so the likely reasons start at 0.
void add_refusals(MetricsPage& page, const std::string& name, const std::string& help,
                  Json by_reason, const Labels& labels) {
  for (const char* reason : {"overloaded", "expired"}) by_reason.emplace(reason, 0);
  for (const auto& [reason, count] : by_reason.items()) {
    Labels all = labels;
    all.push_back({"reason", reason});
    page.counter(name, help, count, all);
  }
}

void add_type(MetricsPage& page, const Json& type, const Json& bounds) {
  const Labels of{{"type", type.at("type")}};
  page.counter("type_messages", "Messages for entities here.", type.at("messages"), of);
  page.gauge("type_queued", "Messages in mailboxes.", type.at("queued"), of);
  page.gauge("type_active", "Active entities.", type.at("active"), of);
  page.gauge("type_running", "Handlers and hooks in progress.", type.at("running"), of);
  page.counter("type_activations", "Entities started.", type.at("activations"), of);
  page.counter("type_passivations", "Entities passivated.", type.at("passivations"), of);
  page.counter("type_restarts", "Entities replaced after a failure.", type.at("restarts"), of);
  for (const std::string direction : {"in", "out"}) {
    page.counter("type_handoffs", "Shards that came or went in planned moves.",
                 type.at("handoffs_" + direction), {of[0], {"direction", direction}});
  }
  add_refusals(page, "type_refusals", "Messages that this owner did not handle.",
               type.at("refusals"), of);
  page.histogram("wait_seconds", "Time from arrival to the handler's start; sampled.", bounds,
                 type.at("wait"), of);
  page.histogram("handler_seconds", "Time from a handler's start to its end; sampled.", bounds,
                 type.at("handler"), of);
}

void add_meters(MetricsPage& page, const Json& meters) {
  const std::string help = "Asks made here that failed, and tells refused or dropped here.";
  add_refusals(page, "refusals", help, meters.at("failed_asks"), {{"kind", "ask"}});
  add_refusals(page, "refusals", help, meters.at("refused_tells"), {{"kind", "tell"}});
  for (const Json& type : meters.at("types")) add_type(page, type, meters.at("bounds_us"));
  for (const Json& pool : meters.at("pools")) {
    const Labels of{{"pool", pool.at("pool")}};
    page.gauge("pool_threads", "Threads that the pool may use.", pool.at("threads"), of);
    page.gauge("pool_busy_threads", "Threads that are running a job.", pool.at("busy"), of);
    page.gauge("pool_queued", "Jobs that wait for a thread.", pool.at("queued"), of);
    page.counter("pool_busy_seconds", "Busy time of all threads.", pool.at("busy_seconds"), of);
  }
}

void add_store(MetricsPage& page, const Json& store, const Json& meters) {
  page.gauge("store_available", "Whether the store works.", flag(store.at("available")));
  page.gauge("store_connections", "Open connections to the store.", store.at("connections"));
  page.gauge("store_queued", "Calls that wait for a connection.", store.at("queued"));
  page.counter("store_rolled_back", "Times that a database lost acknowledged commits of this node.",
               store.at("rolled_back"));
  page.histogram("commit_seconds", "Time of a store commit, with its retries.",
                 meters.at("bounds_us"), meters.at("commit"));
  page.sizes("commit_batch_size", "Entity writes in a commit.", meters.at("batches"));
  for (const Json& pool : meters.at("store_pools")) {
    const Labels of{{"database", pool.at("database").dump()}};
    page.gauge("store_pool_size", "Connections that commits and loads can use.", pool.at("size"),
               of);
    page.counter("store_pool_busy_seconds", "Busy time of those connections.",
                 pool.at("busy_seconds"), of);
  }
}

void add_traffic(MetricsPage& page, const Json& traffic) {
  const double seconds = traffic.at("window_ms").get<double>() / 1e3;
  const auto rate = [seconds](const Json& messages) { return messages.get<double>() / seconds; };
  const Json& types = traffic.at("types");
  double all = 0;
  for (const Json& type : types) {
    const Labels of{{"type", type.at("type")}};
    const double owned = type.at("owned");
    all += rate(type.at("messages"));
    page.gauge("type_shards", "Shards that this node owns.", owned, of);
    page.gauge("busiest_shard_message_rate", "Messages per second of the busiest shard here.",
               rate(type.at("busiest")), of);
    page.gauge("mean_shard_message_rate", "Messages per second of the mean shard here.",
               rate(type.at("messages")) / std::max(owned, 1.0), of);
  }
  page.gauge("message_rate", "Messages per second for entities here.", all);
  const Json& keys = traffic.at("keys");
  page.gauge("hottest_key_message_rate", "Messages per second of the busiest entity here.",
             keys.empty() ? 0 : rate(keys[0].at("messages")));
  for (const Json& row : traffic.at("shards")) {
    const Labels of{{"type", types.at(row.at(0).get<std::size_t>()).at("type")},
                    {"shard", row.at(1).dump()}};
    page.gauge("shard_message_rate", "Messages per second.", rate(row.at(3)), of);
    page.gauge("shard_queued", "Messages in mailboxes.", row.at(4), of);
    page.gauge("shard_active", "Active entities.", row.at(5), of);
    page.counter("shard_messages", "Messages for its entities.", row.at(6), of);
    page.counter("shard_wait_seconds", "Time that messages waited; sampled.", row.at(7), of);
    page.counter("shard_handler_seconds", "Time in handlers; sampled.", row.at(8), of);
  }
}

void add_latency(MetricsPage& page, const Json& slowest) {
  for (const Json& row : slowest) {
    const Labels of{{"type", row.at("type")}, {"shard", row.at("shard").dump()}};
    page.gauge("shard_recent_asks", "Asks in the last 45 to 60 s; sampled.", row.at("asks"), of);
    for (const std::string percentile : {"50", "95", "99"}) {
      page.gauge("shard_latency_seconds", "Time from an ask's arrival to its reply; sampled.",
                 row.at("p" + percentile + "_us").get<double>() / 1e6,
                 {of[0], of[1], {"percentile", percentile}});
    }
  }
}

void add_cluster(MetricsPage& page, const ClusterTraffic& traffic) {
  page.gauge("cluster_busiest_node_message_rate", "Messages per second of the busiest node.",
             traffic.nodes.empty() ? 0 : traffic.nodes[0].rate);
  page.gauge("cluster_mean_node_message_rate", "Messages per second of the mean node.",
             traffic.mean_node_rate);
  page.gauge("cluster_busiest_shard_message_rate", "Messages per second of the busiest shard.",
             traffic.shards.empty() ? 0 : traffic.shards[0].rate);
  page.gauge("cluster_mean_shard_message_rate",
             "Messages per second of the mean shard of the busiest shard's type.",
             traffic.mean_shard_rate);
}

void add_gateway(MetricsPage& page, const GatewayStats& stats) {
  const auto gauge = [&page](const char* name, const char* help, std::uint64_t value) {
    page.gauge(name, help, static_cast<double>(value));
  };
  gauge("gateway_connections", "Open connections of the gateway.", stats.connections);
  gauge("gateway_connection_limit", "Most connections of the gateway.", stats.connection_limit);
  gauge("gateway_streams", "Open event streams.", stats.streams);
  gauge("gateway_buffered_bytes", "Large bodies, replies and events.", stats.buffered_bytes);
  for (const auto& [status, count] : stats.responses) {
    page.counter("gateway_responses", "Responses of the gateway.", static_cast<double>(count),
                 {{"status", std::to_string(status)}});
  }
}

}  // namespace

Result<std::string> scrape(const NodeQueries& node, const std::optional<OtlpExporter>& exporter,
                           const std::function<GatewayStats()>& gateway) {
  const Result<Json> status = node.ask("", "status");
  if (!status) return status.error();
  const Result<Json> meters = node.ask("", "metrics");
  if (!meters) return meters.error();
  const Result<Json> traffic = node.ask("", "traffic", {{"keys", 1}, {"shards", kShardSeries}});
  if (!traffic) return traffic.error();
  const Result<Json> workers = node.ask("", "workers");
  if (!workers) return workers.error();
  const Result<Json> slowest = node.ask("", "latency", {{"limit", kShardSeries}});
  if (!slowest) return slowest.error();
  MetricsPage page({{"cluster", status->at("cluster")}, {"node", status->at("node")}});
  add_status(page, *status);
  add_counters(page, status->at("counters"), meters->at("totals"));
  add_meters(page, *meters);
  if (gateway) add_gateway(page, gateway());
  add_traffic(page, *traffic);
  add_latency(page, *slowest);
  add_workers(page, *workers, meters->at("types"));
  if (const Result<Json> store = node.store_status("")) add_store(page, *store, *meters);
  if (const auto cluster = node.traffic({.keys = 0, .shards = 1})) add_cluster(page, *cluster);
  if (exporter) {
    page.counter("spans_exported", "Spans that the collector took.",
                 static_cast<double>(exporter->exported()));
    page.counter("spans_dropped", "Spans lost to a full queue or a failing collector.",
                 static_cast<double>(exporter->dropped()));
  }
  return page.text();
}

}  // namespace shardbus::http
