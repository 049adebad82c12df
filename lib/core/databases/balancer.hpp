// Decides which shards move between databases, from one census after another.
//
// A move takes a database that has stayed over the threshold down to the mean, and takes no other
// over the threshold in rows or in writes. So a move never calls for its own reversal. Nothing here
// drops a source: a type whose last move has kept one waits for the operator.
#pragma once

#include <array>

#include "base/model/census.hpp"
#include "base/time.hpp"

namespace shardbus::balancing {

// Rows, and writes per second.
using Weight = std::array<double, 2>;
inline constexpr std::size_t kRows = 0, kWrites = 1;
inline constexpr std::array kCauses{"database_rows", "database_writes"};

struct Settings {
  std::uint32_t threshold_percent = 25;
  std::uint32_t changes_per_minute = 30;
  Duration patience = std::chrono::minutes(1);  // how long a database must stay over the threshold
};

struct Decision {
  std::string type;
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::size_t measure = kRows;  // in which `from` is over the threshold
  Weight mean{};                // of the databases that the type may use
  std::vector<std::uint32_t> shards{};
  Weight moved{};
};

struct Advice {
  std::vector<Weight> databases{};  // by number; empty: not counted
  std::optional<Decision> move{};
  std::string resume{};  // the type whose move the autopilot began and did not finish
  bool due = false;      // that move or resumption may start now
  std::string note{};    // why it may not, or why there is none
};

class Balancer {
 public:
  explicit Balancer(Settings settings) : settings_(settings) {}

  Advice on_census(Time now, const Census& census);
  // A census failed, so nobody knows whether an imbalance lasted.
  void on_gap() { last_ = {}; }
  // A move or resumption has ended. Each failure in a row doubles the wait.
  void on_attempt(Time now, bool succeeded);

 private:
  using Weights = std::map<std::string, std::vector<Weight>>;  // by type and shard
  using Excess = std::pair<std::uint32_t, std::size_t>;        // a database and a measure
  struct Streak {
    Time since{};
    std::uint64_t censuses = 0;
  };

  [[nodiscard]] Weights weigh(Time now, const Census& census) const;
  [[nodiscard]] double limit() const { return 1 + settings_.threshold_percent / 100.0; }
  Advice balance(Time now, const Census& census);

  Settings settings_;
  Census last_;
  Time last_at_{};
  std::map<Excess, Streak> streaks_;
  Time rest_until_{};
  std::uint32_t failures_ = 0;
};

}  // namespace shardbus::balancing
