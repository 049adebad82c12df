#include "ctl/bench/figures.hpp"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "ctl/bench/bench.hpp"

namespace shardbusctl::bench {
namespace {

// A histogram knows the upper end of a step, which may lie above the greatest value.
double quantile_us(const Measured& measured, double share) {
  const auto& latency = measured.tally.latency_ns;
  return static_cast<double>(std::min(latency.quantile(share), latency.max())) / 1e3;
}

double messages_of(const Measured& measured) {
  return static_cast<double>(measured.tally.asks + measured.tally.tells);
}

Figures figures_of(const Measured& measured) {
  const double messages = messages_of(measured);
  return {messages / (static_cast<double>(measured.wall.count()) / 1e9),
          static_cast<double>(measured.cpu.count()) / 1e3 / messages, quantile_us(measured, 0.5),
          quantile_us(measured, 0.99)};
}

// `figure` of each round.
template <class Figure>
std::vector<double> each(const std::vector<Round>& rounds, Figure figure) {
  std::vector<double> values;
  values.reserve(rounds.size());
  for (const Round& round : rounds) values.push_back(figure(round));
  return values;
}

}  // namespace

double rounded(double value, double steps_per_unit) {
  return std::round(value * steps_per_unit) / steps_per_unit;
}

double mb(std::uint64_t bytes) {
  return rounded(static_cast<double>(bytes) / 1048576.0, 10);
}

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
}

void add_ratio(const std::string& name, const std::vector<double>& ratios, Json& json) {
  json[name] = rounded(median(ratios), 1000);
  json[name + "_min"] = rounded(std::ranges::min(ratios), 1000);
  json[name + "_max"] = rounded(std::ranges::max(ratios), 1000);
}

void add_counts(const Tally& tally, Json& json) {
  json["asks"] = tally.asks;
  json["replies"] = tally.replies;
  json["errors"] = tally.errors;
  json["duplicates"] = tally.duplicates;
  json["out_of_order"] = tally.out_of_order;
}

void add_figures(const std::vector<Round>& rounds, const std::string& unit, Json& json) {
  const auto middle = [&](auto figure) {
    return median(each(rounds, [&](const Round& round) { return figure(round.ours); }));
  };
  const auto quantile = [&](double share) {
    return rounded(middle([&](const Measured& run) { return quantile_us(run, share); }), 10);
  };
  const auto longest = [](const Round& round) {
    return static_cast<double>(round.ours.tally.latency_ns.max()) / 1e3;
  };
  const double wall_ms =
      middle([](const Measured& run) { return static_cast<double>(run.wall.count()) / 1e6; });
  json["wall_ms"] = rounded(wall_ms, 10);
  // Of that time, so that the two fit each other: the median of the rates may be another round's.
  json[unit + "s_per_s"] = std::round(middle(messages_of) * 1e3 / wall_ms);
  json["cpu_us_per_" + unit] =
      rounded(middle([](const Measured& run) { return figures_of(run).cpu_us_per_ask; }), 1000);
  json["p50_us"] = quantile(0.5);
  json["p90_us"] = quantile(0.9);
  json["p99_us"] = quantile(0.99);
  json["p999_us"] = quantile(0.999);
  json["max_us"] = rounded(std::ranges::max(each(rounds, longest)), 10);
  json["rss_mb"] = rounded(middle([](const Measured& run) { return mb(run.resident); }), 10);
}

void add_floor(const std::vector<Round>& rounds, Json& json) {
  const auto floor = [&](double Figures::*figure) {
    return median(each(rounds, [figure](const Round& round) { return (*round.floor).*figure; }));
  };
  json["floor_asks_per_s"] = std::round(floor(&Figures::asks_per_s));
  json["floor_cpu_us"] = rounded(floor(&Figures::cpu_us_per_ask), 1000);
  json["floor_p50_us"] = rounded(floor(&Figures::p50_us), 10);
  json["floor_p99_us"] = rounded(floor(&Figures::p99_us), 10);
  const auto ratio = [&](const std::string& name, double Figures::*figure) {
    add_ratio(name,
              each(rounds,
                   [figure](const Round& round) {
                     return figures_of(round.ours).*figure / (*round.floor).*figure;
                   }),
              json);
  };
  ratio("cpu_ratio_to_floor", &Figures::cpu_us_per_ask);
  ratio("rate_ratio_to_floor", &Figures::asks_per_s);
  ratio("p50_ratio_to_floor", &Figures::p50_us);
  ratio("p99_ratio_to_floor", &Figures::p99_us);
}

void add_busy(const std::vector<Round>& alone, const std::vector<Round>& busy, Json& json) {
  Json figures;
  add_figures(busy, "ask", figures);
  for (const char* name : {"p50_us", "p90_us", "p99_us", "p999_us", "max_us"})
    json[std::string("busy_") + name] = figures[name];
  const auto ratio = [&](const std::string& name, double Figures::*figure) {
    std::vector<double> ratios;
    ratios.reserve(busy.size());
    for (std::size_t i = 0; i < busy.size(); ++i)
      ratios.push_back(figures_of(busy[i].ours).*figure / figures_of(alone[i].ours).*figure);
    add_ratio(name, ratios, json);
  };
  ratio("p50_ratio_busy", &Figures::p50_us);
  ratio("p99_ratio_busy", &Figures::p99_us);
}

void print_checked(const Globals& globals, const Json& json, const Tally& tally, Render* render) {
  print(globals, json, render);
  if (tally.clean()) return;
  fail(Exit::not_met, "the run failed its own checks; first error: " +
                          (tally.first_error.empty() ? std::string("none") : tally.first_error));
}

}  // namespace shardbusctl::bench
