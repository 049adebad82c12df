#include "wire/heartbeat_codec.hpp"

#include <limits>

#include "wire/fields.hpp"

namespace shardbus::wire {

void encode(std::string& out, const Heartbeat& heartbeat) {
  Writer to(out);
  to.envelope(Kind::heartbeat, 5);
  write_key(to, heartbeat.from);
  to.uint(heartbeat.number);
  to.uint(heartbeat.repeats);
  to.uint(heartbeat.vote);
  to.uint(heartbeat.age_ms);
}

Errc decode(const Envelope& in, Heartbeat& out) {
  Cursor from = body_of(in, 5);
  out.from = read_key(from);
  out.number = from.uint();
  out.repeats = from.uint();
  out.vote = from.uint();
  out.age_ms = static_cast<std::uint32_t>(from.uint(std::numeric_limits<std::uint32_t>::max()));
  return from.error();
}

}  // namespace shardbus::wire
