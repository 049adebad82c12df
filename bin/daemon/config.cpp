#include "daemon/config.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <shardbus/node.hpp>
#include <string_view>

#include "common/duration.hpp"
#include "common/nearest.hpp"
#include "daemon/address_checks.hpp"
#include "daemon/gateway.hpp"
#include "daemon/http_options.hpp"
#include "daemon/otel_environment.hpp"
#include "daemon/security_options.hpp"

namespace shardbusd {
namespace {

constexpr std::string_view kPrefix = "SHARDBUS_";

bool is_number(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

// What Kubernetes puts into every container for a Service S, here "shardbus" or "shardbus-...":
// S_SERVICE_HOST, S_SERVICE_PORT[_NAME], S_PORT and S_PORT_7400_TCP[_PROTO|_PORT|_ADDR].
bool is_service_link(std::string_view name, std::string_view value) {
  if (name.ends_with("_SERVICE_HOST") || name.ends_with("_SERVICE_PORT") ||
      name.find("_SERVICE_PORT_") != std::string_view::npos)
    return true;
  // S_PORT holds a URL, so SHARDBUS_PEER_PORT=7401 was meant for us.
  if (name.ends_with("_PORT") && !is_number(value)) return true;
  const auto take_suffix = [&name](std::string_view suffix) {
    const bool found = name.ends_with(suffix);
    if (found) name.remove_suffix(suffix.size());
    return found;
  };
  (void)(take_suffix("_PROTO") || take_suffix("_PORT") || take_suffix("_ADDR"));
  if (!take_suffix("_TCP") && !take_suffix("_UDP") && !take_suffix("_SCTP")) return false;
  const std::size_t last = name.rfind('_');
  return name.substr(0, last).ends_with("_PORT") && is_number(name.substr(last + 1));
}

// Set by others for good reasons: the variables of shardbusctl, the packages and Kubernetes.
bool belongs_to_others(std::string_view name, std::string_view value) {
  return name == "SHARDBUS_NODE" || name == "SHARDBUS_CLIENT_KEY" ||
         name == "SHARDBUS_SERVER_KEY" || name == "SHARDBUS_BIN_DIR" || name == "SHARDBUS_URL" ||
         name == "SHARDBUS_PORT" || name.starts_with("SHARDBUS_PORT_") ||
         name.starts_with("SHARDBUS_SERVICE_") || is_service_link(name, value);
}

std::string unknown_variable(const std::string& name) {
  std::vector<std::string> names;
  for (const Option& option : option_table()) names.push_back(environment_name(option));
  const std::string near = shardbus_tools::nearest(name, names);
  return near.empty() ? "no such option; see shardbusd --help"
                      : "no such option; did you mean " + near + "?";
}

// Problems quote the value, which may be huge. The start names the key and the end the remedy.
std::string shortened(const std::string& problem) {
  constexpr std::size_t kKept = 200;
  if (problem.size() <= 3 * kKept) return problem;
  const auto character_at = [&](std::size_t at) {
    while (at > 0 && (static_cast<unsigned char>(problem[at]) & 0xc0U) == 0x80U) --at;
    return at;
  };
  return problem.substr(0, character_at(kKept)) + " ... " +
         problem.substr(character_at(problem.size() - kKept));
}

// Sources come from the weakest to the strongest, so that a later setting replaces an earlier one.
// A value that is overridden is checked all the same: it would bite when the flag goes away.
void apply_source(const Source& source, Config& config) {
  for (const Setting& setting : source) {
    std::string problem = setting.mistake;
    if (problem.empty()) {
      const Option& option = option_table()[setting.option];
      problem = assign(option, setting.texts, config.options);
      if (!problem.empty()) problem.insert(0, std::string(option.key) + ": ");
      config.origins[setting.option] = setting.where;
    }
    if (problem.empty()) continue;
    config.problems.push_back(setting.where + ": " + shortened(problem));
    config.refused.emplace_back(setting.mistake.empty() ? option_table()[setting.option].key
                                                        : setting.key);
  }
}

// The strongest source of an option, for mistakes that only two options together make.
std::string origin_of(const Config& config, std::string_view key) {
  const auto found = std::ranges::find(option_table(), key, &Option::key);
  return config.origins[static_cast<std::size_t>(found - option_table().begin())];
}

void report(const std::vector<AddressProblem>& problems, Config& config) {
  for (const auto& [key, text] : problems) {
    config.problems.push_back(
        origin_of(config, key).append(": ").append(key).append(": ").append(text));
    config.refused.push_back(key);
  }
}

bool was_refused(const Config& config, const std::string& key) {
  return std::ranges::count(config.refused, key) > 0;
}

// What Node::start would refuse although each option by itself is right.
void check_together(Config& config) {
  const shardbus::NodeOptions& node = config.options.node;
  // An `advertise` that was refused is not also reported as missing.
  if (!was_refused(config, "advertise")) report(check_addresses(config.options), config);
  // A start finds these by binding, and exits with its own code.
  if (config.request.action == Action::check_config)
    report(check_listen_hosts(config.options), config);
  report(check_http_options(config.options), config);
  const auto refuse_policy = [&](const std::string& key, const std::string& problem) {
    report({{key, problem}}, config);
  };
  const bool by_size = node.downing == shardbus::DowningPolicy::static_quorum;
  if (by_size && node.quorum_size == 0)
    refuse_policy("downing",
                  "static-quorum needs quorum_size: how many members must reach each other");
  if (!by_size && node.quorum_size != 0)
    refuse_policy("quorum_size", "belongs to downing = static-quorum alone");
  if (node.downing != shardbus::DowningPolicy::keep_oldest && !node.down_if_alone)
    refuse_policy("down_if_alone", "belongs to downing = keep-oldest alone");
}

void prepare_testing(Config& config) {
  DaemonOptions& options = config.options;
  if (!options.node.testing.enabled) return;
  if (options.node.store.url.empty()) options.node.store.url = "memory";
  shardbus::NodeOptions node = options.node;
  for (const std::string& address : {node.listen, options.http_listen, options.gateway.listen}) {
    node.listen = address;
    if (const shardbus::Status valid = shardbus::check_testing(node); !valid)
      return report({{"testing", valid.text()}}, config);
  }
}

void check_stores(Config& config) {
  const shardbus::NodeOptions& node = config.options.node;
  const shardbus::TypeOptions& builtin = config.options.builtin;
  const auto refuse = [&](const std::string& key, const std::string& problem) {
    report({{key, problem}}, config);
  };
  // A store whose URL was refused is not also reported as missing.
  if (was_refused(config, "store")) return;
  const std::string& url = node.store.url;
  if (builtin.persistence != shardbus::Persistence::none && url.empty())
    refuse("builtin_persistence", "needs a store; set store to sqlite:PATH or postgresql://...");
  if (config.options.builtin_topic && url.empty())
    refuse("builtin_topic", "needs a store; set store to sqlite:PATH or postgresql://...");
  if (builtin.remember && url.empty() && node.remember.url.empty() &&
      !was_refused(config, "remember_store"))
    refuse("builtin_remember", "needs a store; set store, or remember_store to file:DIRECTORY");
  if (node.downing == shardbus::DowningPolicy::lease_majority && !url.starts_with("postgres"))
    refuse("downing", "lease-majority needs a PostgreSQL store; set store to postgresql://...");
}

void check_topic(Config& config) {
  if (config.options.builtin_topic || was_refused(config, "builtin_topic")) return;
  const TopicRetention& given = config.options.topic;
  const auto refuse = [&config](const char* option, const std::string& value) {
    report({{option, value + " needs builtin_topic"}}, config);
  };
  if (given.events != TopicRetention().events)
    refuse("topic_keep_events", std::to_string(given.events));
  if (given.age != TopicRetention().age)
    refuse("topic_keep_age", shardbus_tools::format_duration(given.age));
}

void check_pull_and_pub(Config& config) {
  // An option whose value was refused is not also reported as missing.
  for (const char* key : {"store", "pub_listen", "pub_type"}) {
    if (was_refused(config, key)) return;
  }
  const shardbus::Status valid =
      shardbus::check_plain_ports(config.options.node, config.options.ports);
  if (!valid) config.problems.push_back(valid.text());
}

void check_authentication(Config& config) {
  const DaemonOptions& options = config.options;
  const shardbus::NodeSecurity& security = options.node.security;
  // An option whose value was refused is not also reported as missing.
  const bool has_key = !security.node_key.empty() || was_refused(config, "node_key");
  const bool has_token = !options.http_token_file.empty() || was_refused(config, "http_token_file");
  const std::string remedy = "; `shardbusctl keygen --cluster FOLDER` creates one";
  if (security.require_auth && !has_key)
    report({{"require_auth", "needs node_key" + remedy}}, config);
  if (!security.access_file.empty() && !has_key) {
    const char* other =
        options.gateway.listen.empty() ? "" : "; for tokens alone, use gateway_access_file";
    report({{"access_file", "needs node_key" + remedy + other}}, config);
  }
  if (!options.http_listen.empty() && (has_key || security.require_auth) && !has_token) {
    report(
        {{"http_listen", "needs http_token_file on a node with node_key or require_auth" + remedy}},
        config);
  }
  // A browser sends a token only after it was refused without one.
  if (!options.http_admin_token_file.empty() && !has_token)
    report({{"http_admin_token_file", "needs http_token_file; both may name one file"}}, config);
  if (options.http_allow_changes && options.http_admin_token_file.empty() &&
      !was_refused(config, "http_admin_token_file"))
    report({{"http_allow_changes", "needs http_admin_token_file"}}, config);
  // Printing must work for a user who may not read the files.
  const Action action = config.request.action;
  if (action != Action::run && action != Action::check_config) return;
  report(check_security_files(options), config);
  report(check_gateway_options(options), config);
}

}  // namespace

Source read_environment(const Environment& environment) {
  Source source;
  const std::vector<Option>& table = option_table();
  for (const auto& [name, value] : environment) {
    if (!name.starts_with(kPrefix)) continue;
    const auto found = std::ranges::find(table, name, &environment_name);
    if (found != table.end()) {
      const auto index = static_cast<std::size_t>(found - table.begin());
      source.push_back({"environment " + name, index, {value}, ""});
    } else if (!belongs_to_others(name, value)) {
      source.push_back({"environment " + name, 0, {}, unknown_variable(name)});
    }
  }
  return source;
}

Config load_config(const std::vector<std::string>& arguments, const Environment& environment) {
  Config config;
  config.origins.assign(option_table().size(), "default");
  const Source flags = read_flags(arguments, config.request);
  apply_otel_environment(environment, config);
  apply_source(read_environment(environment), config);
  if (!config.request.file.empty()) apply_source(read_file(config.request.file), config);
  apply_source(flags, config);
  if (!config.request.file.empty()) config.options.deployment.private_files = {config.request.file};
  prepare_testing(config);
  check_together(config);
  check_stores(config);
  check_topic(config);
  check_pull_and_pub(config);
  check_authentication(config);
  return config;
}

std::string print_config(const Config& config) {
  std::string text, section;
  for (std::size_t i = 0; i < option_table().size(); ++i) {
    const Option& option = option_table()[i];
    std::string key(option.key);
    if (const std::size_t dot = key.find('.'); dot != std::string::npos) {
      if (section != key.substr(0, dot)) {
        section = key.substr(0, dot);
        text += "\n[" + section + "]\n";
      }
      key = key.substr(dot + 1);
    }
    std::string line = key + " = " + to_toml(option, config.options);
    line.resize(std::max<std::size_t>(line.size() + 2, 48), ' ');
    text += line + "# " + config.origins[i] + "\n";
  }
  return text;
}

std::string print_config_json(const Config& config) {
  nlohmann::ordered_json all = nlohmann::ordered_json::object();
  for (std::size_t i = 0; i < option_table().size(); ++i) {
    const Option& option = option_table()[i];
    // Every value that TOML writes for an option is JSON, too.
    all[std::string(option.key)] = {
        {"value", nlohmann::ordered_json::parse(to_toml(option, config.options))},
        {"origin", config.origins[i]}};
  }
  return all.dump(2) + "\n";
}

}  // namespace shardbusd
