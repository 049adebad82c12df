#include "http/openapi/schemas.hpp"

#include <algorithm>

namespace shardbus::http {
namespace {

using Schema = nlohmann::json;

Schema object_with_only(const char* key, Schema value) {
  return {{"type", "object"},
          {"properties", {{key, std::move(value)}}},
          {"required", Schema::array({key})},
          {"additionalProperties", false}};
}

Schema any_of(Schema members) {
  return members.size() == 1 ? members[0] : Schema{{"anyOf", std::move(members)}};
}

Schema tuple_of(Schema items) {
  const std::size_t size = items.size();
  if (size == 0) return {{"type", "array"}, {"maxItems", 0}};
  return {
      {"type", "array"}, {"prefixItems", std::move(items)}, {"minItems", size}, {"maxItems", size}};
}

// A time may lack its offset or name its zone, which the format date-time would not allow.
Schema scalar_schema(const std::string& kind) {
  static const Schema kScalars = Schema::parse(R"json({
    "nil": {"type": "null"}, "bool": {"type": "boolean"}, "int": {"type": "integer"},
    "str": {"type": "string"}, "date": {"type": "string", "format": "date"},
    "uuid": {"type": "string", "format": "uuid"},
    "duration": {"type": "integer", "description": "Nanoseconds."},
    "decimal": {"type": "string", "pattern": "^-?[0-9]+(\\.[0-9]+)?([eE][-+]?[0-9]+)?$"},
    "time": {"type": "string", "description": "RFC 3339, with an optional zone as in RFC 9557.",
             "pattern": "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}",
             "examples": ["2027-03-01T19:30:00Z"]}})json");
  if (kind == "bytes")
    return object_with_only("$bin", {{"type", "string"}, {"pattern", "^([0-9a-f]{2})*$"}});
  if (kind == "float") {
    return any_of(Schema::array(
        {{{"type", "number"}},
         object_with_only("$float", {{"enum", Schema::array({"nan", "inf", "-inf"})}})}));
  }
  return kScalars.value(kind, Schema::object());
}

bool is_shape_of(const Schema& shape, std::string_view kind) {
  return shape.is_array() && !shape.empty() && shape[0] == kind;
}

bool is_written_as_text(const Schema& shape) {
  if (is_shape_of(shape, "enum"))
    return std::all_of(shape.begin(), shape.end(),
                       [](const Schema& one) { return one.is_string(); });
  return shape == "str" || shape == "date" || shape == "decimal" || shape == "uuid";
}

Schema component_reference(const std::string& name) {
  return {{"$ref", "#/components/schemas/" + name}};
}

}  // namespace

Schema Schemas::of(const std::string& type, const Json& shape) {
  type_ = type;
  return convert(shape);
}

bool Schemas::is_optional(const Json& shape) {
  return shape == "any" || shape == "nil" || is_shape_of(shape, "optional") ||
         (is_shape_of(shape, "union") && std::any_of(shape.begin() + 1, shape.end(), is_optional));
}

std::string Schemas::plain_name(std::string_view text) {
  std::string name(text);
  for (char& c : name) {
    const bool fits = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    c = fits || c == '-' ? c : '_';
  }
  return name;
}

Schema Schemas::convert(const Json& shape) {
  if (shape.is_string()) return scalar_schema(shape);
  const std::string kind = shape.at(0);
  if (kind == "list") return {{"type", "array"}, {"items", convert(shape.at(1))}};
  if (kind == "set")
    return {{"type", "array"}, {"items", convert(shape.at(1))}, {"uniqueItems", true}};
  if (kind == "optional") return any_of(Json::array({convert(shape.at(1)), scalar_schema("nil")}));
  if (kind == "enum") return {{"enum", Json(shape.begin() + 1, shape.end())}};
  if (kind == "map") return of_map(shape.at(1), shape.at(2));
  if (kind == "union") return of_union(shape);
  if (kind == "record") return of_record(shape);
  if (kind == "tuple") {
    Json items = Json::array();
    for (std::size_t i = 1; i < shape.size(); ++i) items.push_back(convert(shape[i]));
    return tuple_of(std::move(items));
  }
  for (auto at = enclosing_.rbegin(); at != enclosing_.rend(); ++at) {
    const auto& [record, component] = *at;
    if (kind == "ref" && shape.at(1) == record) return component_reference(component);
  }
  return Json::object();
}

// A reply has `$map` unless all its keys are text. A request may use either form.
Schema Schemas::of_map(const Json& key, const Json& value) {
  const Json values = convert(value);
  Json object{{"type", "object"}, {"additionalProperties", values}};
  if (is_written_as_text(key)) return object;
  if (key == "int") object["propertyNames"] = {{"pattern", "^(0|-?[1-9][0-9]*)$"}};
  const Json pairs{{"type", "array"}, {"items", tuple_of(Json::array({convert(key), values}))}};
  return any_of(Json::array({object, object_with_only("$map", pairs)}));
}

Schema Schemas::of_union(const Json& shape) {
  Json members = Json::array();
  for (std::size_t i = 1; i < shape.size(); ++i) {
    Json member = convert(shape[i]);
    if (is_shape_of(shape[i], "record") && !shape[i].at(1).get<std::string>().empty()) {
      const Json label{{"type", "object"}, {"properties", {{"$type", {{"const", shape[i][1]}}}}}};
      member = {{"allOf", Json::array({member, label})}};
    }
    members.push_back(std::move(member));
  }
  return members.empty() ? Json::object() : any_of(std::move(members));
}

Schema Schemas::of_record(const Json& shape) {
  const std::string record = shape.at(1);
  const std::string text = shape.dump();
  const bool refers = text.find(R"(["ref",)") != std::string::npos;
  if (record.empty() && !refers) return of_fields(shape.at(2));
  // What a reference means depends on the records around it.
  const std::string around = refers && !enclosing_.empty() ? enclosing_.back().second : "";
  const auto [known, is_new] = known_.try_emplace(type_ + '\0' + around + '\0' + text);
  if (is_new) {
    const std::string usual =
        plain_name(type_) + "." + plain_name(record.empty() ? "Record" : record);
    std::string name = usual;
    for (int n = 2; components_.contains(name); ++n) name = usual + "." + std::to_string(n);
    components_[known->second = name] = nullptr;
    enclosing_.emplace_back(record, name);
    Json fields = of_fields(shape.at(2));
    enclosing_.pop_back();
    components_[name] = std::move(fields);
  }
  return component_reference(known->second);
}

// Further keys are not ruled out, because a later release may add a field to a reply. A default
// would make generators of clients require its field, so it is only named.
Schema Schemas::of_fields(const Json& fields) {
  Json schema{{"type", "object"}, {"properties", Json::object()}};
  for (const Json& field : fields) {
    Json& property = schema["properties"][field.at(0).get<std::string>()] = convert(field.at(1));
    if (field.size() > 3) property["description"] = "By default " + field[3].dump() + ".";
    if (field.at(2) != true) schema["required"].push_back(field[0]);
  }
  return schema;
}

}  // namespace shardbus::http
