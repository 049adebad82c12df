#include "wire/durable_codec.hpp"

#include "wire/fields.hpp"
#include "wire/headers.hpp"
#include "wire/lifecycle_codec.hpp"

namespace shardbus::wire {

namespace {

constexpr std::uint32_t kChangeItemsMax = 1U << 22;

void read_outbox_tell(Cursor& in, store::OutboxMessage& out) {
  read_array(in, 5, [&] {
    read_type(in, out.type);
    out.id = in.bytes(kEntityIdBytesMax);
    out.method = in.text(kMethodBytesMax);
    if (!in.take_nil()) out.headers = in.raw();
    out.payload = in.bytes(kPayloadBytesMax);
  });
  const bool headers_fit = out.headers.empty() || (out.headers.size() <= kUserHeadersBytesMax &&
                                                   is_header_map(out.headers));
  if (out.type.starts_with('$') || out.method.empty() || !headers_fit) in.fail();
}

void read_reminder_change(Cursor& in, Effect& out) {
  read_array(in, 6, [&] {
    out.kind =
        static_cast<Effect::Kind>(in.uint(static_cast<std::uint64_t>(Effect::Kind::cancel_timer)));
    read_timer(in, out.timer, kLongestReminder);
  });
  if (out.kind == Effect::Kind::passivate) in.fail();
  if (out.kind == Effect::Kind::set_timer && out.timer.method.empty()) in.fail();
}

void read_other_reply(Cursor& in, Changes::Reply& out) {
  read_array(in, 4, [&] {
    out.to.node = in.uint();
    out.to.slot = in.uint();
    out.reply.code = static_cast<Errc>(in.narrow<std::uint16_t>());
    out.reply.data = in.bytes(kChangeBytesMax);
  });
}

}  // namespace

void encode(std::string& out, const Part& part) {
  Writer to(out);
  to.envelope(Kind::part, 2);
  to.uint(part.turn);
  to.bin(part.bytes);
}

Errc decode(const Envelope& in, Part& out) {
  Cursor from = body_of(in, 2);
  out.turn = from.uint();
  out.bytes = from.bytes(kPayloadBytesMax);
  return from.error();
}

void encode(std::string& out, const Drop& drop) {
  Writer to(out);
  to.envelope(Kind::drop, 1);
  to.array(drop.activations.size());
  for (const std::uint64_t activation : drop.activations) to.uint(activation);
}

Errc decode(const Envelope& in, Drop& out) {
  Cursor from = body_of(in, 1);
  read_list(from, Drop::kActivationsMax, out.activations,
            [&](std::uint64_t& activation) { activation = from.uint(); });
  return from.error();
}

std::string encode_recovery(const Recovery& recovery, bool unfixed) {
  std::string out;
  Writer to(out);
  to.array(unfixed ? 6 : 5);
  to.uint(recovery.revision);
  to.uint(recovery.state.revision);
  to.uint(recovery.state.version);
  recovery.state.data ? to.bin(*recovery.state.data) : to.nil();
  to.array(recovery.events.size());
  for (const store::Event& event : recovery.events) {
    to.array(2);
    to.uint(event.version);
    to.bin(event.data);
  }
  if (unfixed) to.boolean(true);
  return out;
}

Errc decode_changes(std::string_view data, Changes& out) {
  Cursor in(data);
  const std::uint32_t known = std::clamp(Cursor(data).array(), 7U, 9U);
  read_array(in, known, [&] {
    out.version = in.narrow<std::uint32_t>();
    if (!in.take_nil()) out.state = std::make_shared<const std::string>(in.bytes(kChangeBytesMax));
    read_list(in, kChangeItemsMax, out.events,
              [&](std::string& event) { event = in.bytes(kChangeBytesMax); });
    out.erase = in.boolean();
    read_list(in, kChangeItemsMax, out.tells, [&](auto& tell) { read_outbox_tell(in, tell); });
    read_list(in, kChangeItemsMax, out.reminders,
              [&](auto& one) { read_reminder_change(in, one); });
    read_list(in, kChangeItemsMax, out.replies, [&](auto& one) { read_other_reply(in, one); });
    if (known > 7 && !in.take_nil()) out.view = in.bytes(kChangeBytesMax);
    if (known > 8) out.initial = std::make_shared<const std::string>(in.bytes(kChangeBytesMax));
  });
  return in.error();
}

}  // namespace shardbus::wire
