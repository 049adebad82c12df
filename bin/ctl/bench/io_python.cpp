#include "ctl/bench/io_python.hpp"

#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <sstream>

#include "common/process.hpp"
#include "ctl/bench/daemons.hpp"
#include "ctl/session.hpp"

namespace shardbusctl::bench {
namespace {

// `python -c` would otherwise import modules from the working directory.
constexpr const char* kIoScript = "import sys; sys.path[:] = filter(None, sys.path)\n"
#include <io_script.inc>
    ;

std::vector<std::string> python_candidates(const std::string& program) {
  if (program.find('/') != std::string::npos) return {program};
  const char* path = std::getenv("PATH");
  std::istringstream folders(path == nullptr ? "/usr/bin" : path);
  std::vector<std::string> found;
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (!folder.empty()) found.push_back(std::filesystem::path(folder) / program);
  }
  return found;
}

shardbus_tools::Process start_script(const std::string& python, std::vector<std::string> words) {
  // In a build tree the package need not be installed.
  std::error_code ignored;
  const bool built_here =
      std::filesystem::exists(shardbus_tools::beside_this_program("../CMakeCache.txt"), ignored);
  const std::string package =
      built_here ? shardbus_tools::beside_this_program("../../../bindings/python") : "";
  words.insert(words.begin(), {python, "-B", "-c", kIoScript, package});
  return shardbus_tools::Process(words);
}

std::string script_line(shardbus_tools::Process& script) {
  return script.read_line(std::chrono::steady_clock::now() + std::chrono::minutes(6)).value_or("");
}

}  // namespace

IoPython::IoPython(const std::string& program) {
  const std::string name = program.empty() ? "python3" : program;
  unavailable_ = "no baseline, ratios or Python rows: " + name +
                 " cannot be run; install Python or name it with --python";
  for (const std::string& candidate : python_candidates(name)) {
    shardbus_tools::Process probe = start_script(candidate, {"probe"});
    const std::string line = script_line(probe);
    if (line.empty()) continue;
    program_ = candidate;
    unavailable_.clear();
    if (line == "ready") return;
    unavailable_.append("no Python rows: ")
        .append(candidate)
        .append(" cannot import shardbus (")
        .append(line)
        .append("); install the package or set PYTHONPATH");
  }
}

IoRound IoPython::through_broker(const IoLoad& load, std::uint32_t shards) const {
  const Daemons broker(1, {"--builtin-types=false"});
  const std::string& address = broker.addresses().front();
  shardbus_tools::Process worker =
      start_script(program_, {"worker", address, std::to_string(shards)});
  if (script_line(worker) != "ready")
    fail(Exit::failed, "the Python worker did not start; see its output");
  return run("client", load, address);
}

IoRound IoPython::run(const std::string& role, const IoLoad& load,
                      const std::string& address) const {
  shardbus_tools::Process script =
      start_script(program_, {role, std::to_string(load.messages), std::to_string(load.keys),
                              load.zipf ? "1" : "0", address});
  const Json result = Json::parse(script_line(script), nullptr, false);
  if (!result.is_array())
    fail(Exit::failed, "the Python " + role + " gave no result; see its output");
  return {result.at(0).get<double>(), result.at(1).get<std::uint64_t>(),
          result.at(2).get<std::uint64_t>(), result.at(3).get<std::uint64_t>()};
}

}  // namespace shardbusctl::bench
