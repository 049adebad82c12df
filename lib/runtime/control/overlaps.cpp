#include "runtime/control/overlaps.hpp"

#include <algorithm>

#include "base/model/table.hpp"
#include "base/model/text.hpp"

namespace shardbus::control {

Overlaps::Overlaps(const ControlContext& context, Outbox& outbox, Liveness& liveness,
                   const TableReplica& replica, const KnownTypes& known)
    : context_(context), outbox_(outbox), liveness_(liveness), replica_(replica), known_(known) {}

void Overlaps::report(const std::string& why) {
  liveness_.report_overlap(own_available_shards(), why);
}

void Overlaps::report_outranked(Time since, const std::string& reason) {
  const std::uint64_t shards = own_available_shards();
  if (shards == 0) return;
  // The other side may have taken over before this one noticed anything.
  const Duration overlap =
      context_.now - std::min(since, context_.now) + context_.config.failure_timeout;
  outbox_.event(Severity::warn, "owner.overlap",
                std::to_string(shards) + " shards may have had two owners for at most " +
                    shardbus::to_text(overlap + context_.config.stable_after) + ": " + reason);
}

// Those of strict types stop by themselves.
std::uint64_t Overlaps::own_available_shards() const {
  std::uint64_t shards = 0;
  for (const TypeTable& type : replica_.table().types) {
    const HostedType* known = find_hosted(known_.types(), type.name);
    if (known != nullptr && known->placement.strict) continue;
    shards += static_cast<std::uint64_t>(
        std::count_if(type.entries.begin(), type.entries.end(),
                      [this](const TableEntry& entry) { return entry.owner == context_.self; }));
  }
  return shards;
}

}  // namespace shardbus::control
