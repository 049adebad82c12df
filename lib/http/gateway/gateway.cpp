// Gateway: checks the options, and puts the parts together.
#include "shardbus/gateway.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <filesystem>

#include "base/guarded_log.hpp"
#include "http/gateway/problem.hpp"
#include "http/gateway/routes.hpp"
#include "shardbus/node.hpp"
#include "transport/endpoint.hpp"
#include "transport/fork_guard.hpp"
#include "transport/ip_address.hpp"
#include "wire/limits.hpp"

namespace shardbus {

namespace {

Status about(const std::string& option, const Status& fault) {
  return fault ? fault : Status(fault.code(), option + ": " + fault.text()).with_cause(option);
}

bool is_local(const std::string& address) {
  const auto parsed = transport::parse_endpoint(address);
  return parsed && (parsed->host == "localhost" ||
                    (transport::is_literal(parsed->host) && transport::is_loopback(parsed->host)));
}

Status check_exposure(const GatewayOptions& options, const std::string& address) {
  if (!options.access_file.empty() || is_local(address)) return {};
  return about("listen",
               {Errc::invalid_argument,
                address + " is not a loopback address, so it needs an access file with tokens"});
}

Status check_duration(const char* name, milliseconds value) {
  if (value.count() >= 1 && value.count() <= wire::kTimeLeftMsMax) return {};
  return about(name, {Errc::invalid_argument, "must be from 1 ms to a day"});
}

Status check_limits(const GatewayOptions& options) {
  for (const auto& [name, value] : {std::pair("call_timeout", options.call_timeout),
                                    std::pair("request_timeout", options.request_timeout),
                                    std::pair("idle_timeout", options.idle_timeout)}) {
    if (Status valid = check_duration(name, value); !valid) return valid;
  }
  if (options.max_connections == 0)
    return about("max_connections", {Errc::invalid_argument, "must be at least 1"});
  if (options.max_buffered_bytes < options.max_body_bytes)
    return about("max_buffered_bytes", {Errc::invalid_argument, "must be at least max_body_bytes"});
  return {};
}

Status check_folder(const GatewayOptions& options) {
  namespace fs = std::filesystem;
  if (options.files.empty()) return {};
  std::error_code error;
  if (!fs::is_directory(options.files, error))
    return about("files", {Errc::invalid_argument, options.files + " is not a folder"});
  const std::string root = (fs::canonical(options.files, error) / "").string();
  for (const std::string& secret : {options.access_file, options.tls.key}) {
    if (fs::canonical(secret, error).string().starts_with(root))
      return about("files",
                   {Errc::invalid_argument, "would publish " + secret + "; move that elsewhere"});
  }
  return {};
}

// Clients of the gateway must not take the descriptors that the node needs for peers and stores.
void fit_descriptor_limit(GatewayOptions& options) {
  constexpr rlim_t kSpare = 2 * http::Server::kSpareConnections;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  const rlim_t each = options.files.empty() ? 1 : 2;
  const rlim_t fitting = (std::max(limit.rlim_cur / 2, kSpare + 16) - kSpare) / each;
  if (fitting >= options.max_connections) return;
  options.max_connections = static_cast<std::uint32_t>(fitting);
  if (!options.log) return;
  options.log(LogLevel::warn, "gateway.few_descriptors",
              "max_connections=" + std::to_string(fitting) + "; raise ulimit -n for more");
}

// A node that leaves refuses new calls, so it waits for the requests that are still arriving. It
// keeps half of the time, because a slow client must not cost entities their state.
Status close_gracefully(http::Server& server, Node* leaving, milliseconds time) {
  time = std::clamp<milliseconds>(time, {}, std::chrono::years(1));
  const http::Clock::time_point deadline = http::Clock::now() + time;
  server.begin_close(deadline - time / 2);
  const auto rest = std::chrono::ceil<milliseconds>(deadline - http::Clock::now());
  Status left = leaving == nullptr ? Status() : leaving->leave(std::max(rest, milliseconds(0)));
  const std::size_t cut = server.finish_close(deadline);
  if (cut == 0) return left;
  const std::string text =
      "the gateway cut " + std::to_string(cut) + " of its requests: allow more time";
  if (left) return {Errc::timeout, text};
  return {left.code(), left.text() + (left.text().empty() ? "" : "; ") + text};
}

}  // namespace

class Gateway::Impl : public transport::OwningProcess {
 public:
  Impl(const Node& node, GatewayOptions given, GatewayDeployment more)
      : options(std::move(given)),
        deployment(std::move(more)),
        admission(options, http::Origins::parse(options.origins).value(),
                  http::Proxies::parse(deployment.trusted_proxies).value()),
        failures(options.log, deployment.withhold_errors,
                 {node.messenger(), mailbox, options.call_timeout}),
        readiness({node.messenger(), mailbox, std::min(options.call_timeout, milliseconds(3000))}),
        routes{options, deployment, node.messenger(), admission,
               streams, server,     failures,         readiness},
        server({.thread_name = "sb-gateway",
                .tls = options.tls,
                .connections = options.max_connections,
                .connection_bytes = std::size_t{20} << 10,
                .head_bytes = std::size_t{17} << 10,
                .body_bytes = options.max_body_bytes,
                .buffered_bytes = options.max_buffered_bytes,
                .request_timeout = options.request_timeout,
                .idle_timeout = options.idle_timeout,
                .evict_after = milliseconds(1000),
                .linger = deployment.linger,
                .handle = [this](http::Exchange& exchange) { routes.handle(exchange); },
                .refuse = [this](http::Refusal why) { return http::problem(why, options); },
                .greet = [this](http::Exchange& exchange) { routes.greet(exchange); }},
               mailbox) {}

  const GatewayOptions options;
  const GatewayDeployment deployment;
  const std::shared_ptr<http::Mailbox> mailbox = std::make_shared<http::Mailbox>();
  http::Admission admission;
  http::Failures failures;
  http::Readiness readiness;
  http::Streams streams{failures};
  http::Routes routes;
  http::Server server;  // last: its thread uses the rest
};

Status Gateway::check(const GatewayOptions& options) {
  if (const auto address = transport::parse_endpoint(options.listen); !address)
    return about("listen", address.error());
  if (const auto origins = http::Origins::parse(options.origins); !origins)
    return about("origins", origins.error());
  for (const Status& one : {check_exposure(options, options.listen), check_limits(options),
                            check_folder(options), about("tls", check_tls(options.tls))}) {
    if (!one) return one;
  }
  return about("access_file", http::Admission(options, {}, {}).load_access());
}

Status Gateway::check(const GatewayOptions& options, const GatewayDeployment& deployment) {
  if (Status valid = check_duration("linger", deployment.linger); !valid) return valid;
  if (const auto proxies = http::Proxies::parse(deployment.trusted_proxies); !proxies)
    return about("trusted_proxies", proxies.error());
  return check(options);
}

Result<Gateway> Gateway::start(const Node& node, GatewayOptions options) {
  return start(node, std::move(options), GatewayDeployment());
}

Result<Gateway> Gateway::start(const Node& node, GatewayOptions options, milliseconds linger) {
  return start(node, std::move(options), GatewayDeployment{.linger = linger});
}

Result<Gateway> Gateway::start(const Node& node, GatewayOptions options,
                               GatewayDeployment deployment) {
  options.log = guarded_log(std::move(options.log));
  if (Status valid = check(options, deployment); !valid) return valid;
  Result<http::Listener> listener = http::listen_at(options.listen);
  if (!listener) return listener.error();
  const std::string bound = listener->url.substr(listener->url.find("//") + 2);
  if (Status safe = check_exposure(options, bound); !safe) return safe;
  if (options.log && options.tls.key.empty() && !is_local(bound)) {
    options.log(LogLevel::warn, "security.gateway_unencrypted",
                "tokens reach " + bound + " in the clear; set up TLS here or in a proxy");
  }
  fit_descriptor_limit(options);
  auto impl = std::make_unique<Impl>(node, std::move(options), std::move(deployment));
  if (Status loaded = impl->admission.load_access(); !loaded) return about("access_file", loaded);
  if (Status started = impl->server.start(std::move(*listener)); !started) return started;
  return Gateway(std::move(impl));
}

Gateway::Gateway(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Gateway::Gateway(Gateway&&) noexcept = default;
Gateway& Gateway::operator=(Gateway&&) noexcept = default;
Gateway::~Gateway() {
  if (impl_ != nullptr && impl_->inherited()) std::ignore = impl_.release();
}

std::string Gateway::url() const {
  return impl_->server.url();
}

Status Gateway::reload_access() {
  if (Status loaded = impl_->admission.load_access(); !loaded) return loaded;
  impl_->server.mailbox()->post(
      [impl = impl_.get()] { impl->streams.end_revoked(impl->admission); });
  return {};
}

Status Gateway::reload_tls() {
  return impl_->server.reload_tls();
}

Status Gateway::close(milliseconds deadline) {
  return close_gracefully(impl_->server, nullptr, deadline);
}

Status Gateway::leave(Node& node, milliseconds deadline) {
  return close_gracefully(impl_->server, &node, deadline);
}

GatewayStats Gateway::stats() const {
  const http::Server& server = impl_->server;
  GatewayStats now{server.connections(),
                   server.is_closing() ? 0 : server.options().connections,
                   impl_->streams.size(),
                   server.budget()->used,
                   {{200, 0}}};
  for (int status = 0; status < http::Server::kStatusEnd; ++status) {
    if (const std::uint64_t count = server.responses(status)) now.responses[status] = count;
  }
  return now;
}

}  // namespace shardbus
