// Checks decoded data against the shape of the C++ type that is to hold it.
#include <cmath>

#include "api/values/tree.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::detail {
namespace {

// Each function returns whether the data fits. If it does not, `error` says where and why. The path
// is built on the way out, so that data that fits costs no allocation.
class FitCheck {
 public:
  // A trial only chooses among alternatives. It leaves the data as it is, and stops where another
  // choice could follow, or a recursive type would take exponential time.
  FitCheck(Fit fit, bool trial) : fit_(fit), trial_(trial) {}

  bool value(const Shape& shape, msgpack::object& data) {
    using Kind = Shape::Kind;
    switch (shape.kind) {
      case Kind::boolean:
        return data.type == msgpack::type::BOOLEAN || mismatch(shape, data);
      case Kind::integer:
        return integer(shape, data) || mismatch(shape, data);
      case Kind::float32:
      case Kind::float64:
        return real(shape.kind == Kind::float32, data) || mismatch(shape, data);
      case Kind::text:
      case Kind::bytes:
        return string(shape.kind == Kind::text, data) || mismatch(shape, data);
      case Kind::exact:
      case Kind::opaque:
        return recoded(shape, data);
      case Kind::optional:
        return data.is_nil() || value(shape.parts[0](), data);
      case Kind::list:
      case Kind::tuple:
        return data.type == msgpack::type::ARRAY ? items(shape, data) : mismatch(shape, data);
      case Kind::map:
        return data.type == msgpack::type::MAP ? entries(shape, data) : mismatch(shape, data);
      case Kind::record:
        return data.type == msgpack::type::MAP ? fields(shape, data) : mismatch(shape, data);
      case Kind::variant:
        return alternative(shape, data);
    }
    return false;
  }

  [[nodiscard]] Status error() const {
    const std::string path = path_.substr(path_.starts_with('.') ? 1 : 0);
    return {Errc::decode_failed, (path.empty() ? "" : "at " + path + ": ") + problem_};
  }

 private:
  bool fail(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }
  bool mismatch(const Shape& shape, const msgpack::object& data) {
    return fail("the " + kind_of(data) + " does not fit " + std::string(shape.type));
  }
  bool failed_at(const std::string& step) {
    path_.insert(0, step);
    return false;
  }

  bool integer(const Shape& shape, msgpack::object& data) const {
    msgpack::object number = data;
    if (is_float(number) && fit_ < Fit::strict) round_whole_floats(number);
    if (!is_integer(number)) return false;
    if (!trial_) data = number;
    return integer_of(number) >= shape.least && integer_of(number) <= shape.most;
  }

  [[nodiscard]] bool real(bool narrow, const msgpack::object& data) const {
    if (fit_ == Fit::form)
      return data.type == (narrow ? msgpack::type::FLOAT32 : msgpack::type::FLOAT64);
    if (!is_float(data) && !is_integer(data)) return false;
    if (fit_ == Fit::message) return true;
    const auto wide = data.as<double>();
    if (is_integer(data) && static_cast<WideInteger>(wide) != integer_of(data)) return false;
    return !narrow || std::isnan(wide) || static_cast<float>(wide) == wide;
  }

  [[nodiscard]] bool string(bool text, const msgpack::object& data) const {
    if (fit_ >= Fit::strict) return data.type == (text ? msgpack::type::STR : msgpack::type::BIN);
    return data.type == msgpack::type::STR || data.type == msgpack::type::BIN;
  }

  bool recoded(const Shape& shape, const msgpack::object& data) {
    const bool exact = shape.kind == Shape::Kind::exact;
    const bool nested = is_container(data);
    if (trial_ && nested && shape.may_hide_members) return fit_ < Fit::form;
    // A ReplyPort that is decoded and not packed again would answer its ask with no_reply.
    msgpack::sbuffer buffer(kSmallBuffer);
    if (shape.recode == nullptr || shape.is_view) return true;
    try {
      shape.recode(data, buffer);
    } catch (const std::bad_cast&) {
      // `convert` tries again with integers for whole floats.
      return (!trial_ && !exact && (nested || is_float(data))) || mismatch(shape, data);
    } catch (const std::exception& error) {
      return fail(error.what());
    }
    if (fit_ == Fit::message || buffer.size() == 0) return true;
    msgpack::zone zone(kUnpackZone);
    const msgpack::object again = msgpack::unpack(zone, buffer.data(), buffer.size());
    if (again.type != data.type) return (!exact && fit_ < Fit::form) || mismatch(shape, data);
    if (exact) {
      const bool time = data.type == msgpack::type::EXT;
      return (time ? read_time(again) == read_time(data) : again == data) ||
             fail("the value is more precise than " + std::string(shape.type));
    }
    const Status keys = fit_ < Fit::stored ? Status() : check_stored_keys(data, again);
    return keys || fail(keys.text());
  }

  bool items(const Shape& shape, msgpack::object& data) {
    const bool tuple = shape.kind == Shape::Kind::tuple;
    const std::uint64_t most = tuple ? shape.fields.size() : shape.most;
    const std::uint64_t size = data.via.array.size;
    if ((size > most && (!tuple || fit_ >= Fit::stored)) ||
        (size < most && most != UINT64_MAX && fit_ == Fit::form)) {
      return fail("there are " + std::to_string(size) + " items, and " + std::string(shape.type) +
                  " has " + std::to_string(most));
    }
    for (std::size_t i = 0; i < std::min(size, most); ++i) {
      if (!value(tuple ? shape.fields[i] : shape.parts[0](), data.via.array.ptr[i]))
        return failed_at("[" + std::to_string(i) + "]");
    }
    return true;
  }

  bool entries(const Shape& shape, msgpack::object& data) {
    for (auto& [key, item] : data.via.map) {
      if (!value(shape.parts[0](), key) || !value(shape.parts[1](), item))
        return failed_at("[" + key_text(key) + "]");
    }
    return true;
  }

  bool fields(const Shape& shape, msgpack::object& data) {
    for (auto& [key, item] : data.via.map) {
      const std::string_view name = text_of(key);
      if (const Shape* const field = field_of(shape, name)) {
        if (!value(*field, item)) return failed_at("." + field->field);
      } else if (name == kTypeKey) {
        if (text_of(item) == shape.name) continue;
        return fail("the data is a " + key_text(item) + ", not a " + std::string(shape.type) +
                    "; if they are the same, give the struct that name as its kTypeName");
      } else if (fit_ >= Fit::stored && (!name.starts_with('$') || name == kValueKey)) {
        return fail(std::string(shape.type) + " has no field \"" + key_text(key) + "\"");
      }
    }
    return true;
  }

  bool alternative(const Shape& shape, msgpack::object& data) {
    if (trial_ && is_container(data)) return true;
    const Result<std::size_t> index = pick_alternative(shape.parts, data);
    if (!index) return fail(index.error().text());
    const Shape& held = shape.parts[*index]();
    if (held.name.empty()) return value(held, data);
    if (msgpack::object* const wrapped = wrapped_value(data)) return value(held, *wrapped);
    if (held.kind == Shape::Kind::record) return value(held, data);
    msgpack::zone zone(kUnpackZone);
    msgpack::object bare = without_type_name(data, zone);
    return value(held, bare);
  }

  Fit fit_;
  bool trial_;
  std::string path_;
  std::string problem_;
};

}  // namespace

Status check_fit(const Shape& shape, msgpack::object& data, Fit fit) {
  FitCheck check(fit, false);
  return check.value(shape, data) ? Status() : check.error();
}

Result<std::size_t> pick_alternative(std::span<const ShapeOf> alternatives,
                                     const msgpack::object& data) {
  const std::string_view name = type_name_of(data);
  for (std::size_t i = 0; i < alternatives.size() && !name.empty(); ++i) {
    if (alternatives[i]().name == name) return i;
  }
  msgpack::object tried = data;
  for (const Fit fit : {Fit::form, Fit::stored, Fit::message}) {
    // A struct has no name if it was written before it became an alternative.
    std::vector<std::size_t> structs;
    for (std::size_t i = 0; i < alternatives.size(); ++i) {
      const Shape& shape = alternatives[i]();
      const bool named = !shape.name.empty();
      if (named && (!name.empty() || fit == Fit::form)) continue;
      if (!FitCheck(fit, true).value(shape, tried)) continue;
      if (!named) return i;
      structs.push_back(i);
    }
    if (structs.size() == 1) return structs[0];
    if (structs.empty()) continue;
    return Status(Errc::decode_failed, "the data has no \"$type\", and fits both " +
                                           std::string(alternatives[structs[0]]().name) + " and " +
                                           std::string(alternatives[structs[1]]().name));
  }
  return Status(Errc::decode_failed,
                "the variant has no alternative for this " +
                    (name.empty() ? kind_of(data) : key_text(*value_at(data, kTypeKey))));
}

}  // namespace shardbus::detail
