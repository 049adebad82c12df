#include "runtime/calls/kept_ports.hpp"

#include <algorithm>

#include "runtime/calls/calls.hpp"

namespace shardbus::runtime {

bool KeptPorts::is_awaited(const Call& call, PortLimits host) const {
  const Call::Port& port = call.port;
  const Time now = context_.now;
  if (calls_.callers_of(call) == 0) return false;
  if (port.until != kNever) return now < std::min({port.until, node_.declared, host.declared});
  if (const Time stop = std::min(node_.undeclared, host.undeclared); stop != kNever)
    return now < stop;
  const bool left_to_hook = port.use->hook_may_answer && port.use->handlers_answer;
  return !left_to_hook && now - port.since < context_.config.handoff_timeout / 2;
}

bool KeptPorts::note_if_lost(const Call& call, Errc answer) {
  const auto stop = stops_.find(call.worker);
  const PortLimits host = stop == stops_.end() ? PortLimits{} : stop->second.limits;
  // While a port is awaited, only the entity's own code can have dropped it.
  const bool destroyed =
      answer == Errc::no_reply && call.port.since != kNever && !is_awaited(call, host);
  if (answer != Errc::unknown_outcome && !destroyed) return false;
  if (stop != stops_.end()) stop->second.lost += calls_.callers_of(call);
  return true;
}

std::size_t KeptPorts::end_count(NodeKey worker) {
  const auto stop = stops_.extract(worker);
  return stop.empty() ? 0 : stop.mapped().lost;
}

bool KeptPorts::any(std::uint64_t shard, std::string_view entity) const {
  return !ports_.empty() && ports_.lower_bound(Key(shard, entity, 0)) !=
                                ports_.upper_bound(Key(shard, entity, UINT64_MAX));
}

bool KeptPorts::keep_active(std::uint64_t shard, std::string_view entity, PortLimits host) const {
  return std::any_of(ports_.lower_bound(Key(shard, entity, 0)),
                     ports_.upper_bound(Key(shard, entity, UINT64_MAX)), [&](const auto& one) {
                       const CallPtr call = one.second.lock();
                       return call != nullptr && is_awaited(*call, host);
                     });
}

std::vector<const Call*> KeptPorts::awaited_in(std::uint64_t shard) const {
  std::vector<const Call*> awaited;
  const auto end = ports_.lower_bound(Key(shard + 1, "", 0));
  for (auto at = ports_.lower_bound(Key(shard, "", 0)); at != end; ++at) {
    const CallPtr call = at->second.lock();
    if (call != nullptr && is_awaited(*call)) awaited.push_back(call.get());
  }
  return awaited;
}

}  // namespace shardbus::runtime
