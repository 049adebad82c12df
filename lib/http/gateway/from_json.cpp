#include <algorithm>
#include <array>
#include <charconv>
#include <nlohmann/json.hpp>

#include "http/gateway/json.hpp"
#include "http/text.hpp"
#include "shardbus/detail/json_packer.hpp"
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

// Adds the gateway's limits, and its words for what is wrong.
class BodyPacker : public detail::JsonPacker {
 public:
  using JsonPacker::JsonPacker;

  bool number_float(double value, const std::string& text) {
    const bool whole = text.find_first_not_of("-0123456789") == std::string::npos;
    if (whole && (wide == nullptr || !keeps_digits(value, text, true)))
      return refuse(excerpt(text) + " fits no 64-bit integer; send it as a string");
    if (!keeps_digits(value, text, false))
      return refuse(excerpt(text) + " would be rounded as a double; send it as a string");
    if (whole) *wide = true;
    return real(value);
  }
  bool start_array(std::size_t /*unknown*/) {
    if (depth() < wire::kDepthMax) return open();
    return refuse("the JSON is nested more than " + std::to_string(depth()) + " deep; flatten it");
  }
  bool start_object(std::size_t unknown) { return start_array(unknown); }
  bool end_object() {
    if (JsonPacker::end_object()) return true;
    const std::string& name = bad_key();
    if (fault() == Fault::repeated_key)
      return refuse("the key '" + excerpt(name) + "' appears twice; remove one");
    if (name == "$map") return refuse("$map takes [[key, value], ...]");
    if (name == "$float") return refuse(R"($float takes "nan", "inf" or "-inf")");
    if (fault() == Fault::extension_type)
      return refuse(R"($ext takes [type, "hex"] with a type of -128 to 127)");
    return refuse(name + " takes a string of two hexadecimal digits for each byte");
  }
  bool parse_error(std::size_t /*at*/, const std::string& /*token*/, const std::exception& error) {
    std::string_view text = error.what();
    take_until(text, ' ');  // the library's error number
    return refuse("not JSON: " + excerpt(text));
  }

  std::string problem;
  bool* wide = nullptr;

 private:
  bool refuse(std::string why) {
    problem = std::move(why);
    return false;
  }
};

}  // namespace

Result<std::string> from_json(std::string_view text, bool* wide) {
  if (text.empty()) return std::string("\xc0");
  // The parser would take it for the end.
  if (text.find('\0') != std::string_view::npos)
    return Status(Errc::invalid_argument, "not JSON: it has a zero byte; send uncompressed UTF-8");
  // The hint is small, because a long text may be mostly white space.
  BodyPacker packer(detail::JsonObjects::forms, std::min<std::size_t>(text.size() / 2, 512));
  packer.wide = wide;
  if (!nlohmann::json::sax_parse(text, &packer))
    return Status(Errc::invalid_argument, packer.problem);
  return packer.take();
}

bool is_json(std::string_view text) {
  return nlohmann::json::accept(text);
}

}  // namespace shardbus::http
