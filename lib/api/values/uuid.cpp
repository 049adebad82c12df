#include "shardbus/uuid.hpp"

#include <charconv>

#include "api/values/tree.hpp"

namespace shardbus {
namespace {

bool dash_before(std::size_t byte) {
  return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

}  // namespace

Result<Uuid> Uuid::parse(std::string_view text) {
  Uuid uuid;
  bool valid = text.size() == 36;
  const char* at = text.data();
  for (std::size_t i = 0; valid && i < uuid.bytes.size(); ++i, at += 2) {
    if (dash_before(i)) valid = *at++ == '-';
    valid = valid && std::from_chars(at, at + 2, uuid.bytes[i], 16).ptr == at + 2;
  }
  if (valid) return uuid;
  return Status(Errc::invalid_argument, "\"" + std::string(text.substr(0, 64)) +
                                            "\" is not a UUID of 8-4-4-4-12 hexadecimal digits");
}

std::string Uuid::text() const {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    if (dash_before(i)) text += '-';
    text += {kDigits[bytes[i] / 16], kDigits[bytes[i] % 16]};
  }
  return text;
}

Uuid detail::PlainForm<Uuid>::read(const msgpack::object& object) {
  if (object.type == msgpack::type::BIN && object.via.bin.size == sizeof(Uuid))
    return {object.as<decltype(Uuid::bytes)>()};
  const Result<Uuid> uuid = Uuid::parse(text_of(object));
  if (!uuid) throw msgpack::type_error();
  return *uuid;
}

}  // namespace shardbus
