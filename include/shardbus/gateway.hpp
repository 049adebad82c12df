// The HTTP gateway: calls, live reads and queries as JSON. lib/docs/frontend/gateway.md is the
// manual.
// Link `shardbus::http`, from `find_package(shardbus COMPONENTS http)`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "shardbus/http.hpp"
#include "shardbus/message.hpp"

namespace shardbus {

struct GatewayOptions {
  // "HOST:PORT", with an IPv6 host in brackets; port 0 takes a free one.
  std::string listen = "127.0.0.1:8080";
  // The tokens and rights of clients, usually the node's own access file. Empty: `listen` must be a
  // loopback address, and every local process may call every entity, even on a node with a key.
  std::string access_file{};
  std::vector<std::string> origins{};  // of other pages that may call, as "https://HOST[:PORT]"
  std::string files{};                 // a folder that is served to everyone; empty: none
  TlsFiles tls{};
  // Lowered, with a warning, so that they take at most half of the process's descriptors.
  std::uint32_t max_connections = 8192;
  std::uint32_t max_body_bytes = 1U << 20;
  std::uint64_t max_buffered_bytes = 64U << 20;  // of all bodies, replies and events together
  milliseconds call_timeout = kDefaultAskTimeout;
  milliseconds request_timeout{10'000};  // for a request to arrive
  milliseconds idle_timeout{60'000};     // between requests, and for a client that does not read
  // As in NodeLimits, but counted apart from the node's sessions; 0: no limit.
  std::uint32_t client_rate = 0;
  std::uint64_t max_memory_bytes = 0;
  LogSink log{};  // told of denials and unsafe settings; empty: nobody is
};

inline constexpr milliseconds kDefaultGatewayLinger{1000};

// Further options. They stand apart so that programs linked with 0.3.0 keep running.
struct GatewayDeployment {
  // When it closes, it keeps idle connections until no request has come for so long.
  milliseconds linger = kDefaultGatewayLinger;
  // Addresses, or networks such as "10.0.0.0/8", whose X-Forwarded headers are believed.
  std::vector<std::string> trusted_proxies{};
  // The text of a 500 goes to the log instead of the caller. For a defined type it always does.
  bool withhold_errors = false;
  std::vector<std::string> private_files{};  // never served, even if they are inside `files`
};

// Ownership: move-only. The destructor ends open requests and streams, within a second; call
// `leave` or `close` first to finish them. It may outlive its node, and then answers 503.
// Threads: any. Has one of its own, which may run the node's inline handlers as any caller may. Do
// not close or destroy it inside a handler or callback.
class SHARDBUS_EXPORT Gateway {
 public:
  // Errors: address_in_use, exhausted, and those of `check`.
  static Result<Gateway> start(const Node& node, GatewayOptions options);
  static Result<Gateway> start(const Node& node, GatewayOptions options, milliseconds linger);
  static Result<Gateway> start(const Node& node, GatewayOptions options,
                               GatewayDeployment deployment);
  // Checks the options and their files without opening the port. Errors: bad_address,
  // invalid_argument, config_mismatch (built without toml++). The cause is the option's
  // name, and the text starts with it.
  static Status check(const GatewayOptions& options);
  static Status check(const GatewayOptions& options, const GatewayDeployment& deployment);
  Gateway(Gateway&&) noexcept;
  Gateway& operator=(Gateway&&) noexcept;
  ~Gateway();

  // "http://HOST:PORT" or "https://...", with the real port.
  [[nodiscard]] std::string url() const;
  // Reads the access file again, and ends the streams that it no longer allows.
  // Errors: invalid_argument; the old rules then stay.
  Status reload_access();
  // As HttpEndpoint::reload_tls.
  Status reload_tls();
  [[nodiscard]] GatewayStats stats() const;

  // Refuses new connections, ends streams so that their clients reconnect, and waits until every
  // request has been answered. The node keeps running.
  // Errors: timeout (closed all the same; the text counts the requests that were cut).
  Status close(milliseconds deadline);
  // Does `close` and Node::leave for its node, within one deadline. The node starts to leave when
  // all requests have arrived, or after half of the time, and so does not wait for their replies.
  // Errors: those of both.
  Status leave(Node& node, milliseconds deadline);

  class Impl;

 private:
  explicit Gateway(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace shardbus
