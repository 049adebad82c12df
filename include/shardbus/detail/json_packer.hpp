// From JSON to MessagePack, for the library, the gateway and the programs. Not part of the API.
#pragma once

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/export.hpp"

namespace shardbus::detail {

enum class JsonObjects : std::uint8_t {
  plain,          // every object is a map, and its keys are not compared
  forms,          // $bin, $str, $ext, $float and $map are read, and a repeated key is refused
  literal_forms,  // the same, but only $map may hold forms, and the type of $ext wraps at 64 bits
};

// Takes the tokens of one JSON value and builds no tree. The library does not depend on a JSON
// parser, so the caller scans the text, limits its depth and words the errors. The names and the
// results are those that nlohmann's sax_parse expects.
class JsonPacker {
 public:
  enum class Fault : std::uint8_t { repeated_key, extension_type, form_content };

  JsonPacker(JsonObjects objects, std::size_t size_hint) : objects_(objects) {
    out_.reserve(size_hint);
  }

  bool null() { return fixed('\xc0', 0, 0); }
  bool boolean(bool value) { return fixed(value ? '\xc3' : '\xc2', 0, 0); }
  // msgpack-cxx would pack 1.0 as the integer 1, which is another value to a typed receiver.
  bool real(double value) { return fixed('\xcb', std::bit_cast<std::uint64_t>(value), 8); }
  // Adds a value that consists of `head` and the lowest `width` bytes of `bits`.
  bool fixed(char head, std::uint64_t bits, unsigned width) {
    out_ += head;
    while (width-- > 0) out_ += static_cast<char>(bits >> (8 * width));
    return counted();
  }
  SHARDBUS_EXPORT bool number_integer(std::int64_t value);
  SHARDBUS_EXPORT bool number_unsigned(std::uint64_t value);
  SHARDBUS_EXPORT bool string(std::string_view value);
  SHARDBUS_EXPORT bool binary(std::string_view value);
  bool binary(const std::vector<std::uint8_t>& /*never in JSON*/) { return false; }
  SHARDBUS_EXPORT bool key(std::string_view name);
  // Starts an array or an object.
  SHARDBUS_EXPORT bool open();
  SHARDBUS_EXPORT bool end_array();
  // False: see fault(). After a wrong form, further tokens may follow to find other faults.
  SHARDBUS_EXPORT bool end_object();

  // The key that is repeated, or else the name of the form whose content is wrong.
  [[nodiscard]] const std::string& bad_key() const { return bad_key_; }
  [[nodiscard]] Fault fault() const { return fault_; }
  [[nodiscard]] std::size_t depth() const { return depth_; }
  std::string take() { return std::move(out_); }

 private:
  struct Key {
    std::size_t start, size;  // in `out_`
  };
  struct Level {
    std::size_t start = 0;
    std::uint32_t items = 0;
    std::uint32_t forms_before = 0;
  };

  bool counted() {
    ++level_.items;
    return true;
  }
  [[nodiscard]] std::string_view text_of(Key name) const {
    return {out_.data() + name.start, name.size};
  }
  void leave();
  bool close(bool is_map);
  bool close_form();
  bool add_scalar(std::string_view form, std::string_view packed);
  bool add_pairs(std::string_view packed);

  JsonObjects objects_;
  std::string out_;
  Level level_;
  std::vector<Level> outer_;  // the containers around `level_`
  std::vector<Key> keys_;     // of all open objects
  std::size_t depth_ = 0;
  std::uint32_t forms_ = 0;
  std::string bad_key_;
  Fault fault_ = Fault::form_content;
};

}  // namespace shardbus::detail
