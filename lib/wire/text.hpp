// UTF-8 of the wire's str fields.
#pragma once

#include <string>
#include <string_view>

namespace shardbus::wire {

// Strings reach clients whose decoders throw on broken UTF-8, so none may pass a node.
bool valid_long_utf8(std::string_view text) noexcept;
inline bool valid_utf8(std::string_view text) noexcept {
  constexpr std::size_t kShort = 8;  // names of types and methods mostly are
  if (text.size() > kShort) return valid_long_utf8(text);
  unsigned char seen = 0;
  for (const char one : text) seen |= static_cast<unsigned char>(one);
  return seen < 0x80 || valid_long_utf8(text);
}

// `text` as it may be sent: valid, at most kTextBytesMax long, cut between characters. Bytes that
// are not UTF-8 become '?'. `scratch` holds the result where it differs from the input.
std::string_view clean_text(std::string_view text, std::string& scratch);
// Replaces each byte that is not part of a UTF-8 character by \xNN.
std::string as_utf8(std::string_view bytes);

}  // namespace shardbus::wire
