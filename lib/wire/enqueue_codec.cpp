#include "wire/enqueue_codec.hpp"

#include "base/hash.hpp"
#include "wire/fields.hpp"
#include "wire/headers.hpp"

namespace shardbus::wire {
namespace {

// The map of the wanted entries, behind `first`, which is one packed entry or empty.
template <class Wanted>
std::string select_headers(std::string first, std::string_view headers, Wanted wanted) {
  std::size_t count = first.empty() ? 0 : 1;
  Cursor in(headers);
  for (std::uint32_t pairs = in.map(); pairs > 0; --pairs) {
    const std::string_view key = in.raw();
    const std::string_view value = in.raw();
    if (!in.ok() || !wanted(Cursor(key).bytes(kHeadersBytesMax))) continue;
    first.append(key).append(value);
    ++count;
  }
  std::string out;
  Writer(out).map(count);
  return out.append(first);
}

Cursor header_value(std::string_view headers, std::string_view name) {
  Cursor in(headers);
  for (std::uint32_t pairs = in.map(); pairs > 0 && in.ok(); --pairs) {
    if (Cursor(in.raw()).bytes(kHeadersBytesMax) == name) return in;
    in.skip();
  }
  return Cursor({});
}

// The result is stored, so it must never change.
std::string operation_in_queue(std::string_view type, std::string_view operation) {
  constexpr std::size_t kSuffixBytes = 17;
  const std::uint64_t hash = fnv1a64(operation, fnv1a64_add(fnv1a64(type), '\xff'));
  std::string out = std::string(operation.substr(0, kOperationBytesMax - kSuffixBytes)) + "@";
  for (int shift = 60; shift >= 0; shift -= 4) out += "0123456789abcdef"[(hash >> shift) & 15];
  return out;
}

}  // namespace

std::string packed(const EnqueueRequest& request) {
  std::string out;
  Writer to(out);
  to.array(2);
  to.str(request.type);
  to.bin(request.payload);
  return out;
}

std::optional<EnqueueRequest> parse_enqueue_request(std::string_view payload) {
  EnqueueRequest request;
  Cursor in(payload);
  read_array(in, 2, [&] {
    request.type = in.text(kTypeBytesMax);
    if (!in.take_nil()) request.payload = in.bytes(kPayloadBytesMax);
  });
  return in.ok() && !request.type.empty() ? std::optional(request) : std::nullopt;
}

std::string headers_for_receiver(std::string_view callers) {
  const bool has_operation = parse_headers(callers).operation.has_value();
  return select_headers({}, callers, [has_operation](std::string_view key) {
    return key == "op"
               ? has_operation
               : !key.starts_with('$') || key == "$from" || key == "$unset" || key == "$json";
  });
}

std::string headers_for_queue(std::string_view callers, const QueueTarget& target) {
  std::string entry;
  Writer to(entry);
  to.str("$to");
  to.array(2);
  to.str(target.type);
  to.bin(target.headers);
  std::string out = select_headers(std::move(entry), callers, [](std::string_view key) {
    return key == "$keep" || key == "$repeat" || key == "$chain" || key == "traceparent" ||
           key == "tracestate";
  });
  if (const auto operation = parse_headers(callers).operation)
    out = with_operation(out, operation_in_queue(target.type, *operation));
  return out;
}

std::optional<QueueTarget> parse_queue_target(std::string_view headers) {
  QueueTarget target;
  Cursor in = header_value(headers, "$to");
  read_array(in, 2, [&] {
    target.type = in.text(kTypeBytesMax);
    target.headers = in.bytes(kHeadersBytesMax);
  });
  return in.ok() ? std::optional(target) : std::nullopt;
}

std::string with_stored_mark(std::string_view headers, std::int64_t released_ms) {
  std::string entry;
  Writer to(entry);
  to.str("$stored");
  to.array(2);
  to.uint(StoredMark::kVersion);
  to.uint(static_cast<std::uint64_t>(released_ms));
  return select_headers(std::move(entry), headers,
                        [](std::string_view key) { return key != "$stored"; });
}

StoredMark parse_stored_mark(std::string_view headers) {
  Cursor in = header_value(headers, "$stored");
  const bool complete = in.array() >= 2;
  const StoredMark mark{in.uint(), static_cast<std::int64_t>(in.uint())};
  return complete && in.ok() ? mark : StoredMark{0};
}

}  // namespace shardbus::wire
