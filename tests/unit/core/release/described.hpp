// Descriptions and values, written as JSON.
#pragma once

#include <nlohmann/json.hpp>

#include "core/release/gaps.hpp"

namespace shardbus::release {

using Json = nlohmann::ordered_json;

inline std::string packed_json(const Json& value) {
  std::string bytes;
  Json::to_msgpack(value, bytes);
  return bytes;
}
inline std::string value_of(std::string_view json) {
  return packed_json(Json::parse(json));
}
// Without the order of keys.
inline nlohmann::json json_of(std::string_view packed) {
  return nlohmann::json::from_msgpack(packed);
}

inline DescriptionPtr described(std::string_view json) {
  Json whole = Json::parse(json);
  if (!whole.contains("persistence"))
    whole["persistence"] = whole.contains("events") ? "events" : "state";
  return read_description(packed_json(whole)).value();
}
// A type whose state is a record with these fields.
inline DescriptionPtr with_fields(const std::string& fields, const std::string& more = "") {
  return described(R"({"state": ["record", "State", [)" + fields + "]]" + more + "}");
}

inline History history_of(const std::vector<DescriptionPtr>& releases) {
  History history;
  for (const DescriptionPtr& one : releases) history.add(one, 1, 0);
  return history;
}

inline Recovery stored_as(std::string_view state, const std::vector<std::string>& events = {}) {
  Recovery stored;
  if (!state.empty()) stored.state = {1, 1, std::make_shared<const std::string>(value_of(state))};
  for (const std::string& event : events) stored.events.push_back({2, 1, value_of(event)});
  return stored;
}

}  // namespace shardbus::release
