// The `busy` element of a digest (NODES.md section 12.3).
#pragma once

#include "base/model/busy.hpp"
#include "wire/fields.hpp"

namespace shardbus::wire {

void write_busy(Writer& out, const BusyReport& report);
void read_busy(Cursor& in, BusyReport& out);

}  // namespace shardbus::wire
