#include "ctl/payload_json.hpp"

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>
#include <set>
#include <shardbus/detail/json_packer.hpp>
#include <shardbus/detail/json_writer.hpp>
#include <vector>

namespace shardbusctl {
namespace {

using shardbus::Errc;
using shardbus::Result;
using shardbus::Status;

// Adds the limits of shardbusctl, and its words for what is wrong. A wrong form is reported only if
// the text has no other fault, and then the one that starts first.
class ArgumentPacker : public shardbus::detail::JsonPacker {
 public:
  explicit ArgumentPacker(std::size_t depth_max)
      : JsonPacker(shardbus::detail::JsonObjects::literal_forms, 0), depth_max_(depth_max) {}

  // The parser turns an integer above 64 bits into a rounded float.
  bool number_float(double value, const std::string& text) {
    if (text.find_first_of(".eE") != std::string::npos) return real(value);
    return refuse(text + " fits no 64-bit integer; send it as a string");
  }
  bool start_array(std::size_t /*unknown*/) {
    if (depth() < depth_max_) return open();
    return refuse("nested more than " + std::to_string(depth_max_) + " deep");
  }
  bool start_object(std::size_t unknown) {
    open_.push_back({{}, !problem.empty()});
    return start_array(unknown);
  }
  bool key(const std::string& name) {
    if (open_.back().keys.insert(name).second) return JsonPacker::key(name);
    return refuse("the key \"" + name + "\" stands twice");
  }
  bool end_object() {
    if (!JsonPacker::end_object() && !open_.back().follows_problem)
      problem = bad_key() + " takes " + content_of(bad_key());
    open_.pop_back();
    return true;
  }
  bool parse_error(std::size_t, const std::string&, const std::exception& error) {
    // "[json.exception.parse_error.101] parse error at line 1, column 3: ..." without the number.
    const std::string text = error.what();
    return refuse(text.substr(std::min(text.find("] ") + 2, text.size())));
  }

  std::string problem;

 private:
  struct OpenObject {
    std::set<std::string> keys;
    bool follows_problem;
  };

  static const char* content_of(const std::string& form) {
    if (form == "$ext") return R"([type, "hex"] with a type of -128..127)";
    if (form == "$float") return R"("nan", "inf" or "-inf")";
    return form == "$map" ? "a list of [key, value]"
                          : "a string of hexadecimal digits, two per byte";
  }
  bool refuse(std::string why) {
    problem = std::move(why);
    return false;
  }

  std::size_t depth_max_;
  std::vector<OpenObject> open_;
};

// Json::parse searches all keys of an object for each new one, and a state may have a million.
class TreeBuilder {
 public:
  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(std::int64_t value) { return add(value); }
  bool number_unsigned(std::uint64_t value) { return add(value); }
  bool number_float(double value, const std::string& /*text*/) { return add(value); }
  bool string(std::string& value) { return add(std::move(value)); }
  bool key(std::string& name) { return string(name); }
  bool binary(const Json::binary_t& /*never in JSON*/) { return false; }
  bool parse_error(std::size_t, const std::string&, const std::exception&) { return false; }
  bool start_object(std::size_t unknown) { return start_array(unknown); }
  bool start_array(std::size_t /*unknown*/) {
    open_.emplace_back();
    return true;
  }
  bool end_array() { return add(take()); }
  bool end_object() {
    Json::array_t items = take();
    Json::object_t members;
    members.reserve(items.size() / 2);
    for (std::size_t i = 0; i < items.size(); i += 2)
      members.emplace_back(items[i].get<std::string>(), std::move(items[i + 1]));
    return add(std::move(members));
  }
  // Gives the items of the innermost container, or in the end the one whole value.
  Json::array_t take() {
    Json::array_t items = std::move(open_.back());
    open_.pop_back();
    return items;
  }

 private:
  bool add(Json value) {
    open_.back().push_back(std::move(value));
    return true;
  }

  std::vector<Json::array_t> open_ = std::vector<Json::array_t>(1);
};

Json json_tree(const msgpack::object& value, const shardbus::detail::JsonStyle& style) {
  std::string text;
  shardbus::detail::write_json(text, value, style);
  TreeBuilder builder;
  Json::sax_parse(text, &builder);
  return std::move(builder.take().at(0));
}

}  // namespace

void write_times_as_text(Json& value) {
  if (value.is_object() && value.size() == 1 && value.contains("$ext")) {
    if (const auto packed = json_to_msgpack(value.dump())) {
      value = json_tree(*msgpack::unpack(packed->data(), packed->size()),
                        {.times = shardbus::detail::JsonTimes::shortest});
    }
  } else if (value.is_structured()) {
    for (Json& item : value) write_times_as_text(item);
  }
}

Result<std::string> json_to_msgpack(std::string_view text, std::size_t depth_max) {
  ArgumentPacker packer(depth_max);
  if (!Json::sax_parse(text, &packer)) {
    const bool words = !text.empty() && std::isalpha(static_cast<unsigned char>(text.front())) != 0;
    return Status(
        Errc::invalid_argument,
        packer.problem + (words ? "; a string needs quotes of its own: '\"good morning\"'" : ""));
  }
  if (!packer.problem.empty()) return Status(Errc::invalid_argument, packer.problem);
  return packer.take();
}

Result<Json> msgpack_to_json(std::string_view payload, std::size_t depth_max) {
  if (payload.empty()) return Json(nullptr);
  try {
    const msgpack::unpack_limit limit(1U << 20, 1U << 20, UINT32_MAX, UINT32_MAX, UINT32_MAX,
                                      depth_max);
    std::size_t end = 0;
    const msgpack::object_handle handle =
        msgpack::unpack(payload.data(), payload.size(), end, nullptr, nullptr, limit);
    if (end != payload.size())
      return Status(Errc::decode_failed, std::to_string(payload.size() - end) +
                                             " bytes follow the msgpack value of the reply");
    return json_tree(handle.get(), {.distinct_keys = true});
  } catch (const std::exception& error) {
    return Status(Errc::decode_failed, std::string("the reply is not msgpack: ") + error.what());
  }
}

}  // namespace shardbusctl
