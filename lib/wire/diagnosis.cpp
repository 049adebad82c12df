#include "wire/diagnosis.hpp"

#include <array>
#include <span>

#include "wire/cursor.hpp"
#include "wire/fields.hpp"
#include "wire/limits.hpp"

namespace shardbus::wire {
namespace {

struct ExpectedField {
  std::string_view name;
  std::string_view expected;
  void (*read)(Cursor&);
};

void check_bytes_or_nil(Cursor& in) {
  if (!in.take_nil()) (void)in.bytes(kFrameBytesMax);
}
void check_generation(Cursor& in) {
  (void)read_generation(in);
}
void check_text(Cursor& in) {
  (void)in.text(kFrameBytesMax);
}
void check_type(Cursor& in) {
  if (in.text(kFrameBytesMax).empty()) in.fail();
}
void check_headers(Cursor& in) {
  if (!in.take_nil()) in.skip(std::uint64_t{2} * in.map());
}

constexpr std::array<ExpectedField, 3> kPrefixFields{{
    {"kind", "a non-negative integer", [](Cursor& in) { (void)in.uint(); }},
    {"flags", "an integer of 32 bits", [](Cursor& in) { (void)in.narrow<std::uint32_t>(); }},
    {"correlation", "nil, an integer, str or bin of at most 40 bytes, or a reply port",
     [](Cursor& in) { (void)read_correlation(in); }},
}};
constexpr std::array<ExpectedField, 9> kMessageFields{{
    {"type", "a non-empty UTF-8 str", check_type},
    {"id", "str or bin", [](Cursor& in) { (void)in.bytes(kFrameBytesMax); }},
    {"method", "a UTF-8 str", check_text},
    {"generation", "nil or [term, key, counter]", check_generation},
    {"sender_generation", "nil or [term, key, counter]", check_generation},
    {"time_left_ms", "a non-negative integer", [](Cursor& in) { (void)in.uint(); }},
    {"hops", "an integer of 0 to 255", [](Cursor& in) { (void)in.narrow<std::uint8_t>(); }},
    {"headers", "nil or a map of limited depth", check_headers},
    {"payload", "nil or bin that holds the packed value", check_bytes_or_nil},
}};
constexpr std::array<ExpectedField, 1> kReplyFields{
    {{"payload", "nil or bin that holds the packed value", check_bytes_or_nil}}};
constexpr std::array<ExpectedField, 2> kErrorFields{{
    {"code", "an integer of 1 to 65535", [](Cursor& in) { (void)read_code(in); }},
    {"text", "a UTF-8 str", check_text},
}};

std::string_view found_type(const Cursor& in) {
  if (in.remaining() == 0) return "the end of the frame";
  const auto head = static_cast<unsigned char>(*in.at());
  if (head < 0x80 || head >= 0xe0 || (head >= 0xcc && head <= 0xd3)) return "an integer";
  if (head < 0x90 || head >= 0xde) return "a map";
  if (head < 0xa0 || head >= 0xdc) return "an array";
  if (head < 0xc0 || head >= 0xd9) return "a str";
  if (head == 0xc0) return "nil";
  if (head == 0xc2 || head == 0xc3) return "a boolean";
  if (head >= 0xc4 && head <= 0xc6) return "a bin";
  return head == 0xca || head == 0xcb ? "a float" : "an ext or reserved value";
}

// Empty if the fields that are present are right, and at least `required` are.
std::string check_fields(Cursor& in, std::uint32_t& left, std::span<const ExpectedField> fields,
                         std::size_t required) {
  for (std::size_t i = 0; i < fields.size(); ++i, --left) {
    const std::string name = "`" + std::string(fields[i].name) + "`";
    if (left == 0) return i < required ? name + " is missing" : "";
    const std::string_view found = found_type(in);
    fields[i].read(in);
    if (!in.stopped()) continue;
    return name + " must be " + std::string(fields[i].expected) + "; found " + std::string(found);
  }
  return {};
}

std::string check_envelope(Cursor in) {
  const std::string_view found = found_type(in);
  std::uint32_t left = in.array();
  if (in.stopped()) {
    return found == "an array" ? "the frame ends inside it"
                               : "expected a MessagePack array; found " + std::string(found);
  }
  const std::uint64_t kind = Cursor(in).uint();
  std::string problem = check_fields(in, left, kPrefixFields, kPrefixFields.size());
  if (!problem.empty()) return problem;
  const auto is = [kind](Kind one) { return kind == static_cast<std::uint64_t>(one); };
  if (is(Kind::tell) || is(Kind::ask)) problem = check_fields(in, left, kMessageFields, 3);
  if (is(Kind::reply)) problem = check_fields(in, left, kReplyFields, 0);
  if (is(Kind::error)) problem = check_fields(in, left, kErrorFields, 1);
  return problem.empty() ? "an element is cut short or nested too deeply" : problem;
}

}  // namespace

std::string diagnose(std::string_view bytes) {
  return "not a valid envelope: " + check_envelope(Cursor(bytes));
}

}  // namespace shardbus::wire
