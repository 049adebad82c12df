// The built-in type `topic`, whose events are what was published (lib/docs/state/topics.md).
#pragma once

#include <shardbus/entity.hpp>

namespace shardbusd {

struct TopicRetention {
  std::int64_t events = -1;                                    // -1: any number
  std::chrono::milliseconds age = std::chrono::hours(7 * 24);  // 0: any age
};

// It takes its placement and lifecycle from `options`, and always stores events.
shardbus::EntityType topic_type(shardbus::TypeOptions options, TopicRetention retention);

}  // namespace shardbusd
