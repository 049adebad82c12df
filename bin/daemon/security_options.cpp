#include "daemon/security_options.hpp"

#include <filesystem>
#include <sstream>
#include <utility>

#include "daemon/audit_log.hpp"
#include "daemon/token_file.hpp"

namespace shardbusd {
namespace {

// The library reports one fault per line, and that of the key first.
void add_key_problems(const shardbus::NodeSecurity& security,
                      std::vector<AddressProblem>& problems) {
  if (security.node_key.empty()) return;
  const shardbus::Status checked = shardbus::check_security(security);
  std::istringstream lines(checked ? "" : checked.text());
  shardbus::NodeSecurity key_alone = security;
  key_alone.access_file.clear();
  bool key_is_next = !checked && !shardbus::check_security(key_alone);
  for (std::string line; std::getline(lines, line);) {
    const bool of_key = std::exchange(key_is_next, false) || security.access_file.empty();
    const std::string key = of_key ? "node_key" : "access_file";
    if (line.starts_with(key + ": ")) line.erase(0, key.size() + 2);
    if (std::error_code error;
        of_key && !std::filesystem::exists(security.node_key, error) && !error)
      line += ", or create it with `shardbusctl keygen --cluster FOLDER`";
    problems.push_back({key, line});
  }
}

}  // namespace

std::vector<Option> security_options() {
  using O = DaemonOptions;
  constexpr std::uint64_t kPathMax = 4096;
  return {
      {"node_key", [](O& o) -> Field { return &o.node.security.node_key; },
       "Secret certificate of the node; empty: no encryption and no authentication.", 0, kPathMax,
       Form::file},
      {"access_file", [](O& o) -> Field { return &o.node.security.access_file; },
       "Keys and rights of clients; empty: only the node key is admitted.", 0, kPathMax,
       Form::file},
      {"require_auth", [](O& o) -> Field { return &o.node.security.require_auth; },
       "Refuse to start without node_key, even on loopback."},
      {"audit_log", [](O& o) -> Field { return &o.audit_log; },
       "File that administrative actions are appended to; empty: the normal log.", 0, kPathMax,
       Form::file},
      {"http_token_file", [](O& o) -> Field { return &o.http_token_file; },
       "File with the token that HTTP requests must present; empty: none.", 0, kPathMax,
       Form::file},
      {"http_admin_token_file", [](O& o) -> Field { return &o.http_admin_token_file; },
       "File with a second token, which also shows stored data in the console; empty: none.", 0,
       kPathMax, Form::file},
      {"http_allow_changes", [](O& o) -> Field { return &o.http_allow_changes; },
       "Let the admin token pause, skip and replay subscriptions in the console."},
      {"max_handshakes", [](O& o) -> Field { return &o.node.limits.max_handshakes; },
       "Connections before their first message; 0: no limit; auto: 1024 with node_key, else 0.", 0,
       1U << 20},
      {"client_rate", [](O& o) -> Field { return &o.node.limits.client_rate; },
       "Messages per second for each client without its own rate; 0: no limit.", 0, 1'000'000'000},
      {"max_memory_bytes", [](O& o) -> Field { return &o.node.limits.max_memory_bytes; },
       "Resident memory above which asks are refused and tells wait; 0: no limit.", 0, 1ULL << 50},
  };
}

std::vector<AddressProblem> check_security_files(const DaemonOptions& options) {
  std::vector<AddressProblem> problems;
  add_key_problems(options.node.security, problems);
  if (!options.http_token_file.empty()) {
    if (const auto token = read_token_file(options.http_token_file); !token)
      problems.push_back({"http_token_file", token.error().text()});
  }
  if (!options.http_admin_token_file.empty()) {
    if (const auto token = read_token_file(options.http_admin_token_file); !token)
      problems.push_back({"http_admin_token_file", token.error().text()});
  }
#ifdef SHARDBUS_WITH_HTTP
  if (const shardbus::Status usable = shardbus::check_tls(options.http_tls); !usable)
    problems.push_back({"http_tls_certificate", usable.text()});
#endif
  if (options.audit_log.empty()) return problems;
  if (const shardbus::Status writable = AuditLog::check(options.audit_log); !writable)
    problems.push_back({"audit_log", writable.text()});
  // Records that are appended to one of these would destroy it.
  const shardbus::NodeSecurity& security = options.node.security;
  for (const std::string& other :
       {security.node_key, security.access_file, options.http_token_file,
        options.http_admin_token_file, options.http_tls.key, options.http_tls.certificate,
        options.gateway.access_file, options.gateway.tls.key, options.gateway.tls.certificate}) {
    if (std::error_code absent; std::filesystem::equivalent(options.audit_log, other, absent))
      problems.push_back({"audit_log", other + " belongs to another option; name another file"});
  }
  return problems;
}

}  // namespace shardbusd
