#include <algorithm>
#include <array>
#include <charconv>
#include <limits>

#include "shardbus/detail/json_packer.hpp"
#include "shardbus/detail/json_writer.hpp"
#include "wire/writer.hpp"

namespace shardbus::detail {
namespace {

constexpr std::size_t kUsualNesting = 8;
constexpr std::size_t kUsualKeys = 32;

// Lets msgpack-cxx write the kinds of value that the wire's own writer lacks.
struct StringStream {
  void write(const char* data, std::size_t size) { bytes.append(data, size); }
  msgpack::packer<StringStream> packer() { return {*this}; }
  std::string& bytes;
};

}  // namespace

bool JsonPacker::number_integer(std::int64_t value) {
  StringStream{out_}.packer().pack_int64(value);
  return counted();
}

bool JsonPacker::number_unsigned(std::uint64_t value) {
  wire::Writer(out_).uint(value);
  return counted();
}

bool JsonPacker::string(std::string_view value) {
  wire::Writer(out_).str(value);
  return counted();
}

bool JsonPacker::binary(std::string_view value) {
  wire::Writer(out_).bin(value);
  return counted();
}

bool JsonPacker::key(std::string_view name) {
  wire::Writer(out_).str(name);
  if (objects_ == JsonObjects::plain) return true;
  keys_.reserve(kUsualKeys);
  keys_.push_back({out_.size() - name.size(), name.size()});
  return true;
}

bool JsonPacker::open() {
  if (depth_++ > 0) {
    outer_.reserve(kUsualNesting);
    outer_.push_back(level_);
  }
  level_ = {out_.size(), 0, forms_};
  out_ += '\0';  // enough for the head of a small container
  return true;
}

bool JsonPacker::end_array() {
  return close(false);
}

bool JsonPacker::end_object() {
  if (objects_ == JsonObjects::plain) return close(true);
  const auto first = keys_.end() - level_.items;
  if (level_.items == 1 && is_json_form(text_of(*first))) return close_form();
  std::sort(first, keys_.end(), [this](Key a, Key b) { return text_of(a) < text_of(b); });
  const auto twice = std::adjacent_find(first, keys_.end(),
                                        [this](Key a, Key b) { return text_of(a) == text_of(b); });
  if (twice != keys_.end()) {
    fault_ = Fault::repeated_key;
    bad_key_ = text_of(*twice);
    return false;
  }
  keys_.erase(first, keys_.end());
  return close(true);
}

void JsonPacker::leave() {
  if (--depth_ == 0) return;
  level_ = outer_.back();
  outer_.pop_back();
}

bool JsonPacker::close(bool is_map) {
  std::array<char, wire::kHeadBytesMax> head{};
  char* end = is_map ? wire::put_map_head(head.data(), level_.items)
                     : wire::put_array_head(head.data(), level_.items);
  out_[level_.start] = head[0];
  if (end != &head[1]) out_.insert(level_.start + 1, std::string_view(&head[1], end));
  leave();
  return counted();
}

bool JsonPacker::close_form() {
  const std::string form(text_of(keys_.back()));
  const std::string packed = out_.substr(keys_.back().start + form.size());
  const std::size_t start = level_.start;
  const bool allowed = objects_ == JsonObjects::forms || forms_ == level_.forms_before;
  ++forms_;
  fault_ = Fault::form_content;
  keys_.pop_back();
  out_.resize(start);
  leave();
  if (form == "$map" ? add_pairs(packed) : allowed && add_scalar(form, packed)) return true;
  bad_key_ = form;
  out_.resize(start);
  null();  // a form around this one still has to be readable
  return false;
}

bool JsonPacker::add_scalar(std::string_view form, std::string_view packed) {
  const msgpack::object_handle tree = msgpack::unpack(packed.data(), packed.size());
  msgpack::object value = *tree;
  std::int64_t type = 0;
  if (form == "$ext") {
    fault_ = Fault::extension_type;
    if (value.type != msgpack::type::ARRAY || value.via.array.size != 2) return false;
    const msgpack::object& number = value.via.array.ptr[0];
    const bool natural = number.type == msgpack::type::POSITIVE_INTEGER;
    if (!natural && number.type != msgpack::type::NEGATIVE_INTEGER) return false;
    type = natural ? static_cast<std::int64_t>(number.via.u64) : number.via.i64;
    if (type < (natural && objects_ == JsonObjects::forms ? 0 : -128) || type > 127) return false;
    value = value.via.array.ptr[1];
    fault_ = Fault::form_content;
  }
  if (value.type != msgpack::type::STR) return false;
  std::string_view text(value.via.str.ptr, value.via.str.size);
  if (form == "$float") {
    using Limits = std::numeric_limits<double>;
    if (text == "nan") return real(Limits::quiet_NaN());
    return text == "inf" ? real(Limits::infinity()) : text == "-inf" && real(-Limits::infinity());
  }
  const std::uint32_t size = value.via.str.size / 2;
  if (form == "$ext") StringStream{out_}.packer().pack_ext(size, static_cast<std::int8_t>(type));
  if (form == "$bin") StringStream{out_}.packer().pack_bin(size);
  if (form == "$str") StringStream{out_}.packer().pack_str(size);
  for (unsigned char byte = 0; text.size() >= 2; text.remove_prefix(2)) {
    if (std::from_chars(text.data(), text.data() + 2, byte, 16).ptr != text.data() + 2) break;
    out_ += static_cast<char>(byte);
  }
  return text.empty() && counted();
}

// An array of pairs is a map but for its heads.
bool JsonPacker::add_pairs(std::string_view packed) {
  const auto head = static_cast<unsigned char>(packed[0]);
  const bool small = (head & 0xf0) == 0x90;
  if (!small && head != 0xdc && head != 0xdd) return false;
  std::size_t at = small ? 1 : (head == 0xdc ? 3 : 5);
  out_ += static_cast<char>(small ? head - 0x10 : head + 2);
  out_ += packed.substr(1, at - 1);
  for (msgpack::null_visitor skip; at < packed.size();) {
    const std::size_t start = at + 1;
    if (packed[at] != '\x92' || !msgpack::parse(packed.data(), packed.size(), at, skip))
      return false;
    out_ += packed.substr(start, at - start);
  }
  return counted();
}

}  // namespace shardbus::detail
