// Decodes the messages of a defined type.
#include "api/values/tree.hpp"
#include "shardbus/typed/defined_methods.hpp"

namespace shardbus::detail {
namespace {

// Finds what decoding has ignored, in data that it has accepted. The path is built on the way out,
// so that a good message costs no allocation.
class SurplusSearch {
 public:
  bool finds(const Shape& shape, const msgpack::object& data) {
    if (!is_container(data)) return false;
    switch (shape.kind) {
      case Shape::Kind::optional:
        return finds(shape.parts[0](), data);
      case Shape::Kind::list:
      case Shape::Kind::tuple:
        return data.type == msgpack::type::ARRAY && in_items(shape, data);
      case Shape::Kind::map:
        return data.type == msgpack::type::MAP && in_entries(shape, data);
      case Shape::Kind::record:
        return data.type == msgpack::type::MAP && in_fields(shape, data);
      case Shape::Kind::variant:
        return in_alternative(shape, data);
      default:
        return false;
    }
  }

  [[nodiscard]] Status error() const {
    const std::string path = path_.substr(path_.starts_with('.') ? 1 : 0);
    return {Errc::decode_failed, (path.empty() ? "" : "at " + path + ": ") + problem_};
  }

 private:
  bool found_at(const std::string& step) {
    path_.insert(0, step);
    return true;
  }

  bool in_items(const Shape& shape, const msgpack::object& data) {
    const bool tuple = shape.kind == Shape::Kind::tuple;
    if (tuple && data.via.array.size > shape.fields.size()) {
      problem_ = "there are " + std::to_string(data.via.array.size) +
                 " items; expected: " + std::to_string(shape.fields.size());
      return true;
    }
    for (std::size_t i = 0; i < data.via.array.size; ++i) {
      if (finds(tuple ? shape.fields[i] : shape.parts[0](), data.via.array.ptr[i]))
        return found_at("[" + std::to_string(i) + "]");
    }
    return false;
  }

  bool in_entries(const Shape& shape, const msgpack::object& data) {
    for (const auto& [key, item] : data.via.map) {
      if (finds(shape.parts[0](), key) || finds(shape.parts[1](), item))
        return found_at("[" + key_text(key) + "]");
    }
    return false;
  }

  bool in_fields(const Shape& shape, const msgpack::object& data) {
    for (const auto& [key, item] : data.via.map) {
      if (const Shape* const field = field_of(shape, text_of(key))) {
        if (finds(*field, item)) return found_at("." + field->field);
      } else if (text_of(key) != kTypeKey) {
        std::string known;
        for (const Shape& one : shape.fields) known += (known.empty() ? "" : ", ") + one.field;
        problem_ = "unknown key \"" + key_text(key) +
                   "\"; expected: " + (known.empty() ? "no keys" : known);
        return true;
      }
    }
    return false;
  }

  bool in_alternative(const Shape& shape, const msgpack::object& data) {
    const Shape& held = shape.parts[pick_alternative(shape.parts, data).value()]();
    const msgpack::object* const wrapped = held.name.empty() ? nullptr : wrapped_value(data);
    return finds(held, wrapped != nullptr ? *wrapped : data);
  }

  std::string path_;
  std::string problem_;
};

}  // namespace

const Shape& shape_without_fields() {
  static const Shape* const kShape = [] {
    auto* const shape = new Shape("a message without fields");
    shape->kind = Shape::Kind::record;
    return shape;
  }();
  return *kShape;
}

Status decode_strictly(std::optional<msgpack::zone>& zone, std::string_view payload,
                       const Shape& shape, void* into, void (*convert)(msgpack::object&, void*)) {
  const bool is_record = shape.kind == Shape::Kind::record;
  // An ask without a message sends an empty map, where a tell sends nil.
  const bool is_empty_map = payload == "\x80";
  const bool is_nil = payload.empty() || payload == pack_nothing();
  if (is_record && (is_nil || is_empty_map)) return {};
  msgpack::object data;
  try {
    if (!is_nil) data = payload_tree(zone.emplace(kUnpackZone), payload, false);
    if (is_empty_map && !check_fit(shape, data, Fit::message)) data = {};
    convert(data, into);
    SurplusSearch surplus;
    return surplus.finds(shape, data) ? surplus.error() : Status();
  } catch (const std::bad_cast&) {  // what msgpack says is only that
    if (Status fits = check_fit(shape, data, Fit::message); !fits) return fits;
    return {Errc::decode_failed,
            "the payload does not fit " + std::string(shape.type) + ": " + shown(payload)};
  } catch (const std::exception& error) {
    return {Errc::decode_failed, error.what()};
  }
}

}  // namespace shardbus::detail
