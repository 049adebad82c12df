// A frame of any bytes: no crash, no read behind the end, and what is accepted keeps its meaning
// when it is encoded and decoded again.
#include <bitset>
#include <string>

#include "fuzz/fuzz.hpp"
#include "support/wire_recode.hpp"
#include "wire/diagnosis.hpp"
#include "wire/durable_codec.hpp"
#include "wire/headers.hpp"
#include "wire/lifecycle_codec.hpp"
#include "wire/text.hpp"
#include "wire/trace_context.hpp"

namespace shardbus::fuzz {
namespace {

using namespace wire;

std::bitset<128> accepted_kinds;

bool same(const Correlation& a, const Correlation& b) {
  return a.opaque == b.opaque && a.node == b.node && a.slot == b.slot;
}

bool same(const Message& a, const Message& b) {
  return a.kind == b.kind && a.flags == b.flags && same(a.correlation, b.correlation) &&
         a.type == b.type && a.id == b.id && a.method == b.method && a.generation == b.generation &&
         a.sender_generation == b.sender_generation && a.time_left_ms == b.time_left_ms &&
         a.hops == b.hops && a.headers == b.headers && a.payload == b.payload;
}

void check_message(const Envelope& got) {
  std::string bytes;
  encode(bytes, got.message);
  std::string_view rest = bytes;
  Envelope again;
  require(next_envelope(rest, again) == Errc::ok && rest.empty(), "a message encodes");
  require(same(got.message, again.message), "a message keeps its fields");
}

void check_limits(const Envelope& got) {
  require(got.message.type.size() <= kTypeBytesMax, "type");
  require(got.message.id.size() <= kEntityIdBytesMax, "id");
  require(got.message.method.size() <= kMethodBytesMax, "method");
  require(got.message.headers.size() <= kHeadersBytesMax, "headers");
  require(got.message.time_left_ms <= kTimeLeftMsMax, "time left");
}

void check_headers(std::string_view raw) {
  if (raw.empty()) return;
  require(is_header_map(raw), "accepted headers are one map");
  const Headers headers = parse_headers(raw);
  within_budget(raw, [&] { return parse_chain(headers.chain); });
  require(parse_headers(with_repeat(raw)).operation == headers.operation,
          "an added header leaves the others");
  const auto parent = parse_traceparent(headers.traceparent.value_or(""));
  if (!parent) return;
  const std::string replaced = with_new_parent(raw, parent->text());
  const auto again = parse_traceparent(parse_headers(replaced).traceparent.value_or(""));
  require(again && again->text() == parent->text(), "a trace parent keeps its meaning");
}

void check_stable(const Envelope& envelope) {
  std::string once, twice;
  std::string_view rest = envelope.raw;
  if (within_budget(envelope.raw, [&] { return test::recode(rest, once); }) != Errc::ok) return;
  accepted_kinds.set(static_cast<std::size_t>(envelope.kind));
  rest = once;
  require(test::recode(rest, twice) == Errc::ok && rest.empty(), "an envelope encodes");
  require(once == twice, "an envelope keeps its meaning");
}

// These two travel as bytes inside envelopes, and are decoded later.
void check_contents(std::string_view bytes) {
  Changes changes;
  within_budget(bytes, [&] { return decode_changes(bytes, changes); });
  ShardRecords records, again;
  if (within_budget(bytes, [&] { return decode_records(bytes, records); }) != Errc::ok) return;
  const std::vector<std::string> chunks = encode_records(records);
  for (const std::string& chunk : chunks)
    require(decode_records(chunk, again) == Errc::ok, "records encode");
  require(encode_records(again) == chunks, "records keep their meaning");
}

void check_diagnosis(std::string_view bytes) {
  const std::string text = diagnose(bytes);
  require(text.size() <= kTextBytesMax && valid_utf8(text), "a diagnosis can be sent");
}

}  // namespace

void check_input(std::string_view input) {
  check_contents(input);
  std::string_view rest = input;
  while (!rest.empty()) {
    const std::string_view before = rest;
    const std::size_t allocated = allocated_bytes();
    Envelope envelope;
    const Errc error = next_envelope(rest, envelope);
    require(allocated_bytes() == allocated, "splitting a frame allocates nothing");
    require(rest.size() < before.size(), "an envelope is taken off");
    require(error != Errc::malformed || rest.empty(), "nothing is read behind a bad envelope");
    if (error == Errc::malformed) check_diagnosis(before);
    if (error != Errc::ok) continue;
    require(before.substr(0, envelope.raw.size()) == envelope.raw, "raw is the envelope");
    if (envelope.kind == Kind::tell || envelope.kind == Kind::ask) {
      check_limits(envelope);
      check_message(envelope);
      check_headers(envelope.message.headers);
    }
    check_stable(envelope);
  }
}

void check_reach() {
  for (std::size_t kind = 0; kind < accepted_kinds.size(); ++kind) {
    const std::string bare{'\x93', static_cast<char>(kind), '\0', '\xc0'};
    std::string_view rest = bare;
    Envelope envelope;
    require(accepted_kinds[kind] || next_envelope(rest, envelope) == Errc::unknown_kind,
            "an input has a valid envelope of kind " + std::to_string(kind));
  }
}

}  // namespace shardbus::fuzz
