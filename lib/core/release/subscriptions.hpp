// The key `subscriptions` of a description (lib/wire/SUBSCRIPTIONS.md).
#pragma once

#include "core/release/description.hpp"
#include "wire/fields.hpp"

namespace shardbus::release {

void read_subscriptions(wire::Cursor& in, Description& out);
void write_subscriptions(wire::Writer& out, const Description& description);
// Errors: invalid_argument.
Status check_subscriptions(const Description& description);

}  // namespace shardbus::release
