// Collects samples and writes them in Prometheus's text format.
#pragma once

#include <prometheus/metric_family.h>

#include <map>
#include <string>
#include <vector>

#include "http/node_queries.hpp"

namespace shardbus::http {

// Names are given without the prefix "shardbus_". Label values may be any bytes.
class MetricsPage {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  explicit MetricsPage(Labels common) : common_(std::move(common)) {}

  void gauge(const std::string& name, const std::string& help, double value,
             const Labels& labels = {});
  // Appends "_total" to the name.
  void counter(const std::string& name, const std::string& help, double value,
               const Labels& labels = {});
  // Both as in the reply to `metrics`.
  void histogram(const std::string& name, const std::string& help, const Json& bounds_us,
                 const Json& histogram, const Labels& labels = {});
  // A histogram of plain numbers, with `bounds`, `counts` and `sum`.
  void sizes(const std::string& name, const std::string& help, const Json& histogram,
             const Labels& labels = {});

  [[nodiscard]] std::string text() const;

 private:
  prometheus::ClientMetric& add(const std::string& name, const std::string& help,
                                prometheus::MetricType type, const Labels& labels);

  Labels common_;
  std::map<std::string, prometheus::MetricFamily> families_;
};

}  // namespace shardbus::http
