// A node's key and access rules, from their files to the sockets and the data plane.
//
// Threads: `load` and `start` while the node starts; the rest from any.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "runtime/node/audit_log.hpp"
#include "runtime/node/link.hpp"
#include "security/credentials.hpp"
#include "transport/guard.hpp"

namespace shardbus::runtime {

class NodeAccess {
 public:
  // The arguments must outlive it, and it must outlive the listeners.
  NodeAccess(const NodeOptions& options, transport::ZmqContext& context, observe::Log& log)
      : options_(options), context_(context), log_(log), audit_(options, log) {}

  // Before any socket is made. `published`: the types of the PUB port.
  // Errors: those of check_security, exhausted.
  Status load(std::vector<std::string> published);
  // Null if nothing restricts connections.
  [[nodiscard]] transport::Guard* guard() { return guard_.get(); }
  // When the listeners are bound to `endpoints`, of which some may be empty: begins to admit
  // connections.
  void start(const std::vector<std::string>& endpoints);
  void configure(DataConfig& config);

  [[nodiscard]] std::shared_ptr<const access::Policy> policy() const;
  // Not within a pass. `rekey_others` is called once the keyring has changed.
  // Errors: as Node::reload_access.
  Status reload(Link& link, const std::function<void()>& rekey_others);

 private:
  void add_counters(std::map<std::string, std::uint64_t>& counters) const;
  void check_key_file();
  [[nodiscard]] transport::Keyring::Keys keys_of(
      const security::NodeCredentials& credentials) const;

  const NodeOptions& options_;
  transport::ZmqContext& context_;
  observe::Log& log_;
  AuditLog audit_;
  std::vector<std::string> published_;
  std::unique_ptr<transport::Guard> guard_;
  std::mutex reloading_;
  mutable std::mutex mutex_;
  security::NodeCredentials credentials_;  // its policy is guarded by mutex_
};

}  // namespace shardbus::runtime
