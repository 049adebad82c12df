#include "http/worker_metrics.hpp"

#include <algorithm>

#include "http/text.hpp"

namespace shardbus::http {

namespace {

// Sums are kept by label, because two names can have the same one and a series must not repeat.
using SumsByTwoLabels = std::map<std::pair<std::string, std::string>, double>;

std::string label_of(const Json& name) {
  return as_utf8(name.get<std::string>());
}

// No series names a worker: every deployment would add new ones.
void add_attached(MetricsPage& page, const Json& workers) {
  SumsByTwoLabels by_version;
  double busiest = 0, all = 0;
  for (const Json& worker : workers) {
    const double rate = worker.at("rate");
    busiest = std::max(busiest, rate);
    all += rate;
    for (const Json& type : worker.at("types")) {
      const Json& version = type.at("version");
      ++by_version[{label_of(type.at("type")), version.is_null() ? "unknown" : version.dump()}];
    }
  }
  const auto count = static_cast<double>(workers.size());
  page.gauge("workers", "Workers attached to this node.", count);
  page.gauge("busiest_worker_call_rate", "Calls per second of the busiest worker here.", busiest);
  page.gauge("mean_worker_call_rate", "Calls per second of the mean worker here.",
             all / std::max(count, 1.0));
  for (const auto& [key, hosts] : by_version) {
    page.gauge("type_workers", "Workers here that host this version of the type.", hosts,
               {{"type", key.first}, {"version", key.second}});
  }
}

void add_unserved(MetricsPage& page, const Json& report, const Json& types) {
  struct Unserved {
    double unhosted = 0, waiting = 0;
  };
  std::map<std::string, Unserved> by_type;
  for (const Json& type : types) by_type.try_emplace(label_of(type.at("type")));
  for (const Json& name : report.at("unhosted")) by_type[label_of(name)].unhosted = 1;
  for (const Json& row : report.at("waiting"))
    by_type[label_of(row.at("type"))].waiting += row.at("entities").get<double>();
  for (const auto& [type, one] : by_type) {
    page.gauge("type_unhosted", "Whether no member hosts the type.", one.unhosted,
               {{"type", type}});
    page.gauge("type_waiting_entities", "Entities that no worker has the version or method for.",
               one.waiting, {{"type", type}});
  }
}

void add_load(MetricsPage& page, const Json& report) {
  std::map<std::size_t, std::pair<double, double>> pools;
  for (const Json& worker : report.at("workers")) {
    std::size_t pool = 0;
    for (const Json& slots : worker.at("slots")) {
      pools[pool].first += slots.at(0).get<double>();
      pools[pool++].second += slots.at(1).get<double>();
    }
  }
  for (const auto& [pool, slots] : pools) {
    const MetricsPage::Labels of{{"pool", std::to_string(pool)}};
    page.gauge("worker_slots", "Handlers that the workers here can execute at once.", slots.second,
               of);
    page.gauge("worker_slots_used", "Slots that have a handler.", slots.first, of);
  }
  const auto add = [&](const std::string& field, const char* help) {
    SumsByTwoLabels sums;
    for (const Json& row : report.at("methods"))
      sums[{label_of(row.at("type")), label_of(row.at("method"))}] += row.at(field).get<double>();
    for (const auto& [key, sum] : sums)
      page.counter("method_" + field, help, sum, {{"type", key.first}, {"method", key.second}});
  };
  add("calls", "Handlers that ran; sampled.");
  add("wait_seconds", "Time that calls waited for their handlers; sampled.");
  add("slot_seconds", "Time for which handlers held a slot.");
  add("refusals", "Asks refused because they could not be answered in time.");
}

void add_subscriptions(MetricsPage& page, const Json& rows) {
  for (const Json& row : rows) {
    const MetricsPage::Labels of{{"receiver", label_of(row.at("receiver"))},
                                 {"source", label_of(row.at("source"))}};
    page.gauge("subscription_backlog_events", "Events that the receivers have not acknowledged.",
               row.at("events").get<double>(), of);
    page.gauge("subscription_lag_seconds", "How long the oldest of them has waited.",
               row.at("lag_ms").get<double>() / 1e3, of);
    page.gauge("subscription_parked_sources", "Sources that wait after a failure.",
               row.at("parked").get<double>(), of);
    page.gauge("subscription_paused", "1 if an operator has paused it.",
               row.at("state") == "paused" ? 1 : 0, of);
  }
}

}  // namespace

void add_workers(MetricsPage& page, const Json& report, const Json& types) {
  add_attached(page, report.at("workers"));
  add_unserved(page, report, types);
  add_load(page, report);
  add_subscriptions(page, report.at("subscriptions"));
  SumsByTwoLabels failures;
  for (const Json& row : report.at("failures")) {
    failures[{label_of(row.at("type")), label_of(row.at("method"))}] +=
        row.at("count").get<double>();
  }
  for (const auto& [key, count] : failures) {
    page.counter("method_failures", "Handlers that failed.", count,
                 {{"type", key.first}, {"method", key.second}});
  }
  const Json& age = report.at("outbox_oldest_ms");
  page.gauge("outbox_oldest_seconds", "Age of the oldest unacknowledged outbox message; 0: none.",
             age.is_null() ? 0 : age.get<double>() / 1e3);
}

}  // namespace shardbus::http
