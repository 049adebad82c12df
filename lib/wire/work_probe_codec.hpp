// The envelopes with which stopping hosts find the end of their work (CLOSE.md).
#pragma once

#include "base/model/work_probe.hpp"
#include "wire/codec.hpp"

namespace shardbus::wire {

void encode(std::string& out, const WorkProbe& probe);
Errc decode(const Envelope& in, WorkProbe& out);
void encode(std::string& out, const WorkReport& report);
Errc decode(const Envelope& in, WorkReport& out);

}  // namespace shardbus::wire
