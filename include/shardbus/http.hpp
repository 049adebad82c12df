// The optional HTTP component: metrics, health checks, the web console and OTLP export.
// Link `shardbus::http`, from `find_package(shardbus COMPONENTS http)`.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "shardbus/export.hpp"
#include "shardbus/options.hpp"
#include "shardbus/status.hpp"
#include "shardbus/tracing.hpp"

namespace shardbus {

class Node;

struct OtlpOptions {
  // "http://HOST:PORT" or "https://..."; without a path, "/v1/traces" is appended.
  std::string endpoint{};
  std::string service_name = "shardbus";
  LogSink log{};  // told when the collector fails and when it works again; empty: nobody is
  // Sent with every batch, such as a key for the collector.
  std::map<std::string, std::string> headers{};
  std::chrono::milliseconds timeout{0};  // for each attempt; 0: 10 s
  bool gzip = false;
  // PEM files: the authorities to trust in place of the system's, and the exporter's own identity.
  std::string ca_file{};
  std::string client_certificate{};
  std::string client_key{};
};

// Sends spans to an OpenTelemetry collector in batches, as protobuf over HTTP. It queues 8,192
// spans or 8 MiB. Further spans are dropped. A batch is repeated for a while if the collector is
// busy or unreachable, and dropped if it is refused.
//
// Ownership: copies share one exporter. The last one flushes for up to a second.
// Threads: any. Has one thread of its own.
class SHARDBUS_EXPORT OtlpExporter {
 public:
  // Does not connect yet. Errors: invalid_argument (names the header), and those of `check`.
  static Result<OtlpExporter> start(OtlpOptions options);
  // With further attributes of the resource. They replace the exporter's own, except service.name.
  static Result<OtlpExporter> start(OtlpOptions options,
                                    std::map<std::string, std::string> resource);
  // Errors: bad_address.
  static Status check(const std::string& endpoint);

  // For TracingOptions::sink. It may outlive the exporter, and then drops its spans.
  [[nodiscard]] SpanSink sink() const;
  [[nodiscard]] std::uint64_t exported() const;
  [[nodiscard]] std::uint64_t dropped() const;

  class Impl;

 private:
  explicit OtlpExporter(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

// Paths of PEM files: both, or neither for no encryption.
struct TlsFiles {
  std::string certificate{};  // the server's own first, and then its chain
  std::string key{};          // without a password
};
// Errors: invalid_argument (names the file and its fault).
SHARDBUS_EXPORT Status check_tls(const TlsFiles& files);

struct GatewayStats {
  std::uint64_t connections = 0;
  std::uint64_t connection_limit = 0;  // 0 once it is closing
  std::uint64_t streams = 0;
  std::uint64_t buffered_bytes = 0;
  std::map<int, std::uint64_t> responses{};  // since the start, by HTTP status

  // Whether a gateway that has run takes no new connections, so that /readyz fails.
  [[nodiscard]] bool closing() const { return connection_limit == 0 && !responses.empty(); }
};

struct HttpOptions {
  // "HOST:PORT", with an IPv6 host in brackets; port 0 takes a free one.
  std::string listen = "127.0.0.1:9400";
  std::optional<OtlpExporter> exporter{};  // its counters join the metrics
  // What requests must present, as `Authorization: Bearer TOKEN` or as the password of Basic with
  // any user name; others get 401. Without it, /healthz and /readyz still answer, but give no
  // reason. Empty: no authentication.
  std::string token{};
  TlsFiles tls{};
  // Returns Gateway::stats, which then join the metrics. Called on several threads.
  std::function<GatewayStats()> gateway{};
};

// Serves /metrics, /healthz, /readyz and the console of one node.
//
// Ownership: move-only; the destructor stops it. It may outlive its node, and then answers 503.
// Threads: has its own, which may run the node's inline handlers as any caller may. Do not destroy
// it inside a handler or callback.
class SHARDBUS_EXPORT HttpEndpoint {
 public:
  // Errors: bad_address, address_in_use, exhausted, and those of `check_token` and `check_tls`.
  static Result<HttpEndpoint> start(const Node& node, HttpOptions options);
  // A token has 16 to 1,024 printable ASCII characters and no space.
  // Errors: invalid_argument (does not repeat the token).
  static Status check_token(const std::string& token);
  HttpEndpoint(HttpEndpoint&&) noexcept;
  HttpEndpoint& operator=(HttpEndpoint&&) noexcept;
  ~HttpEndpoint();

  // "http://HOST:PORT" or "https://...", with the real port.
  [[nodiscard]] std::string url() const;
  // Requires this token from the next request on. Any thread may call it.
  // Errors: those of `check_token`, also for an empty token; the old one then stays.
  Status set_token(std::string token);
  // Likewise for a second token, which admits all that the first does. Only its holders see stored
  // states, the payloads of dead letters and the texts of errors; until it is set, nobody does.
  Status set_admin_token(std::string token);
  // Lets the holders of that token pause, resume and replay subscriptions, and retry and skip their
  // events. Until then the endpoint is read-only. Any thread may call it.
  void allow_changes(bool allowed);
  // Reads the TLS files again, for new connections. Errors: those of `check_tls`; the old ones
  // stay.
  Status reload_tls();

  class Impl;

 private:
  explicit HttpEndpoint(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace shardbus
