#include "http/metrics_page.hpp"

#include <prometheus/text_serializer.h>

#include "http/text.hpp"

namespace shardbus::http {

prometheus::ClientMetric& MetricsPage::add(const std::string& name, const std::string& help,
                                           prometheus::MetricType type, const Labels& labels) {
  const prometheus::MetricFamily empty{"shardbus_" + name, help, type, {}};
  prometheus::ClientMetric& metric =
      families_.try_emplace(name, empty).first->second.metric.emplace_back();
  metric.label = common_;
  metric.label.insert(metric.label.end(), labels.begin(), labels.end());
  // One invalid byte would make the scraper reject the whole page.
  for (prometheus::ClientMetric::Label& label : metric.label) label.value = as_utf8(label.value);
  return metric;
}

void MetricsPage::gauge(const std::string& name, const std::string& help, double value,
                        const Labels& labels) {
  add(name, help, prometheus::MetricType::Gauge, labels).gauge.value = value;
}

void MetricsPage::counter(const std::string& name, const std::string& help, double value,
                          const Labels& labels) {
  add(name + "_total", help, prometheus::MetricType::Counter, labels).counter.value = value;
}

void MetricsPage::histogram(const std::string& name, const std::string& help, const Json& bounds_us,
                            const Json& histogram, const Labels& labels) {
  Json bounds = bounds_us;
  for (Json& bound : bounds) bound = bound.get<double>() / 1e6;
  sizes(name, help,
        {{"bounds", bounds}, {"counts", histogram.at("counts")}, {"sum", histogram.at("seconds")}},
        labels);
}

void MetricsPage::sizes(const std::string& name, const std::string& help, const Json& histogram,
                        const Labels& labels) {
  auto& out = add(name, help, prometheus::MetricType::Histogram, labels).histogram;
  out.sample_sum = histogram.at("sum");
  const Json& bounds = histogram.at("bounds");
  const Json& counts = histogram.at("counts");
  for (std::size_t i = 0; i < counts.size(); ++i) {
    out.sample_count += counts[i].get<std::uint64_t>();
    if (i < bounds.size()) out.bucket.push_back({out.sample_count, bounds[i].get<double>()});
  }
}

std::string MetricsPage::text() const {
  std::vector<prometheus::MetricFamily> all;
  all.reserve(families_.size());
  for (const auto& [name, family] : families_) all.push_back(family);
  return prometheus::TextSerializer().Serialize(all);
}

}  // namespace shardbus::http
