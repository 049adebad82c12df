// Declares how long a durable type needs to answer the reply ports that it keeps.
#pragma once

#include <chrono>

#include "shardbus/entity.hpp"
#include "shardbus/export.hpp"

namespace shardbus {

// For example, `node.host(with_port_wait(defined_type<Checkout>(), 20s))`.
//
// A move, stop or eviction then waits for each kept port until it is answered, or `wait` has
// passed since its handler ended. With zero nothing waits, which suits long polls that a
// deactivation hook answers. See lib/docs/deploy/restarts.md. Safe from any thread. Node::host
// returns invalid_argument if the type is not durable, or if `wait` is negative or longer than a
// year.
[[nodiscard]] SHARDBUS_EXPORT EntityType with_port_wait(EntityType type,
                                                        std::chrono::milliseconds wait);

}  // namespace shardbus
