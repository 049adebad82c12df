#include "http/gateway/admission.hpp"

#include <gnutls/crypto.h>

#include "base/model/journal.hpp"
#include "http/gateway/json.hpp"
#include "http/gateway/negotiation.hpp"
#include "http/gateway/problem.hpp"
#include "http/text.hpp"
#include "os/process.hpp"
#include "security/access_file.hpp"
#include "security/files.hpp"
#include "transport/endpoint.hpp"
#include "transport/now.hpp"

namespace shardbus::http {

namespace {

constexpr std::string_view kStreamCookie = "shardbus_stream";
constexpr std::size_t kTokenBytesMin = 16;
constexpr const char* kUnknownClient = "(unknown)";

std::string bearer_token(const Exchange& exchange) {
  std::string_view value = exchange.header("Authorization").value_or("");
  return std::string(transport::take_scheme(value, "bearer ") ? transport::trimmed(value) : "");
}

std::string cookie_token(const Exchange& exchange) {
  for (std::string_view rest = exchange.header("Cookie").value_or(""); !rest.empty();) {
    std::string_view value = transport::trimmed(take_until(rest, ';'));
    if (take_until(value, '=') == kStreamCookie) return from_hex(value).value_or("");
  }
  return "";
}

access::Rights anonymous_rights() {
  const access::Names all{std::string(access::kAny)};
  return {.name = "(anonymous)",
          .call = {{std::string(access::kAny), all}},
          .query = all,
          .follow = all};
}

}  // namespace

std::string sha256(std::string_view bytes) {
  std::array<char, 32> digest{};
  if (gnutls_hash_fast(GNUTLS_DIG_SHA256, bytes.data(), bytes.size(), digest.data()) < 0)
    throw std::runtime_error("GnuTLS cannot compute SHA-256");
  return to_hex({digest.data(), digest.size()});
}

Admission::Admission(const GatewayOptions& options, Origins origins, Proxies proxies)
    : options_(options),
      origins_(std::move(origins)),
      proxies_(std::move(proxies)),
      anonymous_(std::make_shared<access::Rights>(anonymous_rights())) {}

Status Admission::load_access() {
  if (options_.access_file.empty()) return {};
  const auto text = security::read_file(options_.access_file, security::kAccessFileBytesMax);
  if (!text) return text.error();
  Result<access::Policy> policy = security::parse_access_file(*text, options_.access_file, "");
  if (!policy) return policy.error();
  const std::lock_guard lock(mutex_);
  policy_ = std::move(*policy);
  return {};
}

// The time of this search can reveal only a digest, which admits nobody.
std::shared_ptr<const access::Rights> Admission::find(const std::string& digest) const {
  if (options_.access_file.empty()) return anonymous_;
  const std::lock_guard lock(mutex_);
  const auto found = policy_.tokens.find(digest);
  return found == policy_.tokens.end() ? nullptr : found->second;
}

// A page under a rebound name has neither a token nor the cookie, so tokens make any name safe.
bool Admission::check_host(Exchange& exchange) {
  if (!options_.access_file.empty()) return true;
  const std::string_view origin = exchange.header("Origin").value_or("");
  if (origins_.lists(origin)) return true;
  // A local browser has the address of a local proxy, and its page may set X-Forwarded-Host.
  std::string host(exchange.host());
  if (origins_.knows_host(host) || is_renamed_by_proxy(exchange, origin)) {
    host = proxies_.forwarded(exchange, "X-Forwarded-Host");
    if (origins_.knows_host(host)) return true;
  }
  return deny(
      exchange, 403, kUnknownClient,
      "the host " + excerpt(host) + " is unknown; use localhost, or add it to gateway_origin");
}

// No page can make a browser speak HTTP/1.0, or send Via.
bool Admission::is_renamed_by_proxy(const Exchange& exchange, std::string_view origin) const {
  return (exchange.is_http_1_0() || exchange.header("Via")) &&
         Origins::is_internal_name(exchange.host()) && !origins_.allows(origin, exchange.host()) &&
         (!origins_.empty() || proxies_.has_sent(exchange));
}

// A proxy may have replaced the Host. Browsers say where a request comes from only to a secure
// site. Elsewhere, a header that needs a preflight shows it, because another page's preflight
// fails.
bool Admission::is_own_page_behind_proxy(const Exchange& exchange, std::string_view origin) const {
  if (const std::string host = proxies_.forwarded(exchange, "X-Forwarded-Host"); !host.empty())
    return origins_.allows(origin, host);
  const bool trusted = proxies_.has_sent(exchange);
  if (!trusted && options_.access_file.empty()) return false;
  if (const auto site = exchange.header("Sec-Fetch-Site")) return *site == "same-origin";
  // No browser speaks HTTP/1.0, which nginx does by default.
  const bool proxied = trusted || exchange.is_http_1_0() || exchange.header("X-Forwarded-For") ||
                       exchange.header("Forwarded") || exchange.header("Via");
  return proxied && exchange.method() != "OPTIONS" &&
         (!bearer_token(exchange).empty() || exchange.method() == "DELETE" ||
          (trusted && has_json_body(exchange)));
}

bool Admission::check_origin(Exchange& exchange) {
  const std::optional<std::string_view> origin = exchange.header("Origin");
  if (!origin) {
    // Images, scripts and links of other pages come without an Origin.
    const std::string_view site = exchange.header("Sec-Fetch-Site").value_or("none");
    return site == "none" || site == "same-origin" ||
           deny(exchange, 403, kUnknownClient, "other pages must use fetch or EventSource");
  }
  if (!origins_.allows(*origin, exchange.host())) {
    return is_own_page_behind_proxy(exchange, *origin) ||
           deny(exchange, 403, kUnknownClient,
                "the origin " + excerpt(*origin) + " is not allowed; add it to gateway_origin");
  }
  exchange.add_header("Access-Control-Allow-Origin", std::string(*origin));
  exchange.add_header("Access-Control-Allow-Credentials", "true");
  exchange.add_header("Access-Control-Expose-Headers", "Retry-After, Preference-Applied");
  exchange.add_header("Vary", "Origin");
  return true;
}

std::optional<Caller> Admission::authenticate(Exchange& exchange, bool takes_cookie) {
  if (options_.access_file.empty()) return Caller{"", anonymous_};
  std::string token = bearer_token(exchange);
  if (token.empty() && takes_cookie) token = cookie_token(exchange);
  if (token.size() < kTokenBytesMin) {
    deny(exchange, 401, kUnknownClient,
         "send a token of at least 16 characters as `Authorization: Bearer TOKEN`");
    return std::nullopt;
  }
  std::string digest = sha256(token);
  if (auto rights = find(digest)) return Caller{std::move(digest), std::move(rights)};
  deny(exchange, 401, kUnknownClient,
       "the token is unknown; add its digest to `tokens` in the access file");
  return std::nullopt;
}

// The cookie holds the token itself, so that it is valid at every node and after a restart.
std::string Admission::cookie_for(const Exchange& exchange, bool store) const {
  const bool secure = !options_.tls.key.empty() ||
                      exchange.header("Origin").value_or("").starts_with("https:") ||
                      proxies_.forwarded(exchange, "X-Forwarded-Proto") == "https";
  return std::string(kStreamCookie) + "=" +
         (store ? to_hex(bearer_token(exchange)) : "; Max-Age=0") + "; HttpOnly; SameSite=Strict" +
         (secure ? "; Secure" : "");
}

bool Admission::check_call(Exchange& exchange, const Caller& caller, const std::string& type,
                           const std::string& method) {
  const access::Rights& rights = *caller.rights;
  if (type.starts_with('$') || (method.starts_with('$') && method != kEventsMethod))
    return deny(exchange, 403, rights.name,
                "names that start with $ are reserved; use shardbusctl");
  if (rights.may_send(type, method)) return check_load(exchange, rights);
  return deny(exchange, 403, rights.name, access::why_denied(excerpt(type), excerpt(method)));
}

bool Admission::check_query(Exchange& exchange, const Caller& caller, const std::string& type) {
  if (!type.starts_with('$') && caller.rights->may_query(type))
    return check_load(exchange, *caller.rights);
  return deny(exchange, 403, caller.rights->name,
              "may not query " + excerpt(type) + "; add it to `query` in the access file");
}

bool Admission::still_allows(const Caller& caller, const std::string& type,
                             const std::string& method) {
  const auto rights = find(caller.digest);
  if (rights && rights->may_send(type, method)) return true;
  log("security.revoked", "client=" + caller.rights->name +
                              " via=gateway stream=" + json_string(excerpt(type + "." + method)));
  return false;
}

bool Admission::check_load(Exchange& exchange, const access::Rights& rights) {
  if (options_.max_memory_bytes != 0 && transport::now() >= next_memory_check_) {
    next_memory_check_ = transport::now() + milliseconds(100);
    memory_is_short_ = os::resident_bytes().value_or(0) > options_.max_memory_bytes;
  }
  if (memory_is_short_) {
    exchange.respond(problem({Errc::overloaded, "the node is above max_memory_bytes"}));
    return false;
  }
  const std::uint32_t rate = rights.rate.value_or(options_.client_rate);
  if (rate == 0) return true;
  access::RateLimit& limit = rates_.try_emplace(rights.name, rate).first->second;
  limit.set_rate(rate);
  if (limit.take(transport::now())) return true;
  exchange.respond(
      problem(429, {Errc::overloaded, rights.name + " may send " + std::to_string(rate) +
                                          " requests per second; slow down"}));
  return false;
}

bool Admission::deny(Exchange& exchange, int status, const std::string& client,
                     const std::string& why) {
  log("security.denied", "client=" + client + " via=gateway address=" +
                             proxies_.client_of(exchange) + " reason=" + json_string(why));
  exchange.respond(problem(status, {Errc::not_authorised, why}));
  return false;
}

void Admission::log(std::string_view event, const std::string& text) {
  if (options_.log && log_rate_.take(transport::now())) options_.log(LogLevel::warn, event, text);
}

}  // namespace shardbus::http
