#include "security/access_file.hpp"

#ifdef SHARDBUS_WITH_TOML
#include "security/toml_library.hpp"
#endif

#include <algorithm>
#include <cctype>
#include <map>
#include <utility>

#include "security/encoding.hpp"
#include "security/key_text.hpp"
#include "wire/limits.hpp"

namespace shardbus::security {

#ifdef SHARDBUS_WITH_TOML
namespace {

constexpr std::int64_t kFormatVersion = 1;
constexpr std::size_t kFaultsShown = 50;

bool is_client_name(std::string_view name) {
  const auto allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '_' || c == ':' || c == '-';
  };
  return !name.empty() && name.size() <= wire::kNodeNameBytesMax &&
         std::ranges::all_of(name, allowed);
}

std::string quote(std::string_view name) {
  return "'" + without_keys(name) + "'";
}

// Turns the document into a policy, and collects all its faults on the way.
class PolicyReader {
 public:
  PolicyReader(std::string name, const std::string& own_key) : name_(std::move(name)) {
    policy_.node_keys = {own_key};
  }

  Result<access::Policy> read(const toml::table& document) {
    if (!document.contains("version")) faults_.emplace(1, "add `version = 1` at the top");
    if (const toml::node* version = document.get("version");
        version != nullptr && version->value_exact<std::int64_t>() != kFormatVersion) {
      fault(*version, version->is_integer()
                          ? "version must be 1; a later format needs a later release"
                          : "version must be 1, a whole number without quotes");
      return failure();
    }
    if (const toml::node* nodes = document.get("nodes")) read_nodes(*nodes);
    for (const auto& [key, value] : document) {
      if (key == "clients") {
        read_clients(value);
      } else if (key != "version" && key != "nodes") {
        fault(value, "unknown key " + quote(key) + "; known: version, nodes, clients");
      }
    }
    if (!faults_.empty()) return failure();
    return std::move(policy_);
  }

 private:
  void fault(const toml::node& node, std::string text) {
    faults_.emplace(node.source().begin.line, std::move(text));
  }

  [[nodiscard]] Status failure() const {
    std::string text;
    std::size_t shown = 0;
    for (const auto& [line, what] : faults_) {
      if (shown++ > 0) text += '\n';
      text += name_ + ":" + std::to_string(line) + ": ";
      text += shown > kFaultsShown ? "further faults are not shown" : what;
      if (shown > kFaultsShown) break;
    }
    return {Errc::invalid_argument, text};
  }

  template <class Take>
  void each_string(const toml::node& list, const std::string& what, Take take) {
    const std::string wanted = what + " must be a list of strings, such as [\"...\"]";
    if (!list.is_array()) return fault(list, wanted);
    for (const toml::node& item : *list.as_array())
      item.is_string() ? take(item, item.as_string()->get()) : fault(item, wanted);
  }

  bool check_key(const toml::node& node, const std::string& key) {
    const std::string wrong = fault_of_key(key);
    if (wrong.empty()) return true;
    fault(node, "a key " + wrong + "; copy the public-key value from its .key file");
    return false;
  }

  bool check_type(const toml::node& node, std::string_view type) {
    if (type.starts_with('$')) {
      fault(node, "type " + quote(type) + " is reserved; use `monitor` or `admin`");
    } else if (type != access::kAny && type.find('*') != std::string_view::npos) {
      fault(node, "type " + quote(type) + " is a pattern; name each type, or use \"*\" for all");
    } else if (type.empty() || type.size() > wire::kTypeBytesMax) {
      fault(node, "type " + quote(type) + " must have 1 to 64 bytes");
    } else {
      return true;
    }
    return false;
  }

  void read_nodes(const toml::node& list) {
    access::Names listed;
    each_string(list, "nodes", [&](const toml::node& node, const std::string& key) {
      if (!check_key(node, key)) return;
      if (!listed.insert(key).second) return fault(node, "a key is listed twice; remove one");
      if (key != policy_.node_keys.front()) policy_.node_keys.push_back(key);
    });
  }

  void read_clients(const toml::node& clients) {
    if (!clients.is_table()) return fault(clients, "write each client as [clients.NAME]");
    for (const auto& [name, entry] : *clients.as_table()) {
      if (!entry.is_table()) {
        fault(entry, quote(name) + " is not in a client's section; add [clients.NAME] above it");
        continue;
      }
      if (!is_client_name(name))
        fault(entry, "client name " + quote(name) + " must be 1 to 64 of A-Z a-z 0-9 . _ : -");
      read_client(std::string(name.str()), *entry.as_table());
    }
  }

  void read_client(std::string name, const toml::table& entry) {
    const auto rights = std::make_shared<access::Rights>();
    rights->name = std::move(name);
    const bool identified = entry.contains("keys") || entry.contains("tokens");
    if (!identified) {
      fault(entry, "client " + quote(rights->name) +
                       " needs `keys = [\"PUBLIC KEY\"]`, or `tokens` for the HTTP gateway");
    }
    for (const auto& [key, value] : entry) {
      if (key == "keys") {
        read_keys(value, rights);
      } else if (key == "call") {
        read_call(value, *rights);
      } else if (key == "tokens") {
        read_tokens(value, rights);
      } else if (key == "host") {
        read_types(value, "host", rights->host);
      } else if (key == "query") {
        read_types(value, "query", rights->query);
      } else if (key == "follow") {
        read_types(value, "follow", rights->follow);
      } else if (key == "monitor" || key == "admin") {
        if (!value.is_boolean()) fault(value, std::string(key.str()) + " must be true or false");
        (key == "admin" ? rights->admin : rights->monitor) = value.value_or(false);
      } else if (key == "rate") {
        read_rate(value, *rights);
      } else if (value.is_table() && !identified) {
        fault(value, "unknown key " + quote(key) + " of client " + quote(rights->name) +
                         R"(; quote a name that has a dot, as in [clients."shop.web"])");
      } else {
        fault(value, "unknown key " + quote(key) + " of client " + quote(rights->name) +
                         "; known: keys, call, host, monitor, admin, rate, query, tokens, follow");
      }
    }
    rights->monitor = rights->monitor || rights->admin;
  }

  void read_keys(const toml::node& list, const std::shared_ptr<access::Rights>& rights) {
    each_string(list, "keys", [&](const toml::node& node, const std::string& key) {
      if (!check_key(node, key)) return;
      if (std::ranges::find(policy_.node_keys, key) != policy_.node_keys.end())
        return fault(node, "a node key cannot be a client key too; make the client its own key");
      const auto [entry, fresh] = policy_.clients.emplace(key, rights);
      if (fresh) return;
      fault(node, "a key is listed twice, also for " + quote(entry->second->name) + "; remove one");
    });
  }

  // The file holds digests, so that it stays free of secrets. No fault repeats the value.
  void read_tokens(const toml::node& list, const std::shared_ptr<access::Rights>& rights) {
    each_string(list, "tokens", [&](const toml::node& node, std::string token) {
      constexpr std::string_view kScheme = "sha256:";
      for (char& c : token) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
      if (!token.starts_with(kScheme) || token.size() != kScheme.size() + 64 ||
          token.find_first_not_of("0123456789abcdef", kScheme.size()) != std::string::npos) {
        return fault(node,
                     "list a token's digest, not the token: \"sha256:\" and the 64 digits that "
                     "`printf %s TOKEN | sha256sum` prints");
      }
      const auto [entry, fresh] = policy_.tokens.emplace(token.substr(kScheme.size()), rights);
      if (fresh) return;
      fault(node,
            "a token is listed twice, also for " + quote(entry->second->name) + "; remove one");
    });
  }

  void read_types(const toml::node& list, const std::string& what, access::Names& into) {
    each_string(list, what, [&](const toml::node& node, const std::string& type) {
      if (check_type(node, type)) into.insert(type);
    });
  }

  void read_call(const toml::node& table, access::Rights& rights) {
    if (!table.is_table())
      return fault(table, R"(call must map types to methods, such as { cart = ["get", "add"] })");
    for (const auto& entry : *table.as_table()) {
      const std::string type(entry.first.str());
      if (!check_type(entry.second, type)) continue;
      if (entry.second.is_table()) {
        fault(entry.second, "call of " + quote(type) + " is a table; quote a type that has a dot");
        continue;
      }
      each_string(entry.second, "call of " + quote(type),
                  [&](const toml::node& node, const std::string& method) {
                    if (method.size() > wire::kMethodBytesMax)
                      return fault(node, "a method must have at most 128 bytes");
                    rights.call[type].insert(method);
                  });
    }
  }

  void read_rate(const toml::node& value, access::Rights& rights) {
    const std::int64_t rate = value.value_exact<std::int64_t>().value_or(-1);
    if (rate < 0 || rate > UINT32_MAX)
      return fault(value, "rate must be a whole number of messages per second, or 0 for no limit");
    rights.rate = static_cast<std::uint32_t>(rate);
  }

  std::string name_;
  access::Policy policy_;
  std::multimap<std::size_t, std::string> faults_;  // by line
};

// toml++ recurses once for each part of a dotted key, without a limit.
std::size_t line_with_too_many_dots(std::string_view text) {
  constexpr std::size_t kDotsMax = 1000;
  std::size_t line = 1;
  std::size_t dots = 0;
  for (const char c : text) {
    if (c == '.' && ++dots > kDotsMax) return line;
    if (c != '\n') continue;
    ++line;
    dots = 0;
  }
  return 0;
}

}  // namespace

Result<access::Policy> parse_access_file(std::string_view text, const std::string& name,
                                         const std::string& own_key) {
  const auto syntax = [&](std::size_t line, const std::string& what) {
    return Status(Errc::invalid_argument, name + ":" + std::to_string(line) + ": " + what);
  };
  if (is_utf16(text)) return syntax(1, kUtf16Fault);
  if (const std::size_t line = line_with_too_many_dots(text); line != 0)
    return syntax(line, "the line has more than 1000 dots; split it");
  try {
    return PolicyReader(name, own_key).read(toml::parse(text));
  } catch (const toml::parse_error& error) {
    return syntax(error.source().begin.line, "not TOML: " + without_keys(error.description()));
  }
}

#else

Result<access::Policy> parse_access_file(std::string_view /*text*/, const std::string& name,
                                         const std::string& /*own_key*/) {
  return Status(Errc::config_mismatch,
                name + ": this build reads no access file; install toml++ and build it again");
}

#endif

}  // namespace shardbus::security
