// The OpenAPI 3.1 document of the gateway, for one caller.
#pragma once

#include <set>

#include "core/access/policy.hpp"
#include "http/openapi/schemas.hpp"

namespace shardbus::http {

// It names no type, method or record that its caller may not use.
class OpenApiDocument {
 public:
  using Json = nlohmann::json;

  OpenApiDocument(std::shared_ptr<const access::Rights> rights, bool has_tokens);

  [[nodiscard]] bool concerns(const std::string& type) const;
  // `declared` is a description as in lib/wire/RELEASES.md.
  // Throws Json::exception if it is malformed.
  void add(const std::string& type, const Json& declared, bool has_view);
  [[nodiscard]] std::string text() const;

 private:
  [[nodiscard]] access::Names granted_methods(const std::string& type) const;
  void add_method(const std::string& type, const std::string& name, const Json& method);
  void add_events(const std::string& type);
  void add_query(const std::string& type, const Json& view);
  Json operation(const std::string& type, const std::string& name, Json reply);

  std::shared_ptr<const access::Rights> rights_;
  Json document_;
  Schemas schemas_;
  std::set<std::string> operations_;
};

}  // namespace shardbus::http
