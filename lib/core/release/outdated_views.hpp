// Finds the releases whose stored views lack something that the running ones would write.
#pragma once

#include <map>

#include "core/release/history.hpp"

namespace shardbus::release {

// Whether a view by `writer` may lack a field of `reader`'s view, or have it with another type.
bool outdates_views(const Description& reader, const Description& writer);

// The rest of a backfill: the views from one id on have to be written again.
struct BackfillPlan {
  std::map<std::uint64_t, std::uint64_t> writers;  // Release::revision, by digest
  bool announced = true;                           // each of them has a Release::backfill
  std::string from;
  friend bool operator==(const BackfillPlan&, const BackfillPlan&) = default;
};

// It has no writers unless all running releases are defined ones. A backfill may store a state in
// its new form, so a release that could not load that becomes a writer only when it is retired.
BackfillPlan plan_backfill(const History& history, const std::set<std::uint64_t>& running);

}  // namespace shardbus::release
