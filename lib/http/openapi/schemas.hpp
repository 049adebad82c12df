// The shapes of lib/wire/RELEASES.md as JSON Schemas of the gateway's JSON.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace shardbus::http {

// Named records become components of the document, and equal ones of a type share theirs.
class Schemas {
 public:
  using Json = nlohmann::json;

  // `shape` is part of a description of `type`, as JSON. Throws Json::exception if it is malformed.
  Json of(const std::string& type, const Json& shape);
  [[nodiscard]] const Json& components() const { return components_; }

  // Whether the shape takes nil, so that the payload may be left out.
  static bool is_optional(const Json& shape);
  // The text with only the characters that the name of a component may have.
  static std::string plain_name(std::string_view text);

 private:
  Json convert(const Json& shape);
  Json of_map(const Json& key, const Json& value);
  Json of_union(const Json& shape);
  Json of_record(const Json& shape);
  Json of_fields(const Json& fields);

  std::string type_;
  std::vector<std::pair<std::string, std::string>> enclosing_;  // records, and their components
  std::map<std::string, std::string> known_;                    // components, by what they are of
  Json components_ = Json::object();
};

}  // namespace shardbus::http
