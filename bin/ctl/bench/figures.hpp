// What the rounds of a benchmark measured, and how it is put together.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/floor.hpp"
#include "ctl/bench/sender.hpp"
#include "ctl/session.hpp"

namespace shardbusctl::bench {

struct Measured {
  Tally tally;
  std::chrono::nanoseconds wall{}, cpu{};
  std::uint64_t resident = 0;
};

struct Round {
  Measured ours;
  std::optional<Figures> floor;
};

// To the next of so many steps per unit, for people.
double rounded(double value, double steps_per_unit);
double mb(std::uint64_t bytes);
double median(std::vector<double> values);

// The median of the ratios within each round, and the least and the largest of them.
void add_ratio(const std::string& name, const std::vector<double>& ratios, Json& json);
// How the asks of all rounds ended.
void add_counts(const Tally& tally, Json& json);
// Medians over all rounds. `unit` is what is counted: "ask" or "tell".
void add_figures(const std::vector<Round>& rounds, const std::string& unit, Json& json);
// Ratios within one round: the machine does not stay the same between two of them.
void add_floor(const std::vector<Round>& rounds, Json& json);
// Times of the same with busy neighbours, and their ratios to those without in the same round.
void add_busy(const std::vector<Round>& alone, const std::vector<Round>& busy, Json& json);

using Render = std::string(const Json& figures);
// Prints the figures, and ends the command with code 5 if the run failed its own checks.
void print_checked(const Globals& globals, const Json& json, const Tally& tally,
                   Render* render = &render_figures);

}  // namespace shardbusctl::bench
