#include "http/openapi/document.hpp"

#include <algorithm>

#include "http/text.hpp"
#include "shardbus/version.hpp"

namespace shardbus::http {
namespace {

using Part = nlohmann::json;

constexpr std::string_view kCommonParts = R"json({
  "openapi": "3.1.0",
  "info": {"title": "shardbus", "description": "The entities that this caller may use."},
  "paths": {},
  "components": {
    "parameters": {
      "id": {"name": "id", "in": "path", "required": true, "description": "The entity's id.",
             "schema": {"type": "string", "minLength": 1, "maxLength": 256}},
      "method": {"name": "method", "in": "path", "required": true,
                 "schema": {"type": "string", "minLength": 1}},
      "key": {"name": "Idempotency-Key", "in": "header",
              "schema": {"type": "string", "minLength": 1},
              "description": "A repeat with the same key gets the first reply."},
      "prefer": {"name": "Prefer", "in": "header", "schema": {"enum": ["respond-async", "stored"]},
                 "description": "Sends a tell, or a stored tell, in place of an ask."},
      "where": {"name": "where", "in": "query", "explode": true,
                "schema": {"type": "array", "maxItems": 32, "items": {"type": "string"}},
                "description": "Conditions such as `free>=10`, which must all hold."},
      "order_by": {"name": "order_by", "in": "query", "schema": {"type": "string", "minLength": 1}},
      "descending": {"name": "descending", "in": "query", "schema": {"type": "boolean"}},
      "limit": {"name": "limit", "in": "query", "description": "The size of a page.",
                "schema": {"type": "integer", "minimum": 1, "maximum": 1000}},
      "after": {"name": "after", "in": "query", "schema": {"type": "string"},
                "description": "The `next` of the previous page."}},
    "responses": {
      "Problem": {"description": "The call has failed, or the entity has rejected it (422).",
                  "content": {"application/problem+json":
                                {"schema": {"$ref": "#/components/schemas/Problem"}}}}},
    "schemas": {
      "Problem": {
        "type": "object", "required": ["status", "title", "code", "detail", "may_have_happened"],
        "properties": {
          "status": {"type": "integer"}, "title": {"type": "string"}, "code": {"type": "string"},
          "detail": {"type": "string"}, "cause": {"type": "string"},
          "may_have_happened": {"type": "boolean",
                                "description": "If true, repeat the call only with its key."},
          "retry_after_ms": {"type": "integer"}, "error_id": {"type": "string"},
          "name": {"type": "string", "description": "That of a rejection."}, "details": {}}}}}
})json";

Part common_parameters(std::initializer_list<std::string_view> names) {
  Part all = Part::array();
  for (const std::string_view name : names)
    all.push_back({{"$ref", "#/components/parameters/" + std::string(name)}});
  return all;
}

Part json_content(Part schema) {
  return {{"application/json", {{"schema", std::move(schema)}}}};
}

std::string path_segment(std::string_view name) {
  std::string text;
  for (const char c : name) {
    const bool plain = c == '.' || c == '~' || Schemas::plain_name({&c, 1})[0] == c;
    text += plain ? std::string(1, c) : "%" + to_hex({&c, 1});
  }
  return text;
}

}  // namespace

OpenApiDocument::OpenApiDocument(std::shared_ptr<const access::Rights> rights, bool has_tokens)
    : rights_(std::move(rights)), document_(Json::parse(kCommonParts)) {
  document_["info"]["version"] = std::string(kVersion);
  if (!has_tokens) return;
  document_["components"]["securitySchemes"]["token"] = {{"type", "http"}, {"scheme", "bearer"}};
  document_["security"].push_back({{"token", Json::array()}});
}

access::Names OpenApiDocument::granted_methods(const std::string& type) const {
  access::Names all;
  for (const auto& [of, methods] : rights_->call) {
    if (of == type || of == access::kAny) all.insert(methods.begin(), methods.end());
  }
  return all;
}

bool OpenApiDocument::concerns(const std::string& type) const {
  return !type.starts_with('$') &&
         (rights_->may_query(type) || rights_->may_follow(type) || !granted_methods(type).empty());
}

void OpenApiDocument::add(const std::string& type, const Json& declared, bool has_view) {
  Json methods = declared.value("methods", Json::object());
  if (declared.value("open", false)) {
    for (const std::string& name : granted_methods(type))
      methods.emplace(name == access::kAny ? "" : name, Json::object());
  }
  for (const Json& subscription : declared.value("subscriptions", Json::object())) {
    for (const char* const role : {"method", "on_notice"}) {  // only the node calls these
      if (const std::string name = subscription.value(role, ""); !name.empty()) methods.erase(name);
    }
  }
  for (const auto& [name, method] : methods.items()) {
    if (name.empty() ? granted_methods(type).contains(access::kAny)
                     : !name.starts_with('$') && rights_->may_send(type, name))
      add_method(type, name, method);
  }
  if (declared.value("persistence", "") == "events" && rights_->may_follow(type)) add_events(type);
  if (has_view && rights_->may_query(type)) add_query(type, declared.value("view", Json("any")));
}

Part OpenApiDocument::operation(const std::string& type, const std::string& name, Json reply) {
  std::string id = Schemas::plain_name(type + "_" + name);
  while (!operations_.insert(id).second) id += '_';
  return {{"operationId", id},
          {"tags", Json::array({type})},
          {"responses",
           {{"200", {{"description", "The reply."}, {"content", json_content(std::move(reply))}}},
            {"default", {{"$ref", "#/components/responses/Problem"}}}}}};
}

// An empty name stands for any method of a type that has not listed them all.
void OpenApiDocument::add_method(const std::string& type, const std::string& name,
                                 const Json& method) {
  const Json parameters = method.value("parameters", Json("any"));
  const Json payload = json_content(schemas_.of(type, parameters));
  const Json reply = schemas_.of(type, method.value("reply", Json("any")));
  const bool required = !Schemas::is_optional(parameters);
  const std::string title = name.empty() ? "call" : name;
  Json& path = document_["paths"]["/v1/" + path_segment(type) + "/{id}/" +
                                  (name.empty() ? "{method}" : path_segment(name))];
  path["parameters"] =
      name.empty() ? common_parameters({"id", "method"}) : common_parameters({"id"});
  Json& post = path["post"] = operation(type, title, reply);
  post["parameters"] = common_parameters({"key", "prefer"});
  post["requestBody"] = {{"required", required}, {"content", payload}};
  post["responses"]["202"] = {{"description", "The tell is accepted."}};
  const Json flags = method.value("flags", Json::array());
  if (std::find(flags.begin(), flags.end(), "read_only") == flags.end()) return;
  Json& get = path["get"] = operation(type, title + "_read", reply);
  get["parameters"].push_back(
      {{"name", "payload"}, {"in", "query"}, {"required", required}, {"content", payload}});
  get["responses"]["200"]["content"]["text/event-stream"] = {
      {"schema", {{"type", "string"}, {"description", "Each event has the reply as JSON."}}}};
}

// An event may be of any release and version that the type has had, so it has no schema.
void OpenApiDocument::add_events(const std::string& type) {
  const Json page =
      Json::parse(R"({"type": "object", "required": ["events", "next"], "properties": {
    "next": {"type": ["string", "null"]},
    "events": {"type": "array", "items": {"type": "object",
      "required": ["revision", "event", "cursor", "time_ms", "version"],
      "properties": {"revision": {"type": "integer"}, "event": {}, "cursor": {"type": "string"},
                     "time_ms": {"type": "integer"}, "version": {"type": "integer"}}}}}})");
  Json& get = document_["paths"]["/v1/" + path_segment(type) + "/{id}/$events"]["get"] =
      operation(type, "history", page);
  get["parameters"] = common_parameters({"id", "limit"});
  for (const char* const name : {"after", "before"}) {
    get["parameters"].push_back({{"name", name},
                                 {"in", "query"},
                                 {"schema", {{"type", "string"}}},
                                 {"description", "A revision, a cursor, `oldest` or `now`."}});
  }
  get["responses"]["200"]["content"]["text/event-stream"] = {
      {"schema", {{"type", "string"}, {"description", "Each message has one event as JSON."}}}};
}

void OpenApiDocument::add_query(const std::string& type, const Json& view) {
  const Json id{{"anyOf", Json::array({schemas_.of(type, "str"), schemas_.of(type, "bytes")})}};
  // A row is never nil, and `view` may say that an entity has none.
  const bool may_be_absent = view.is_array() && view.at(0) == "optional";
  const Json row{
      {"type", "object"},
      {"required", Json::array({"id", "view"})},
      {"properties", {{"id", id}, {"view", schemas_.of(type, may_be_absent ? view.at(1) : view)}}}};
  const Json page{{"type", "object"},
                  {"required", Json::array({"rows", "next"})},
                  {"properties",
                   {{"rows", {{"type", "array"}, {"items", row}}},
                    {"next", {{"type", Json::array({"string", "null"})}}}}}};
  Json& get = document_["paths"]["/v1/" + path_segment(type)]["get"] =
      operation(type, "query", page);
  get["parameters"] = common_parameters({"where", "order_by", "descending", "limit", "after"});
}

std::string OpenApiDocument::text() const {
  Json whole = document_;
  whole["components"]["schemas"].update(schemas_.components());
  return whole.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace shardbus::http
