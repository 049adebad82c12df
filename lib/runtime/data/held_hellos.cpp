#include "runtime/data/held_hellos.hpp"

namespace shardbus::runtime {

std::optional<wire::Reject> HeldHellos::screen(const wire::Hello& hello, std::uint32_t connection,
                                               bool delimited, std::string_view envelope) {
  constexpr std::uint32_t kRetryAfterMs = 250;
  if (!judge_ || hello.role != wire::Role::worker) return wire::Reject();
  Subscribers subscribers;
  for (const HostedType& type : hello.types) {
    const auto behaviour = hello.behaviours.find(type.name);
    if (behaviour == hello.behaviours.end()) continue;
    const Result<release::DescriptionPtr> found = catalog_.describe(type.name, behaviour->second);
    if (found && *found != nullptr && !(*found)->subscriptions.empty())
      subscribers[type.name] = *found;
  }
  HostVerdict verdict = judge(subscribers);
  if (verdict.kind == HostVerdict::Kind::accept) return wire::Reject();
  if (verdict.kind == HostVerdict::Kind::refuse || !has_room(envelope.size()))
    return wire::Reject{static_cast<std::uint16_t>(Errc::not_ready), std::move(verdict.why),
                        kRetryAfterMs};
  held_[connection] = {{connection, delimited, std::string(envelope)}, std::move(subscribers)};
  return std::nullopt;
}

std::vector<HeldHellos::Greeting> HeldHellos::take_decided() {
  std::vector<Greeting> decided;
  for (auto at = held_.begin(); at != held_.end();) {
    if (judge(at->second.subscribers).kind == HostVerdict::Kind::wait) {
      ++at;
      continue;
    }
    decided.push_back(std::move(at->second.greeting));
    at = held_.erase(at);
  }
  return decided;
}

// It asks about all of them, so that their subscriptions begin together.
HostVerdict HeldHellos::judge(const Subscribers& subscribers) const {
  HostVerdict strictest;
  for (const auto& [type, description] : subscribers) {
    HostVerdict verdict = judge_(type, *description);
    if (verdict.kind > strictest.kind) strictest = std::move(verdict);
  }
  return strictest;
}

bool HeldHellos::has_room(std::size_t bytes) const {
  constexpr std::size_t kHeldMax = 256, kHeldBytesMax = std::size_t{32} << 20;
  for (const auto& [connection, held] : held_) bytes += held.greeting.envelope.size();
  return held_.size() < kHeldMax && bytes <= kHeldBytesMax;
}

}  // namespace shardbus::runtime
