#include "runtime/control/load_reports.hpp"

#include <algorithm>
#include <utility>

#include "base/model/features.hpp"

namespace shardbus::control {

LoadReports::LoadReports(const ControlContext& context, Directory& directory, const Roster& roster,
                         const Leadership& leadership, const KnownTypes& known, Gossip& gossip,
                         Allocator& allocator)
    : context_(context),
      directory_(directory),
      roster_(roster),
      leadership_(leadership),
      known_(known),
      gossip_(gossip),
      allocator_(allocator) {}

bool LoadReports::wanted() const {
  const auto by_load = [](const HostedType& type) { return type.placement.strategy == kLoadAware; };
  const bool used =
      has_autopilot(context_.config.traits) || std::ranges::any_of(known_.types(), by_load);
  return roster_.in_set() && used &&
         std::ranges::count(context_.config.traits.features, kLoadFeature) > 0;
}

// Over the link, not by gossip: only one node needs it, and it grows with the shards.
void LoadReports::on_own(BusyReport report) {
  const NodeKey coordinator = leadership_.election().coordinator();
  if (coordinator == context_.self) return allocator_.on_busy({coordinator, std::move(report)});
  const Digest* heard = directory_.digest_of(coordinator);
  if (heard == nullptr || std::ranges::count(heard->traits.features, kLoadFeature) == 0) return;
  Digest digest = gossip_.numbered_digest(false);
  digest.busy = std::move(report);
  directory_.send(coordinator, std::move(digest));
}

// It counts even if gossip has brought a newer digest meanwhile.
void LoadReports::on_linked(NodeKey from, const Digest& digest) {
  const bool member = digest.from.key == from && digest.cluster_id == roster_.cluster_id() &&
                      takes_part(roster_.set(), from);
  if (member && digest.busy) allocator_.on_busy({from, *digest.busy});
}

}  // namespace shardbus::control
