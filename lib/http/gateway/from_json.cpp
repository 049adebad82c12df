#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <limits>
#include <nlohmann/json.hpp>

#include "http/gateway/json.hpp"
#include "http/text.hpp"
#include "wire/limits.hpp"

namespace shardbus::http {

namespace {

std::string significant_digits(std::string_view number) {
  std::string digits;
  for (const char c : number.substr(0, number.find_first_of("eE"))) {
    if (c >= (digits.empty() ? '1' : '0') && c <= '9') digits += c;
  }
  return digits.erase(digits.find_last_not_of('0') + 1);
}

// Whether printing the double gives the digits back. So 0.1 passes, as does any printed double.
// Only the `shortest` digits show that a whole number was printed from a double.
bool keeps_digits(double value, std::string_view text, bool shortest) {
  const std::string digits = significant_digits(text);
  std::array<char, 800> buffer;
  const auto prints_them = [&](auto... precision) {
    const auto end = std::to_chars(buffer.data(), buffer.data() + buffer.size(), value,
                                   std::chars_format::scientific, precision...);
    return end.ec == std::errc() && significant_digits({buffer.data(), end.ptr}) == digits;
  };
  return prints_them() || (!shortest && digits.size() < buffer.size() &&
                           prints_them(static_cast<int>(digits.size()) - 1));
}

// Receives the events of nlohmann's parser.
class JsonPacker {
 public:
  bool null() { return add(msgpack::type::nil_t()); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(std::int64_t value) { return add(value); }
  bool number_unsigned(std::uint64_t value) { return add(value); }
  bool number_float(double value, const std::string& text) {
    const bool whole = text.find_first_not_of("-0123456789") == std::string::npos;
    if (whole && !keeps_digits(value, text, true))
      return refuse(excerpt(text) + " fits no 64-bit integer; send it as a string");
    if (!keeps_digits(value, text, false))
      return refuse(excerpt(text) + " would be rounded as a double; send it as a string");
    add_double(value);
    return counted();
  }
  bool string(const std::string& value) { return add(value); }
  bool binary(const nlohmann::json::binary_t& /*never in JSON*/) { return false; }
  bool key(const std::string& name) {
    out.add(name);
    keys_.push_back({out.bytes.size() - name.size(), name.size()});
    return true;
  }
  bool start_array(std::size_t /*unknown*/) { return open(); }
  bool start_object(std::size_t /*unknown*/) { return open(); }
  bool end_array() {
    Packed head;
    head.packer().pack_array(levels_[depth_].items);
    return close(head);
  }
  bool end_object() {
    const auto first = keys_.end() - levels_[depth_].items;
    if (levels_[depth_].items == 1 && is_form(text_of(*first))) return close_form();
    std::sort(first, keys_.end(), [this](Key a, Key b) { return text_of(a) < text_of(b); });
    const auto twice = std::adjacent_find(
        first, keys_.end(), [this](Key a, Key b) { return text_of(a) == text_of(b); });
    if (twice != keys_.end())
      return refuse("the key '" + excerpt(text_of(*twice)) + "' appears twice; remove one");
    keys_.erase(first, keys_.end());
    Packed head;
    head.packer().pack_map(levels_[depth_].items);
    return close(head);
  }
  bool parse_error(std::size_t /*at*/, const std::string& /*token*/, const std::exception& error) {
    std::string_view text = error.what();
    take_until(text, ' ');  // the library's error number
    return refuse("not JSON: " + excerpt(text));
  }

  Packed out;
  std::string fault;

 private:
  struct Key {
    std::size_t start, size;  // in `out`
  };
  struct Level {
    std::size_t start = 0;
    std::uint32_t items = 0;
  };

  [[nodiscard]] std::string_view text_of(Key name) const {
    return {out.bytes.data() + name.start, name.size};
  }
  bool refuse(std::string why) {
    fault = std::move(why);
    return false;
  }
  bool counted() {
    ++levels_[depth_].items;
    return true;
  }
  template <class Value>
  bool add(const Value& value) {
    out.add(value);
    return counted();
  }
  // msgpack-cxx would pack 1.0 as the integer 1.
  void add_double(double value) {
    out.bytes += '\xcb';
    for (int shift = 56; shift >= 0; shift -= 8)
      out.bytes += static_cast<char>(std::bit_cast<std::uint64_t>(value) >> shift);
  }
  bool open() {
    if (depth_ == wire::kDepthMax)
      return refuse("the JSON is nested more than " + std::to_string(depth_) + " deep; flatten it");
    levels_[++depth_] = {out.bytes.size(), 0};
    out.bytes += '\0';  // enough for the head of a small container
    return true;
  }
  bool close(const Packed& head) {
    out.bytes.replace(levels_[depth_--].start, 1, head.bytes);
    return counted();
  }

  bool close_form() {
    const std::string form(text_of(keys_.back()));
    const std::string packed = out.bytes.substr(keys_.back().start + form.size());
    keys_.pop_back();
    out.bytes.resize(levels_[depth_--].start);
    if (form == "$map")
      return add_pairs(packed) ? counted() : refuse("$map takes [[key, value], ...]");
    return add_scalar(form, *msgpack::unpack(packed.data(), packed.size())) && counted();
  }
  bool add_scalar(const std::string& form, msgpack::object value) {
    std::int8_t type = 0;
    if (form == "$ext") {
      try {
        std::tie(type, value) = value.as<std::pair<std::int8_t, msgpack::object>>();
      } catch (const msgpack::type_error&) {
        return refuse(R"($ext takes [type, "hex"] with a type of -128 to 127)");
      }
    }
    const auto text = value.type == msgpack::type::STR ? value.as<std::string_view>() : "?";
    if (form == "$float") {
      using Limits = std::numeric_limits<double>;
      const double infinity = text == "inf" ? Limits::infinity() : -Limits::infinity();
      add_double(text == "nan" ? Limits::quiet_NaN() : infinity);
      return text == "nan" || text == "inf" || text == "-inf" ||
             refuse(R"($float takes "nan", "inf" or "-inf")");
    }
    const std::optional<std::string> bytes = from_hex(text);
    if (!bytes) return refuse(form + " takes a string of two hexadecimal digits for each byte");
    const auto size = static_cast<std::uint32_t>(bytes->size());
    if (form == "$ext") out.packer().pack_ext(size, type);
    if (form == "$bin") out.packer().pack_bin(size);
    if (form == "$str") out.packer().pack_str(size);
    out.bytes += *bytes;
    return true;
  }
  // An array of pairs is a map but for its heads.
  bool add_pairs(std::string_view packed) {
    const auto head = static_cast<unsigned char>(packed[0]);
    const bool small = (head & 0xf0) == 0x90;
    if (!small && head != 0xdc && head != 0xdd) return false;
    std::size_t at = small ? 1 : (head == 0xdc ? 3 : 5);
    out.bytes += static_cast<char>(small ? head - 0x10 : head + 2);
    out.bytes += packed.substr(1, at - 1);
    for (msgpack::null_visitor skip; at < packed.size();) {
      const std::size_t start = at + 1;
      if (packed[at] != '\x92' || !msgpack::parse(packed.data(), packed.size(), at, skip))
        return false;
      out.bytes += packed.substr(start, at - start);
    }
    return true;
  }

  std::array<Level, wire::kDepthMax + 1> levels_{};
  std::size_t depth_ = 0;
  std::vector<Key> keys_;  // of all open objects
};

}  // namespace

Result<std::string> from_json(std::string_view text) {
  if (text.empty()) return std::string("\xc0");
  // The parser would take it for the end.
  if (text.find('\0') != std::string_view::npos)
    return Status(Errc::invalid_argument, "not JSON: it has a zero byte; send uncompressed UTF-8");
  JsonPacker packer;
  if (!nlohmann::json::sax_parse(text, &packer))
    return Status(Errc::invalid_argument, packer.fault);
  return std::move(packer.out.bytes);
}

bool is_json(std::string_view text) {
  return nlohmann::json::accept(text);
}

}  // namespace shardbus::http
