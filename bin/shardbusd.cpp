// shardbusd: one node of a cluster as a process of its own. lib/docs/deploy/running.md is its
// manual.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <shardbus/node.hpp>
#include <shardbus/version.hpp>
#include <string>
#include <vector>

#include "common/controls.hpp"
#include "daemon/config.hpp"
#include "daemon/failure.hpp"
#include "daemon/hangups.hpp"
#include "daemon/lifecycle.hpp"
#include "daemon/log.hpp"
#include "daemon/resources.hpp"

namespace shardbusd {
namespace {

Environment environment_of(char** variables) {
  Environment all;
  for (char** variable = variables; *variable != nullptr; ++variable) {
    const std::string_view text(*variable);
    const std::size_t equals = std::min(text.find('='), text.size());
    all.emplace_back(text.substr(0, equals), text.substr(std::min(equals + 1, text.size())));
  }
  return all;
}

Exit say(const std::string& text) {
  return std::fputs(shardbus_tools::escape_controls(text).c_str(), stdout) < 0
             ? Exit::runtime_failure
             : Exit::ok;
}

Exit refuse(const Config& config) {
  for (const std::string& problem : config.problems) fail(Exit::usage, problem);
  return Exit::usage;
}

void warn(const std::string& text) {
  shardbus_tools::print_to_stderr("shardbusd: warning: " + text);
}

// An unusable file is an error only if it leaves the node without any seed.
Exit check_seed_files(const std::vector<std::string>& seeds) {
  constexpr std::string_view kFile = "file://";
  std::size_t unusable = 0;
  for (const std::string& seed : seeds) {
    if (!seed.starts_with(kFile)) continue;
    const std::string path = seed.substr(kFile.size());
    // It may come later: a node that waits for it goes on trying.
    if (::access(path.c_str(), R_OK) != 0) {
      const char* const reason = std::strerror(errno);
      warn("seeds: " + seed + " cannot be read: " + reason);
      continue;
    }
    const auto skipped = shardbus::check_seed_file(path);
    const std::string trouble = one_line(skipped ? *skipped : skipped.error().text());
    if (!skipped && ++unusable == seeds.size()) return fail(Exit::usage, "seeds: " + trouble);
    if (!trouble.empty()) warn("seeds: " + trouble);
  }
  return Exit::ok;
}

// The start needs them, too; an address is tried only by binding it.
Exit check_resources(const Config& config) {
  if (const Exit seeds = check_seed_files(config.options.node.seeds); seeds != Exit::ok)
    return seeds;
  for (const std::string& warning : config.warnings) warn(warning);
  const std::string missing = raise_descriptor_limit(config.options.node.sessions);
  return missing.empty() ? Exit::ok : fail(Exit::resources, missing);
}

Exit main_with(const std::vector<std::string>& arguments, const Environment& environment) {
  Config config = load_config(arguments, environment);
  const Request& request = config.request;
  if (request.action == Action::help) return say(request.help);
  if (request.action == Action::version)
    return say(std::string("shardbusd ") + shardbus::kVersion + "\n");
  if (!config.problems.empty()) return refuse(config);
  if (request.action == Action::check_config) return check_resources(config);
  if (request.action == Action::print_config)
    return say(request.json ? print_config_json(config) : print_config(config));
  return run(config);
}

}  // namespace
}  // namespace shardbusd

int main(int count, char** arguments) {
  shardbusd::block_hangups();
  try {
    const int code = static_cast<int>(shardbusd::main_with({arguments + 1, arguments + count},
                                                           shardbusd::environment_of(::environ)));
    shardbusd::exit_if_dialing(code);
    return code;
  } catch (const std::exception& error) {
    shardbus_tools::print_to_stderr(std::string("shardbusd: error: ") + error.what());
    return static_cast<int>(shardbusd::Exit::runtime_failure);
  }
}
