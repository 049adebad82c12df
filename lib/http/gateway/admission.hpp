// Decides whether a request is served: by its origin, its token, the token's rights, and the load.
#pragma once

#include <mutex>

#include "core/access/policy.hpp"
#include "core/access/rate_limit.hpp"
#include "http/gateway/origins.hpp"
#include "http/gateway/proxies.hpp"
#include "shardbus/gateway.hpp"

namespace shardbus::http {

// In lower-case hexadecimal.
std::string sha256(std::string_view bytes);

struct Caller {
  std::string digest;  // of its token; empty without an access file
  std::shared_ptr<const access::Rights> rights;
};

// Each check that fails has answered the request.
// Threads: the server's; `load_access` on any.
class Admission {
 public:
  // `options` must outlive it.
  Admission(const GatewayOptions& options, Origins origins, Proxies proxies);
  Status load_access();

  bool check_host(Exchange& exchange);
  // Also adds the headers of CORS.
  bool check_origin(Exchange& exchange);
  std::optional<Caller> authenticate(Exchange& exchange, bool takes_cookie);
  // The value of Set-Cookie that stores the request's token, or else removes it.
  [[nodiscard]] std::string cookie_for(const Exchange& exchange, bool store) const;
  bool check_call(Exchange& exchange, const Caller& caller, const std::string& type,
                  const std::string& method);
  bool check_query(Exchange& exchange, const Caller& caller, const std::string& type);
  bool check_load(Exchange& exchange, const access::Rights& rights);
  // By the current rules, for a stream that is open. Logs a revocation.
  bool still_allows(const Caller& caller, const std::string& type, const std::string& method);

 private:
  [[nodiscard]] std::shared_ptr<const access::Rights> find(const std::string& digest) const;
  [[nodiscard]] bool is_renamed_by_proxy(const Exchange& exchange, std::string_view origin) const;
  [[nodiscard]] bool is_own_page_behind_proxy(const Exchange& exchange,
                                              std::string_view origin) const;
  bool deny(Exchange& exchange, int status, const std::string& client, const std::string& why);
  void log(std::string_view event, const std::string& text);

  const GatewayOptions& options_;
  const Origins origins_;
  const Proxies proxies_;
  const std::shared_ptr<const access::Rights> anonymous_;
  mutable std::mutex mutex_;  // guards the policy
  access::Policy policy_;
  std::map<std::string, access::RateLimit> rates_;  // by client
  access::RateLimit log_rate_{20};
  Time next_memory_check_{};
  bool memory_is_short_ = false;
};

}  // namespace shardbus::http
