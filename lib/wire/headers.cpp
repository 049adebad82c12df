#include "wire/headers.hpp"

#include "wire/fields.hpp"
#include "wire/slot_id.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::wire {

namespace {

constexpr std::size_t kUsualEntryBytes = 48;

// The usual headers of an ask under a retry policy: a slot id, and then `$keep`.
constexpr std::string_view kBeforeSlotId = "\x82\xa2op\xc4\x12", kBeforeKeep = "\xa5$keep";

bool parse_retry_headers(std::string_view raw, Headers& out) {
  constexpr std::size_t kIdEnd = kBeforeSlotId.size() + kSlotIdBytes;
  if (raw.size() < kIdEnd || !raw.starts_with(kBeforeSlotId) ||
      !raw.substr(kIdEnd).starts_with(kBeforeKeep))
    return false;
  Cursor keep(raw.substr(kIdEnd + kBeforeKeep.size()));
  const auto keep_ms = keep.narrow<std::uint32_t>();
  if (!keep.ok()) return false;
  out.operation = raw.substr(kBeforeSlotId.size(), kSlotIdBytes);
  out.keep_ms = keep_ms;
  return true;
}

// The caller appends the value.
std::string with_header_key(std::string_view headers, std::string_view key) {
  std::string out;
  if (!headers.empty()) out.reserve(headers.size() + kUsualEntryBytes);
  Writer to(out);
  Cursor in(headers);
  to.map(headers.empty() ? 1 : in.map() + 1);
  to.raw({in.at(), in.remaining()});
  to.str(key);
  return out;
}

std::optional<Tries> read_tries(Cursor& in) {
  const std::uint32_t items = in.array();
  if (items < 3) return std::nullopt;
  Tries tries{in.narrow<std::uint32_t>(),
              {in.narrow<std::uint32_t>()},
              static_cast<std::int64_t>(in.uint())};
  if (!in.ok()) return std::nullopt;
  if (items > 3) read_lost_sessions(in, tries.deaths);
  return tries;
}

}  // namespace

Headers parse_headers(std::string_view raw) noexcept {
  Headers out;
  if (raw.empty() || parse_retry_headers(raw, out)) return out;
  Cursor in(raw);
  for (std::uint32_t pairs = in.map(); pairs > 0 && in.ok(); --pairs) {
    const std::string_view key = Cursor(in.raw()).bytes(kHeadersBytesMax);
    const std::string_view bytes = in.raw();
    Cursor value(bytes);
    if (key == "op" && !value.take_nil()) {
      const std::string_view id = value.bytes(kOperationBytesMax);
      out.bad_operation = !value.ok();
      if (!id.empty()) out.operation = id;
    } else if (key == "$chain") {
      out.chain = bytes;
    } else if (key == "$from") {
      out.from = bytes;
    } else if (key == "$repeat") {
      out.repeat = true;
    } else if (key == "$read") {
      out.read = true;
    } else if (key == "$outbox") {
      out.outbox = true;
    } else if (key == "$event") {
      out.event = value.bytes(kHeadersBytesMax);
    } else if (key == "$after") {
      out.after = value.bytes(kOperationBytesMax);
    } else if (key == "$reminder") {
      out.reminder = value.bytes(kHeadersBytesMax);
    } else if (key == "$act") {
      out.activation = value.uint();
    } else if (key == "traceparent") {
      out.traceparent = value.bytes(kHeadersBytesMax);
    } else if (key == "tracestate") {
      out.tracestate = value.bytes(kHeadersBytesMax);
    } else if (key == "$keep") {
      out.keep_ms = value.narrow<std::uint32_t>();
      if (!value.ok()) out.keep_ms = 0;
    } else if (key == "$timeline" && value.array() >= 2) {
      out.timeline = {value.uint(), value.uint()};
    } else if (key == "$redeliver") {
      out.redeliver = value.bytes(kOperationBytesMax);
    } else if (key == "$tell") {
      out.was_tell = true;
    } else if (key == "$interrupted") {
      out.interrupted = value.bytes(kHeadersBytesMax);
    } else if (key == "$json") {
      out.json = true;
      out.wide_integer = bytes == "\xa4wide";
    } else if (key == "$unset") {
      out.unset = bytes;
    } else if (key == "$undeclared") {
      out.undeclared = true;
    } else if (key == "$tries") {
      out.tries = read_tries(value);
    }
  }
  return out;
}

CallChain parse_chain(std::string_view raw) {
  CallChain chain;
  if (raw.empty()) return chain;
  Cursor in(raw);
  read_list(in, kChainBytesMax, chain, [&](ChainLink& link) {
    read_array(in, 3, [&] {
      read_type(in, link.type);
      link.id = in.bytes(kEntityIdBytesMax);
      link.turn = in.uint();
    });
  });
  if (!in.ok()) chain.clear();
  return chain;
}

std::optional<ChainLink> parse_from(std::string_view raw) {
  ChainLink from;
  Cursor in(raw);
  read_array(in, 2, [&] {
    read_type(in, from.type);
    from.id = in.bytes(kEntityIdBytesMax);
  });
  return in.ok() ? std::optional(from) : std::nullopt;
}

std::string_view direct_caller(std::string_view headers) {
  constexpr std::size_t kOnlyKeyBytes = 7;  // see are_plain
  if (headers.empty()) return {};
  std::string_view from;
  if (are_plain(headers)) {
    from = headers.substr(kOnlyKeyBytes);
  } else if (const Headers all = parse_headers(headers); !all.outbox) {
    from = all.from;
  }
  Cursor in(from);
  return in.array() > 0 ? in.text(kTypeBytesMax) : std::string_view();
}

std::string with_from(std::string_view headers, std::string_view type, std::string_view id,
                      std::size_t limit) {
  if (!headers.empty() && (!is_header_map(headers) || !parse_headers(headers).from.empty()))
    return std::string(headers);
  std::string out = with_header_key(headers, "$from");
  Writer to(out);
  to.array(2);
  to.str(type);
  to.bin(id);
  if (out.size() > limit) out = headers;
  return out;
}

bool is_header_map(std::string_view raw) noexcept {
  Cursor head(raw);
  (void)head.map();
  Cursor whole(raw);
  return raw.size() <= kHeadersBytesMax && head.ok() && whole.raw().size() == raw.size();
}

std::string with_operation(std::string_view headers, std::string_view operation) {
  if (parse_headers(headers).operation) return std::string(headers);
  std::string out = with_header_key(headers, "op");
  Writer(out).bin(operation);
  return out;
}

std::string with_repeat(std::string_view headers) {
  std::string out = with_header_key(headers, "$repeat");
  Writer(out).boolean(true);
  return out;
}

std::string with_outbox(std::string_view headers, std::string_view after) {
  std::string out = with_header_key(headers, "$outbox");
  Writer(out).boolean(true);
  if (after.empty()) return out;
  out = with_header_key(out, "$after");
  Writer(out).bin(after);
  return out;
}

std::string with_tries(std::string_view headers, const Tries& tries) {
  std::string others;
  others.reserve(headers.size());
  std::size_t count = 0;
  Cursor in(headers);
  for (std::uint32_t pairs = in.map(); pairs > 0 && in.ok(); --pairs) {
    const std::string_view key = in.raw();
    const std::string_view value = in.raw();
    if (Cursor(key).bytes(kHeadersBytesMax) == "$tries") continue;
    others.append(key).append(value);
    ++count;
  }
  std::string out;
  out.reserve(others.size() + kUsualEntryBytes);
  Writer to(out);
  to.map(count + 1);
  to.raw(others);
  to.str("$tries");
  to.array(tries.deaths.names_sessions() ? 4 : 3);
  to.uint(tries.failures);
  to.uint(tries.deaths.count);
  to.uint(static_cast<std::uint64_t>(tries.due_ms));
  if (tries.deaths.names_sessions()) write_lost_sessions(to, tries.deaths);
  return out;
}

std::string with_slot_id(std::string_view headers, std::string_view id, std::uint64_t keep_ms) {
  if (!headers.empty()) return with_keep(with_operation(headers, id), keep_ms);
  std::string out;
  out.reserve(kUsualEntryBytes);
  out.append(kBeforeSlotId).append(id).append(kBeforeKeep);
  Writer(out).uint(keep_ms);
  return out;
}

std::string with_keep(std::string_view headers, std::uint64_t keep_ms) {
  std::string out = with_header_key(headers, "$keep");
  Writer(out).uint(keep_ms);
  if (out.size() > kHeadersBytesMax) out = headers;
  return out;
}

std::string with_timeline(std::string_view headers, std::uint64_t database, std::uint64_t number) {
  std::string out = with_header_key(headers, "$timeline");
  Writer to(out);
  to.array(2);
  to.uint(database);
  to.uint(number);
  if (out.size() > kHeadersBytesMax) out = headers;
  return out;
}

std::string with_reminder(std::string_view headers, std::string_view name) {
  std::string out = with_header_key(headers, "$reminder");
  Writer(out).bin(name);
  return out;
}

std::string with_text_header(std::string_view headers, std::string_view key,
                             std::string_view text) {
  std::string out = with_header_key(headers, key);
  Writer(out).str(text);
  return out;
}

std::string with_chain(std::string_view headers, const CallChain& chain) {
  if (!parse_headers(headers).chain.empty()) return std::string(headers);
  constexpr std::size_t kLinkOverhead = 16;
  std::size_t first = chain.size();
  for (std::size_t bytes = 0; first > 0; --first) {
    bytes += chain[first - 1].type.size() + chain[first - 1].id.size() + kLinkOverhead;
    if (bytes > kChainBytesMax) break;
  }
  std::string out = with_header_key(headers, "$chain");
  Writer to(out);
  to.array(chain.size() - first);
  for (std::size_t i = first; i < chain.size(); ++i) {
    to.array(3);
    to.str(chain[i].type);
    to.bin(chain[i].id);
    to.uint(chain[i].turn);
  }
  return out;
}

}  // namespace shardbus::wire
