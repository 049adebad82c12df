// HttpEndpoint: the paths that it serves.
#include <algorithm>
#include <atomic>
#include <system_error>
#include <utility>

#include "http/console_api.hpp"
#include "http/console_files.hpp"
#include "http/gzip.hpp"
#include "http/health.hpp"
#include "http/metrics.hpp"
#include "http/server/server.hpp"
#include "http/text.hpp"
#include "http/token.hpp"
#include "http/work_queue.hpp"
#include "shardbus/http.hpp"
#include "shardbus/node.hpp"
#include "transport/fork_guard.hpp"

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

http::Response needs_post() {
  return {.status = 405, .body = "this path needs POST\n", .headers = {{"Allow", "POST"}}};
}

http::Response refusal(http::Refusal why) {
  if (why == http::Refusal::slow) return {408, "the request took too long to arrive\n"};
  if (why == http::Refusal::body_size) return {413, "this endpoint takes no body\n"};
  return {503, "busy; try again later\n"};
}

http::Response console_file(const std::string& path) {
  for (const http::ConsoleFile& file : http::console_files()) {
    if (path == "/" + std::string(file.name) || (path == "/" && file.name == "index.html"))
      return {200, std::string(file.content), http::content_type_of(file.name)};
  }
  return {404, "not found; this endpoint has /, /metrics, /healthz and /readyz\n"};
}

}  // namespace

class HttpEndpoint::Impl : public transport::OwningProcess {
 public:
  Impl(const Node& node, HttpOptions options)
      : node_(node.messenger()),
        exporter_(std::move(options.exporter)),
        gateway_(std::move(options.gateway)),
        token_(std::move(options.token)),
        server_({.thread_name = "sb-http",
                 .tls = options.tls,
                 .keep_alive = false,
                 .connections = 128,
                 .connection_bytes = std::size_t{48} << 10,  // it keeps cookies twice
                 .body_bytes = std::size_t{16} << 10,
                 .buffered_bytes = std::size_t{32} << 20,
                 .request_timeout = std::chrono::seconds(10),
                 .idle_timeout = std::chrono::seconds(10),
                 .handle = [this](http::Exchange& exchange) { handle(exchange); },
                 .refuse = refusal}) {
    plain_.start(4);
    health_.start(2);
  }

  http::Server& server() { return server_; }
  http::Token& token() { return token_; }
  http::Token& admin_token() { return admin_token_; }
  void allow_changes(bool allowed) { allows_changes_ = allowed; }

 private:
  http::Access access_of(std::string_view authorization) {
    if (!admin_token_.matches(authorization)) return http::Access::monitor;
    return allows_changes_ ? http::Access::change : http::Access::admin;
  }

  void handle(http::Exchange& exchange) {
    exchange.add_header("Content-Security-Policy",
                        "default-src 'self'; base-uri 'none'; frame-ancestors 'none'");
    const std::string_view authorization = exchange.header("Authorization").value_or("");
    const http::Access access = access_of(authorization);
    const bool admitted = access >= http::Access::admin || token_.admits(authorization);
    const std::string path = exchange.target().path();
    const bool changes = admitted && allows_changes_ && path == "/api/change_subscription";
    if (changes && exchange.method() != "POST") return exchange.respond(needs_post());
    const bool scripted = exchange.header("X-Requested-With").has_value();
    if (!changes && exchange.method() != "GET" && exchange.method() != "HEAD")
      return exchange.respond(admitted ? read_only() : unauthorised());
    const bool gzip =
        exchange.header("Accept-Encoding").value_or("").find("gzip") != std::string_view::npos;
    const auto job = [=, this, waiting = exchange.shared_from_this(), mailbox = server_.mailbox()] {
      http::Response response;
      try {
        response = changes ? http::change_subscription(node_, waiting->target(), access, scripted)
                           : route(waiting->target(), admitted, access);
        if (gzip && http::gzip_in_place(response.body))
          response.headers.emplace_back("Content-Encoding", "gzip");
      } catch (const std::exception&) {
        response = {500};
      }
      mailbox->post(
          [waiting, made = std::move(response)]() mutable { waiting->respond(std::move(made)); });
    };
    if (!(path == "/healthz" || path == "/readyz" ? health_ : plain_).submit(job))
      exchange.respond(refusal(http::Refusal::connections));
  }

  http::Response route(const http::Target& request, bool admitted, http::Access access) {
    const std::string path = request.path();
    if (path == "/healthz") return health_verdict(liveness_.why_dead(node_), admitted);
    if (path == "/readyz") {
      const Result<http::Json> status = node_.ask("", "status");
      std::string why = status ? http::why_unready(*status) : status.error().message();
      if (why.empty() && gateway_ && gateway_().closing()) why = "the gateway is closing";
      return health_verdict(why, admitted);
    }
    if (!admitted) return unauthorised();
    if (path == "/metrics") {
      Result<std::string> page = http::scrape(node_, exporter_, gateway_);
      if (!page) return verdict(page.error().message());
      return {200, std::move(*page), "text/plain; version=0.0.4; charset=utf-8"};
    }
    if (path.starts_with("/api/"))
      return http::answer_console(node_, path.substr(5), request, access);
    return console_file(path);
  }

  http::NodeQueries node_;
  std::optional<OtlpExporter> exporter_;
  std::function<GatewayStats()> gateway_;
  http::Token token_;
  http::Token admin_token_{""};
  std::atomic<bool> allows_changes_ = false;
  http::Liveness liveness_;
  http::WorkQueue plain_;
  http::WorkQueue health_;  // apart, as other requests may wait for a member that does not answer
  http::Server server_;     // last: its thread uses the rest
};

Result<HttpEndpoint> HttpEndpoint::start(const Node& node, HttpOptions options) {
  if (!options.token.empty()) {
    if (Status valid = check_token(options.token); !valid) return valid;
  }
  Result<http::Listener> listener = http::listen_at(options.listen);
  if (!listener) return listener.error();
  try {
    auto impl = std::make_unique<Impl>(node, std::move(options));
    if (Status started = impl->server().start(std::move(*listener)); !started) return started;
    return HttpEndpoint(std::move(impl));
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

void HttpEndpoint::allow_changes(bool allowed) {
  impl_->allow_changes(allowed);
}

HttpEndpoint::HttpEndpoint(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
HttpEndpoint::HttpEndpoint(HttpEndpoint&&) noexcept = default;
HttpEndpoint& HttpEndpoint::operator=(HttpEndpoint&&) noexcept = default;
HttpEndpoint::~HttpEndpoint() {
  if (impl_ != nullptr && impl_->inherited()) std::ignore = impl_.release();
}

std::string HttpEndpoint::url() const {
  return impl_->server().url();
}

Status HttpEndpoint::reload_tls() {
  return impl_->server().reload_tls();
}

}  // namespace shardbus
