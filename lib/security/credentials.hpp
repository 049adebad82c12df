// Loads the files that the options of a node or client name. Errors: as check_security.
#pragma once

#include <memory>
#include <string>

#include "core/access/policy.hpp"
#include "shardbus/security.hpp"
#include "transport/keyring.hpp"

namespace shardbus::security {

// Also checks that a secret certificate's keys are a pair.
Result<KeyPair> load_certificate(const std::string& path);

struct NodeCredentials {
  [[nodiscard]] transport::Keyring::Keys keys() const;

  KeyPair own{};
  std::shared_ptr<const access::Policy> policy{};  // null: the node has no key
};
Result<NodeCredentials> load_credentials(const NodeSecurity& security);
Result<std::shared_ptr<const access::Policy>> load_policy(const NodeSecurity& security,
                                                          const std::string& own_key);

// For a client with at least one of the two fields set.
Result<transport::Keyring::Keys> load_keys(const ClientSecurity& security);

}  // namespace shardbus::security
