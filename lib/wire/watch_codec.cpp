#include "wire/watch_codec.hpp"

#include "wire/fields.hpp"

namespace shardbus::wire {
namespace {

constexpr std::size_t kWatchCursorBytesMax = 64;

}  // namespace

std::string packed(const WatchRequest& request) {
  std::string out;
  Writer to(out);
  to.array(4);
  to.str(request.type);
  to.str(request.method);
  to.bin(request.payload);
  request.cursor.empty() ? to.nil() : to.bin(request.cursor);
  return out;
}

std::string packed(const WatchAnswer& answer) {
  std::string out;
  Writer to(out);
  to.array(2);
  to.bin(answer.cursor);
  answer.value ? to.bin(*answer.value) : to.nil();
  return out;
}

std::string packed(const WatchCursor& cursor) {
  std::string out;
  for (const std::uint64_t field : {cursor.node, cursor.feed, cursor.awaits, cursor.hash}) {
    for (int shift = 56; shift >= 0; shift -= 8) out.push_back(static_cast<char>(field >> shift));
  }
  return out;
}

std::optional<WatchRequest> parse_watch_request(std::string_view payload) {
  WatchRequest request;
  Cursor in(payload);
  read_array(in, 4, [&] {
    request.type = in.text(kTypeBytesMax);
    request.method = in.text(kMethodBytesMax);
    if (!in.take_nil()) request.payload = in.bytes(kWatchedBytesMax);
    if (!in.take_nil()) request.cursor = in.bytes(kWatchCursorBytesMax);
  });
  // A request for events has an error of its own for a wrong type.
  const bool fits =
      request.reads_events() || (request.names_entity_type() && !request.method.starts_with('$'));
  return in.ok() && fits ? std::optional(request) : std::nullopt;
}

std::optional<WatchAnswer> parse_watch_answer(std::string_view payload) {
  WatchAnswer answer;
  Cursor in(payload);
  read_array(in, 2, [&] {
    answer.cursor = in.bytes(kWatchCursorBytesMax);
    if (!in.take_nil()) answer.value = in.bytes(kPayloadBytesMax);
  });
  return in.ok() ? std::optional(answer) : std::nullopt;
}

WatchCursor parse_watch_cursor(std::string_view bytes) {
  if (bytes.size() != 32) return {};
  const auto field = [&](std::size_t index) { return load_big_endian(&bytes[8 * index], 8); };
  return {field(0), field(1), field(2), field(3)};
}

}  // namespace shardbus::wire
