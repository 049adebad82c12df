// How one release of a type differs from an earlier one, and what follows from that.
#pragma once

#include "core/release/description.hpp"

namespace shardbus::release {

struct Difference {
  enum class Part : std::uint8_t { type, state, events, view, method, parameters, reply };
  enum class Effect : std::uint8_t {
    none,
    carried,         // hidden from an earlier host, and kept through its writes
    replayed,        // an earlier host stores no snapshots, so a later one recomputes it
    routed,          // whatever uses it needs a host of the later release
    breaks_callers,  // a call or a reply that worked may no longer fit
    conflict,        // stored data would not load, so the change needs a new version
  };

  // `field`: one is added. `retyped`: a place keeps its name, and loses some of its values.
  // `unapplied`: the type has no `apply` any more.
  enum class Change : std::uint8_t { other, field, retyped, unapplied };

  Part part = Part::type;
  Effect effect = Effect::none;
  bool widens = false;  // the later release takes a value that the earlier one does not
  std::string method{};
  std::string text{};  // such as "removes the state field `items[].note`"
  Change change = Change::other;
};

std::vector<Difference> differences(const Description& earlier, const Description& later);
// Those of the states alone, as if both releases stored them under one version.
std::vector<Difference> state_differences(const Description& earlier, const Description& later);
// The text of the first conflict; empty if there is none.
std::string first_conflict(const std::vector<Difference>& all);

std::string_view name_of(Difference::Effect effect);

}  // namespace shardbus::release
