#include "ctl/store/follow.hpp"

#include <nlohmann/json.hpp>

#include "ctl/store/reader.hpp"

namespace shardbusctl {

void follow_entity(const Globals& globals, const std::string& type, const std::string& id,
                   const std::string& after, const FollowLimits& limits) {
  using Steady = std::chrono::steady_clock;
  const Session session(globals);
  shardbus::RawFollower follower(session.entity(type, id).messenger(), type, id, after);
  const Steady::time_point end = Steady::now() + limits.duration.value_or(std::chrono::years(100));
  for (std::size_t printed = 0; printed < limits.count.value_or(SIZE_MAX); ++printed) {
    const auto one = follower.next(std::chrono::ceil<milliseconds>(end - Steady::now()));
    if (Steady::now() >= end) {
      if (!limits.count) return;
      fail(Exit::not_met, std::to_string(printed) + " of " + std::to_string(*limits.count) +
                              " events came within --for");
    }
    if (!one) fail(one.error());
    print_json({{"revision", one->revision},
                {"event", stored_value(one->event)},
                {"cursor", one->cursor},
                {"time_ms", one->time_ms},
                {"version", one->version}});
  }
}

}  // namespace shardbusctl
