// HttpEndpoint: the paths that it serves.
#include <algorithm>
#include <system_error>
#include <utility>

#include "http/console_api.hpp"
#include "http/console_files.hpp"
#include "http/health.hpp"
#include "http/metrics.hpp"
#include "http/protocol.hpp"
#include "http/server.hpp"
#include "http/text.hpp"
#include "http/token.hpp"
#include "shardbus/http.hpp"
#include "shardbus/node.hpp"

namespace shardbus {

namespace {

http::Response verdict(const std::string& problem) {
  return {problem.empty() ? 200 : 503, (problem.empty() ? "ok" : http::as_utf8(problem)) + "\n"};
}

// The reason may name members and addresses, so it needs the token.
http::Response health_verdict(const std::string& problem, bool admitted) {
  return verdict(admitted || problem.empty() ? problem : "unavailable");
}

// Basic makes a browser ask for the token.
http::Response unauthorised() {
  return {.status = 401,
          .body = "send the token as `Authorization: Bearer TOKEN`, or as the password\n",
          .headers = {{"WWW-Authenticate", R"(Basic realm="shardbus")"},
                      {"WWW-Authenticate", R"(Bearer realm="shardbus")"}}};
}

http::Response read_only() {
  return {.status = 405,
          .body = "this endpoint is read-only; use GET\n",
          .headers = {{"Allow", "GET, HEAD"}}};
}

// Other requests may wait for a member that does not answer.
bool is_health_check(const std::string& head) {
  const std::string_view path = std::string_view(head).substr(head.find(' ') + 1);
  return path.starts_with("/healthz") || path.starts_with("/readyz");
}

std::string content_type_of(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  return name.ends_with(".js") ? "text/javascript; charset=utf-8" : "image/svg+xml";
}

http::Response console_file(const std::string& path) {
  for (const http::ConsoleFile& file : http::console_files()) {
    if (path == "/" + std::string(file.name) || (path == "/" && file.name == "index.html"))
      return {200, std::string(file.content), content_type_of(file.name)};
  }
  return {404, "not found; this endpoint has /, /metrics, /healthz and /readyz\n"};
}

}  // namespace

class HttpEndpoint::Impl {
 public:
  Impl(const Node& node, HttpOptions options, http::Listener listener)
      : url_(std::move(listener.url)),
        node_(node.messenger()),
        exporter_(std::move(options.exporter)),
        token_(std::move(options.token)),
        protocol_([this](const http::Request& request) { return route(request); }),
        server_(
            std::move(listener.socket),
            [this](const std::string& head) { return protocol_.respond(head); }, is_health_check) {}

  [[nodiscard]] const std::string& url() const { return url_; }
  http::Token& token() { return token_; }
  http::Token& admin_token() { return admin_token_; }

 private:
  http::Response route(const http::Request& request) {
    const std::string& path = request.path;
    const bool admin = admin_token_.matches(request.authorization);
    const http::Access access = admin ? http::Access::admin : http::Access::monitor;
    const bool admitted = admin || token_.admits(request.authorization);
    if (!request.reads) return admitted ? read_only() : unauthorised();
    if (path == "/healthz") return health_verdict(liveness_.why_dead(node_), admitted);
    if (path == "/readyz") {
      const Result<http::Json> status = node_.ask("", "status");
      return health_verdict(status ? http::why_unready(*status) : status.error().message(),
                            admitted);
    }
    if (!admitted) return unauthorised();
    if (path == "/metrics") {
      Result<std::string> page = http::scrape(node_, exporter_);
      if (!page) return verdict(page.error().message());
      return {200, std::move(*page), "text/plain; version=0.0.4; charset=utf-8"};
    }
    if (path.starts_with("/api/"))
      return http::answer_console(node_, path.substr(5), request, access);
    return console_file(path);
  }

  std::string url_;
  http::NodeQueries node_;
  std::optional<OtlpExporter> exporter_;
  http::Token token_;
  http::Token admin_token_{""};
  http::Liveness liveness_;
  http::Protocol protocol_;
  http::Server server_;  // last: its threads use the rest
};

Result<HttpEndpoint> HttpEndpoint::start(const Node& node, HttpOptions options) {
  if (!options.token.empty()) {
    if (Status valid = check_token(options.token); !valid) return valid;
  }
  Result<http::Listener> listener = http::listen_at(options.listen);
  if (!listener) return listener.error();
  try {
    return HttpEndpoint(std::make_unique<Impl>(node, std::move(options), std::move(*listener)));
  } catch (const std::system_error& error) {
    return Status(Errc::exhausted, std::string("the HTTP endpoint's threads: ") + error.what());
  }
}

Status HttpEndpoint::check_token(const std::string& token) {
  if (token.size() < 16 || token.size() > 1024) {
    return {Errc::invalid_argument,
            "the token has " + std::to_string(token.size()) + " bytes, and needs 16 to 1024"};
  }
  if (std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; })) return {};
  return {Errc::invalid_argument, "the token must be one line of printable ASCII without spaces"};
}

Status HttpEndpoint::set_token(std::string token) {
  if (Status valid = check_token(token); !valid) return valid;
  impl_->token().replace(std::move(token));
  return {};
}

Status HttpEndpoint::set_admin_token(std::string token) {
  if (Status valid = check_token(token); !valid) return valid;
  impl_->admin_token().replace(std::move(token));
  return {};
}

HttpEndpoint::HttpEndpoint(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
HttpEndpoint::HttpEndpoint(HttpEndpoint&&) noexcept = default;
HttpEndpoint& HttpEndpoint::operator=(HttpEndpoint&&) noexcept = default;
HttpEndpoint::~HttpEndpoint() = default;

std::string HttpEndpoint::url() const {
  return impl_->url();
}

}  // namespace shardbus
