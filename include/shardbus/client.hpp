// `Client`: calls entities without being a member of the cluster.
#pragma once

#include <memory>
#include <string>

#include "shardbus/control.hpp"
#include "shardbus/entity_ref.hpp"
#include "shardbus/export.hpp"
#include "shardbus/options.hpp"
#include "shardbus/query.hpp"

namespace shardbus {

// A session with a cluster. Reconnects by itself; an ask that was under way then ends in
// `unknown_outcome` at once.
//
// Threads: all calls are safe from any; only `stop()` and the destructor not from one that is
// inside a callback of the library, which they would wait for. Has one thread of its own and
// ZeroMQ's.
class SHARDBUS_EXPORT Client {
 public:
  // Connects to the first node that answers. Errors: unreachable (names the addresses and the
  // reason of each), not_authorised (a key is missing, wrong or not admitted), cluster_mismatch,
  // version_mismatch, bad_address, invalid_argument (names a certificate and its fault).
  static Result<Client> connect(const ClientOptions& options);
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  ~Client();

  [[nodiscard]] EntityRef entity(std::string type, std::string id) const;
  // The same for a class with a definition; see define.hpp.
  template <class T>
  [[nodiscard]] TypedRef<T> entity(std::string id) const {
    return {messenger(), std::move(id)};
  }
  [[nodiscard]] const std::shared_ptr<Messenger>& messenger() const;
  // The stored views of a durable type. Nothing is sent before the first row is read.
  [[nodiscard]] ViewRows query(std::string type, ViewQuery which = {}) const {
    return {messenger(), std::move(type), std::move(which)};
  }
  // Queries and events of the cluster; `timeout` applies to each request.
  [[nodiscard]] ClusterControl control(milliseconds timeout = kDefaultAskTimeout) const {
    return ClusterControl(messenger(), timeout);
  }
  // Waits until nodes have confirmed the tells sent before the call. Their handlers may not have
  // run yet. Errors: timeout (the tells stay queued), unknown_outcome (tells were given up since
  // the last flush), not_authorised (the access rules refused tells since then), all with the
  // count; stopped; would_deadlock inside a callback.
  Status flush(milliseconds timeout = kDefaultAskTimeout) const;
  // Flushes, and logs how many tells are left unconfirmed, as `exit` does for a running client. It
  // gives up after 3 s without progress, or 30 s if a node withholds credit. Asks end in
  // `unknown_outcome` if they were sent, else in `stopped`. Idempotent. Inside a callback it throws
  // std::logic_error, and the destructor aborts the process with a message.
  void stop();
  // The same, but flushes for `timeout` at most.
  void stop_within(milliseconds timeout);

  class Impl;

 private:
  explicit Client(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace shardbus
