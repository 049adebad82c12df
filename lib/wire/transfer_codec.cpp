#include "wire/transfer_codec.hpp"

#include "wire/fields.hpp"
#include "wire/text.hpp"

namespace shardbus::wire {

void encode(std::string& out, const StatePart& part) {
  Writer to(out);
  to.envelope(Kind::state_part, 9);
  write_shard(to, part.shard);
  write_generation(to, part.generation);
  to.uint(part.index);
  to.uint(part.shard_count);
  to.bin(part.id);
  to.uint(part.size);
  to.bin(part.bytes);
  to.boolean(part.last);
}

Errc decode(const Envelope& in, StatePart& out) {
  Cursor from = body_of(in, 9);
  read_shard(from, out.shard);
  out.generation = read_generation(from);
  out.index = from.uint();
  out.shard_count = read_shard_count(from);
  out.id = from.bytes(kEntityIdBytesMax);
  out.size = from.uint();
  out.bytes = from.bytes(kPayloadBytesMax);
  out.last = from.boolean();
  check_split_shard(from, out.shard.shard, out.shard_count);
  return from.error();
}

void encode(std::string& out, const StateAck& ack) {
  Writer to(out);
  to.envelope(Kind::state_ack, 6);
  write_shard(to, ack.shard);
  write_generation(to, ack.generation);
  to.uint(ack.parts);
  to.uint(static_cast<std::uint64_t>(ack.status));
  std::string scratch;
  to.str(clean_text(ack.text, scratch));
}

Errc decode(const Envelope& in, StateAck& out) {
  Cursor from = body_of(in, 6);
  read_shard(from, out.shard);
  out.generation = read_generation(from);
  out.parts = from.uint();
  out.status = static_cast<StateStatus>(from.uint(static_cast<std::uint64_t>(StateStatus::failed)));
  out.text = from.text(kTextBytesMax);
  return from.error();
}

void encode(std::string& out, const PartAck& ack) {
  Writer to(out);
  to.envelope(Kind::part_ack, 1);
  to.uint(ack.bytes);
}

Errc decode(const Envelope& in, PartAck& out) {
  Cursor from = body_of(in, 1);
  out.bytes = from.uint();
  return from.error();
}

}  // namespace shardbus::wire
