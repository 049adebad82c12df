// Payloads as JSON, in the forms of lib/docs/entities/values.md.
#pragma once

#include <msgpack.hpp>
#include <string>
#include <string_view>

#include "shardbus/status.hpp"

namespace shardbus::http {

// Builds no tree, so its memory is in proportion to the text. An empty text is nil.
// Errors: invalid_argument, also for a repeated key and a number that would be rounded.
// JavaScript prints the double 1e20 as an integer. With `wide`, such an integer beyond 64 bits is
// read as that double, and sets it.
Result<std::string> from_json(std::string_view text, bool* wide = nullptr);
[[nodiscard]] bool is_json(std::string_view text);

// Errors: decode_failed.
Result<msgpack::object_handle> unpack_reply(std::string_view payload);
// One line of UTF-8. Errors: decode_failed.
Result<std::string> to_json(std::string_view payload);
void append_json(std::string& out, const msgpack::object& value);
// Bytes that are not UTF-8 appear as \xNN.
std::string json_string(std::string_view bytes);

struct Packed {
  void write(const char* data, std::size_t size) { bytes.append(data, size); }
  msgpack::packer<Packed> packer() { return {*this}; }
  template <class... Values>
  void add(const Values&... values) {
    (packer().pack(values), ...);
  }
  void add_binary(std::string_view data) {
    packer().pack_bin(static_cast<std::uint32_t>(data.size()));
    bytes += data;
  }

  std::string bytes;
};

}  // namespace shardbus::http
