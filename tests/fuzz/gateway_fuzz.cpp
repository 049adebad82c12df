// What the gateway parses itself: URLs, queries, origins, JSON bodies and MessagePack replies.
#include <set>

#include "fuzz/fuzz.hpp"
#include "http/gateway/json.hpp"
#include "http/gateway/origins.hpp"
#include "http/gateway/query.hpp"
#include "http/text.hpp"

namespace shardbus::fuzz {
namespace {

std::set<std::string> outcomes;

void check_line_of_json(const std::string& text) {
  require(http::is_json(text), "the output is JSON");
  require(text.find_first_of("\r\n") == std::string::npos, "it fits one line of an event stream");
}

void check_body(std::string_view text) {
  const auto packed = http::from_json(text);
  outcomes.insert(packed ? "body" : "no body");
  if (!packed) return require(packed.error().text().size() < 1000, "an error is short");
  require(text.empty() || http::is_json(text), "only JSON is accepted");
  require(packed->size() <= 3 * text.size() + 1, "the payload is in proportion to the body");
  const auto json = http::to_json(*packed);
  require(json.has_value(), "a body becomes one MessagePack value");
  check_line_of_json(*json);
  // A form may come back in another shape, such as a timestamp as text.
  if (text.find('$') != std::string_view::npos || text.find("\\u0024") != std::string_view::npos)
    return;
  require(http::from_json(*json).value_or("") == *packed, "a value survives a round trip");
}

void check_reply(std::string_view bytes) {
  const auto json = within_budget(bytes, [&] { return http::to_json(bytes); });
  outcomes.insert(json ? "reply" : "no reply");
  if (json) check_line_of_json(*json);
  const auto page = http::page_to_json(bytes);
  outcomes.insert(page ? "page" : "no page");
  if (page) check_line_of_json(*page);
  check_line_of_json(http::json_string(bytes));
}

void check_url(std::string_view text) {
  const http::Target target = within_budget(text, [&] { return http::parse_target(text); });
  require(!target.segments.empty(), "a path has a segment");
  const auto query = http::pack_query("type", target);
  outcomes.insert(query ? "query" : "no query");
  require(!query || http::unpack_reply(*query).has_value(), "a query is one MessagePack value");
  std::string encoded = "/";
  for (const char c : text) encoded += "%" + http::to_hex({&c, 1});
  require(http::parse_target(encoded).segments == std::vector{std::string(text)},
          "any id can be encoded");
}

void check_origin(std::string_view text) {
  outcomes.insert(http::Origins::parse({std::string(text)}) ? "origin" : "no origin");
  const auto origins = http::Origins::parse({"https://a.example"});
  require(origins->allows(text, "") == (text == "https://a.example"),
          "only a listed origin passes");
  outcomes.insert(origins->knows_host(text) ? "host" : "no host");
}

}  // namespace

void check_input(std::string_view input) {
  check_body(input);
  check_reply(input);
  check_url(input);
  check_origin(input);
}

void check_reach() {
  require(outcomes.size() == 12, "each parser has accepted and refused an input");
}

}  // namespace shardbus::fuzz
