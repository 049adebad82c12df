#include "http/collector.hpp"

#include <httplib.h>

#include <algorithm>
#include <cctype>

#include "transport/endpoint.hpp"

namespace shardbus::http {

Result<CollectorAddress> parse_collector(const std::string& endpoint) {
  // It is not repeated, because it may hold a password.
  const Status bad(Errc::bad_address,
                   "the collector's address must be http://HOST[:PORT][/PATH] or https://...");
  const std::size_t colon = endpoint.find("://");
  if (colon == std::string::npos) return bad;
  std::string scheme = endpoint.substr(0, colon);
  for (char& c : scheme) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  const bool printable = std::ranges::all_of(endpoint, [](char c) { return c > ' ' && c <= '~'; });
  if ((scheme != "http" && scheme != "https") || !printable) return bad;
  const std::size_t slash = std::min(endpoint.find('/', colon + 3), endpoint.size());
  std::string authority = endpoint.substr(colon + 3, slash - colon - 3);
  if (authority.ends_with(']') || authority.find(':') == std::string::npos)
    authority += scheme == "http" ? ":80" : ":443";
  const auto parsed = transport::parse_endpoint(authority);
  if (!parsed || parsed->port == 0 || parsed->host == "*") return bad;
#ifndef CPPHTTPLIB_OPENSSL_SUPPORT
  if (scheme == "https")
    return Status(Errc::bad_address, "cpp-httplib was built without TLS; use an http:// collector");
#endif
  const std::string path = endpoint.substr(slash);
  return CollectorAddress{scheme + "://" + authority, path.size() > 1 ? path : "/v1/traces"};
}

Collector::Collector(CollectorAddress address)
    : path_(std::move(address.path)), client_(std::make_unique<httplib::Client>(address.origin)) {
  constexpr std::chrono::seconds kPatience{5};
  client_->set_connection_timeout(kPatience);
  client_->set_read_timeout(kPatience);
  client_->set_write_timeout(kPatience);
  client_->set_tcp_nodelay(true);
  client_->set_url_encode(false);
}

Collector::~Collector() = default;

std::string Collector::post(std::string request) {
  httplib::Request out;
  out.method = "POST";
  out.path = path_;
  out.body = std::move(request);
  out.set_header("Content-Type", "application/x-protobuf");
  // Only the status matters, so the body is never read.
  int status = 0;
  out.response_handler = [&status](const httplib::Response& response) {
    status = response.status;
    return false;
  };
  const httplib::Result result = client_->send(out);
  if (result) status = result->status;
  if (status == 0) return "no answer (" + httplib::to_string(result.error()) + ")";
  return status / 100 == 2 ? "" : "HTTP status " + std::to_string(status);
}

}  // namespace shardbus::http
