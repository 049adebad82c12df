#include "runtime/control/join_terms.hpp"

#include "base/model/text.hpp"
#include "shardbus/status.hpp"

namespace shardbus::control {

std::vector<Setting> join_settings(const ControlConfig& config) {
  const auto text = [](Duration duration) {
    return duration == Duration::zero() ? "by size" : shardbus::to_text(duration);
  };
  return {{"downing", downing::to_text(config.downing)},
          {"min_members", std::to_string(config.min_members)},
          {"stable_after", text(config.stable_after)},
          {"failure_timeout", text(config.failure_timeout)}};
}

JoinRefused duplicate(const NodeInfo& known, const NodeInfo& asks) {
  return {static_cast<std::uint16_t>(Errc::duplicate_node),
          "'" + known.name + "' is at " + known.peer + " and heard, another one asks from " +
              asks.peer};
}

}  // namespace shardbus::control
