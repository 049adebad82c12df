#include "ctl/releases/check.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <shardbus/node.hpp>

#include "ctl/id_text.hpp"
#include "ctl/releases/description_file.hpp"
#include "ctl/releases/render.hpp"
#include "ctl/releases/survey.hpp"

namespace shardbusctl {
namespace {

// Sends a request for `check_release` to a node.
using AskToCheck = std::function<shardbus::Result<Json>(const std::string& request)>;

Json description_bin(const DescriptionFile& file, const std::string& type) {
  return {{"$bin", hex_of(file.types.at(type))}};
}

// `against` is null for the node's own history.
Json check_description(const AskToCheck& ask, const DescriptionFile& file, const std::string& type,
                       const Json& against) {
  const Json request = {
      {"type", type}, {"description", description_bin(file, type)}, {"against", against}};
  const shardbus::Result<Json> reply = ask(json_to_msgpack(request.dump()).value());
  if (!reply && reply.error().code() == shardbus::Errc::invalid_argument)
    fail(Exit::usage, file.name + ": type '" + type + "': " + reply.error().text());
  if (!reply) fail(reply.error());
  Json result = {{"type", type}, {"against", Json::array()}};
  result.update(*reply);
  return result;
}

Json check_with_cluster(const Globals& globals, const DescriptionFile& build) {
  Session session(globals);
  const ReleaseSurvey survey(session);
  const auto answered = std::ranges::find_if(
      survey.replies(), [](const auto& one) { return static_cast<bool>(one.second); });
  Json types = Json::array();
  for (const auto& [name, description] : build.types) {
    const Json* const known = survey.find_type(name);
    if (known == nullptr) survey.require_every_member("no other knows the type '" + name + "'");
    if (!survey.is_answered()) {
      fail(Exit::failed,
           "nodes older than 0.4.0 keep no releases; upgrade them, or name the deployed build's "
           "file with --against");
    }
    const std::string node =
        known != nullptr ? known->at("node").get<std::string>() : answered->first;
    const auto ask = [&](const std::string& request) {
      return session.try_ask({kNodeType, node, "check_release", request}, globals.timeout);
    };
    types.push_back(check_description(ask, build, name, nullptr));
  }
  return {{"types", types},
          {"not_in_build", Json::array()},
          {"missing", survey.report().at("missing")}};
}

// The rules are the node's, so one runs in this process for as long as the check takes.
shardbus::Node start_checking_node(const Globals& globals) {
  shardbus::NodeOptions options;
  options.cluster = "releases-check";
  options.listen = "tcp://127.0.0.1:0";
  options.log = [](shardbus::LogLevel, std::string_view, std::string_view) {};
  auto node = shardbus::Node::start(std::move(options));
  if (!node) fail(node.error());
  if (const shardbus::Status ready = node->wait_ready(globals.timeout); !ready) fail(ready);
  return std::move(*node);
}

Json check_type_against(const AskToCheck& ask, const DescriptionFile& build,
                        const std::string& type, const std::vector<DescriptionFile>& earlier) {
  constexpr std::size_t kAgainstMax = 32;
  Json against = Json::array(), files = Json::array();
  std::set<Json> digests;
  for (const DescriptionFile& file : earlier) {
    if (!file.types.contains(type)) continue;
    // Alone first, so that an error names its file, and equal releases get one number.
    if (!digests.insert(check_description(ask, file, type, Json::array()).at("release")).second)
      continue;
    against.push_back(description_bin(file, type));
    files.push_back(id_json(file.name));
  }
  if (against.size() > kAgainstMax) {
    fail(Exit::usage, "--against names " + std::to_string(against.size()) + " releases of '" +
                          type + "', and a history holds 32; leave out the oldest");
  }
  Json result = check_description(ask, build, type, against);
  result["against"] = files;
  return result;
}

Json check_with_files(const Globals& globals, const DescriptionFile& build,
                      const std::vector<std::string>& paths) {
  std::vector<DescriptionFile> earlier;
  earlier.reserve(paths.size());
  for (const std::string& path : paths) earlier.push_back(read_description_file(path));
  const shardbus::Node node = start_checking_node(globals);
  const auto ask = [&](const std::string& request) -> shardbus::Result<Json> {
    const auto reply =
        node.messenger()->ask_and_wait({kNodeType, "", "check_release", request}, globals.timeout);
    if (!reply) return reply.error();
    return msgpack_to_json(*reply);
  };
  Json types = Json::array(), left_out = Json::array();
  for (const auto& [name, description] : build.types)
    types.push_back(check_type_against(ask, build, name, earlier));
  for (const auto& [name, description] : earlier.back().types) {
    if (!build.types.contains(name)) left_out.push_back(name);
  }
  return {{"types", types}, {"not_in_build", left_out}, {"missing", Json::array()}};
}

// Empty if the type can be deployed.
std::string obstacle_of(const Json& type, bool strict) {
  const std::string name = type.at("type");
  if (!type.at("conflict").is_null()) return name + " conflicts with its stored data";
  for (const Json& difference : type.at("differences")) {
    if (strict && difference.at("effect") == "breaks_callers")
      return name + " breaks its callers, which --strict forbids";
  }
  return "";
}

}  // namespace

void check_releases(const Globals& globals, const CheckArguments& given) {
  if (std::ranges::count(given.against, "-") + (given.file == "-" ? 1 : 0) > 1)
    fail(Exit::usage, "- is given twice, and stdin holds only one file; name the others");
  const DescriptionFile build = read_description_file(given.file);
  Json check = given.against.empty() ? check_with_cluster(globals, build)
                                     : check_with_files(globals, build, given.against);
  std::string obstacles;
  for (Json& type : check["types"]) {
    const std::string obstacle = obstacle_of(type, given.strict);
    type["deployable"] = obstacle.empty();
    if (!obstacle.empty()) obstacles.append(obstacles.empty() ? "" : "; ").append(obstacle);
  }
  check["deployable"] = obstacles.empty();
  print(globals, check, &render_release_check);
  if (!obstacles.empty()) fail(Exit::not_met, "this build cannot be deployed: " + obstacles);
}

}  // namespace shardbusctl
