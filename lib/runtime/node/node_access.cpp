#include "runtime/node/node_access.hpp"

#include <utility>

#include "security/files.hpp"
#include "security/secret_numbers.hpp"
#include "transport/endpoint.hpp"
#include "transport/ip_address.hpp"

namespace shardbus::runtime {

// A PUB socket cannot keep one type from a subscriber, so a key has to be allowed them all.
transport::Keyring::Keys NodeAccess::keys_of(const security::NodeCredentials& credentials) const {
  transport::Keyring::Keys keys = credentials.keys();
  if (published_.empty()) return keys;
  for (const auto& [key, rights] : credentials.policy->clients) {
    if (std::ranges::all_of(published_, std::bind_front(&access::Rights::may_follow, rights)))
      keys.subscribers.insert(key);
  }
  return keys;
}

Status NodeAccess::load(std::vector<std::string> published) {
  constexpr std::uint32_t kHandshakesWithKey = 1024;
  Result<security::NodeCredentials> loaded = security::load_credentials(options_.security);
  if (!loaded) return loaded.error();
  credentials_ = std::move(*loaded);
  published_ = std::move(published);
  const bool keyed = credentials_.policy != nullptr;
  if (keyed) context_.keyring().enable(keys_of(credentials_));
  const std::uint32_t limit =
      options_.limits.max_handshakes.value_or(keyed ? kHandshakesWithKey : 0);
  if (!keyed && limit == 0) return {};
  auto guard = transport::Guard::open(
      context_, limit, [this](LogLevel level, std::string_view event, std::string_view text) {
        log_.write(level, event, text);
      });
  if (!guard) return guard.error();
  guard_ = std::move(*guard);
  return {};
}

void NodeAccess::start(const std::vector<std::string>& endpoints) {
  if (guard_ != nullptr) guard_->start();
  if (context_.keyring().enabled()) return check_key_file();
  for (const std::string& endpoint : endpoints) {
    const Result<transport::Endpoint> parsed = transport::parse_endpoint(endpoint);
    if (endpoint.empty() || (parsed && transport::is_loopback(parsed->host))) continue;
    return log_.write(LogLevel::warn, "security.open",
                      "NO AUTHENTICATION on " + endpoint +
                          ": anybody who reaches this node can read and change every entity and "
                          "join the cluster; run `shardbusctl keygen --cluster FOLDER`, then set "
                          "node_key and access_file");
  }
}

// Only warnings, so that nothing about this file can hold up a revocation.
void NodeAccess::check_key_file() {
  const std::string& path = options_.security.node_key;
  if (security::is_readable_by_others(path)) {
    log_.write(LogLevel::warn, "security.key_readable",
               "every user of this machine can read " + path + "; run chmod o= on it");
  }
  const Result<KeyPair> keys = security::load_certificate(path);
  if (keys && keys->secret_key == credentials_.own.secret_key) return;
  log_.write(LogLevel::warn, "security.restart_needed",
             (keys ? path + " has changed" : keys.error().text()) +
                 "; the node keeps its key until it restarts");
}

void NodeAccess::configure(DataConfig& config) {
  config.policy = policy();
  config.client_rate = options_.limits.client_rate;
  if (config.policy != nullptr) config.secret_numbers = security::SecretNumbers();
  config.audit = [this](const AuditRecord& record) { return audit_.write(record); };
  config.add_counters = [this](auto& counters) { add_counters(counters); };
}

void NodeAccess::add_counters(std::map<std::string, std::uint64_t>& counters) const {
  const transport::Guard::Counters guard =
      guard_ == nullptr ? transport::Guard::Counters{} : guard_->counters();
  counters["auth_failures"] = guard.auth_failures;
  counters["handshakes_closed"] = guard.handshakes_closed;
  if (guard.handshakes_limit == 0) return;
  counters["handshakes"] = guard.handshakes;
  counters["handshakes_limit"] = guard.handshakes_limit;
}

std::shared_ptr<const access::Policy> NodeAccess::policy() const {
  const std::lock_guard lock(mutex_);
  return credentials_.policy;
}

Status NodeAccess::reload(Link& link, const std::function<void()>& rekey_others) {
  const std::lock_guard one_at_a_time(reloading_);
  if (!context_.keyring().enabled()) return {};
  const auto loaded = security::load_policy(options_.security, credentials_.own.public_key);
  audit_.write({.client = "(local)",
                .action = "reload",
                .arguments = "file=" + options_.security.access_file.substr(0, 1000),
                .outcome = loaded ? "ok" : std::string(error_info(loaded.error().code()).name)});
  if (!loaded) {
    log_.write(LogLevel::error, "security.reload_failed",
               "the old rules stay: " + loaded.error().text());
    return loaded.error();
  }
  const transport::Keyring::Keys keys = keys_of({credentials_.own, *loaded});
  // In one pass, so that no frame is admitted by the keyring and unknown to the policy.
  link.run_and_wait([&](DataPlane& plane) {
    {
      const std::lock_guard lock(mutex_);
      credentials_.policy = *loaded;
    }
    context_.keyring().replace(keys);
    guard_->close_revoked();
    link.close_revoked();
    plane.front().set_policy(*loaded);
  });
  rekey_others();
  check_key_file();
  log_.write(LogLevel::info, "security.reloaded",
             "node_keys=" + std::to_string(keys.nodes.size()) +
                 " client_keys=" + std::to_string(keys.clients.size()));
  return {};
}

}  // namespace shardbus::runtime
