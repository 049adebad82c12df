#include "http/gateway/negotiation.hpp"

#include <charconv>

#include "http/gateway/problem.hpp"
#include "http/gzip.hpp"
#include "http/text.hpp"
#include "transport/endpoint.hpp"

namespace shardbus::http {
namespace {

// The parameters of an item in a header such as "a;q=1, b"; nothing if it is not listed.
std::optional<std::string_view> parameters_of(std::string_view list, std::string_view item) {
  for (std::string_view rest = list; !rest.empty();) {
    std::string_view one = take_until(rest, ',');
    if (lower_case(transport::trimmed(take_until(one, ';'))) == item) return one;
  }
  return std::nullopt;
}

double weight_of(std::string_view accepted, std::string_view type) {
  std::optional<std::string_view> parameters = parameters_of(accepted, type);
  if (!parameters) return 0;
  double weight = 1;
  while (!parameters->empty()) {
    std::string_view value = transport::trimmed(take_until(*parameters, ';'));
    if (lower_case(take_until(value, '=')) == "q")
      std::from_chars(value.data(), value.data() + value.size(), weight);
  }
  return weight;
}

// Without `identity`, and with a comma after each.
std::string codings_of(const Exchange& exchange) {
  const std::string listed = lower_case(exchange.header_list("Content-Encoding"));
  std::string codings;
  for (std::string_view rest = listed; !rest.empty();) {
    const std::string_view one = transport::trimmed(take_until(rest, ','));
    if (!one.empty() && one != "identity") codings.append(one == "x-gzip" ? "gzip" : one) += ',';
  }
  return codings;
}

}  // namespace

bool wants_stream(const Exchange& exchange) {
  const std::string accepted = exchange.header_list("Accept");
  const double weight = weight_of(accepted, "text/event-stream");
  return weight > 0 && weight >= weight_of(accepted, "application/json");
}

bool prefers(const Exchange& exchange, std::string_view preference) {
  return parameters_of(exchange.header_list("Prefer"), preference).has_value();
}

bool has_json_body(const Exchange& exchange) {
  std::string_view type = exchange.header("Content-Type").value_or("");
  return lower_case(transport::trimmed(take_until(type, ';'))) == "application/json";
}

bool check_preconditions(Exchange& exchange) {
  if (exchange.header("If-Match").value_or("*") == "*" &&
      (exchange.method() != "POST" || exchange.header("If-None-Match") != "*"))
    return true;
  exchange.respond(problem(412, {Errc::invalid_argument,
                                 "the gateway has no entity tags, so this condition cannot hold; "
                                 "pass the expected revision to the method instead"}));
  return false;
}

// Some clients name a character set here, and send the body as it is.
bool check_content_coding(Exchange& exchange) {
  const std::string codings = codings_of(exchange);
  if (codings.empty() || codings == "gzip," || codings == "utf-8,") return true;
  exchange.add_header("Accept-Encoding", "gzip");
  exchange.respond(problem(415, {Errc::invalid_argument, "send the body as it is, or with gzip"}));
  return false;
}

Result<std::string_view> decoded_body(const Exchange& exchange, std::string_view body,
                                      std::size_t limit, std::string& storage) {
  if (body.empty() || codings_of(exchange) != "gzip,") return body;
  std::optional<std::string> plain = gunzip(body, limit);
  if (!plain) return Status(Errc::invalid_argument, "the body is not gzip, or is cut short");
  if (plain->size() > limit) {
    return Status(Errc::too_large,
                  "the body may have at most " + std::to_string(limit) + " bytes when unpacked");
  }
  storage = std::move(*plain);
  return std::string_view(storage);
}

}  // namespace shardbus::http
