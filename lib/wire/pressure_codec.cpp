#include "wire/pressure_codec.hpp"

#include "wire/fields.hpp"

namespace shardbus::wire {

void encode(std::string& out, const PressureReport& report) {
  Writer to(out);
  to.envelope(Kind::pressure, 1);
  to.array(static_cast<std::uint32_t>(report.notices.size()));
  for (const PressureNotice& notice : report.notices) {
    to.array(3);
    to.str(notice.type);
    notice.id.has_value() ? to.bin(*notice.id) : to.nil();
    to.uint(static_cast<std::uint64_t>(notice.level));
  }
}

Errc decode(const Envelope& in, PressureReport& out) {
  Cursor from = body_of(in, 1);
  out.notices.clear();
  for (std::uint32_t left = from.array(kPressureNoticesMax); left > 0 && from.ok(); --left) {
    PressureNotice& notice = out.notices.emplace_back();
    read_array(from, 3, [&] {
      notice.type = from.text(kTypeBytesMax);
      if (!from.take_nil()) notice.id = from.bytes(kEntityIdBytesMax);
      notice.level =
          static_cast<Pressure>(from.uint(static_cast<std::uint64_t>(Pressure::overflow)));
    });
  }
  return from.error();
}

}  // namespace shardbus::wire
