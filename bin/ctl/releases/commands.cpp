#include "ctl/releases/commands.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <set>

#include "ctl/operate.hpp"
#include "ctl/releases/check.hpp"
#include "ctl/releases/description_file.hpp"
#include "ctl/releases/render.hpp"
#include "ctl/releases/retire.hpp"
#include "ctl/releases/survey.hpp"

namespace shardbusctl {
namespace {

// An unset shell variable must not select the latest release, or all types.
std::string check_is_given(const std::string& text) {
  return text.empty() ? "it is empty; `shardbusctl releases` lists the types and releases" : "";
}

void describe_type(const Globals& globals, const std::string& name, const std::string& which) {
  Session session(globals);
  const ReleaseSurvey survey(session);
  const Json& release = release_of(survey.type(name), which);
  Json reply = session.ask_node(release.at("node"), "describe",
                                {{"type", name}, {"release", release.at("release")}});
  for (const char* key : {"number", "retired", "running"}) reply[key] = release.at(key);
  const std::string bin = json_to_msgpack(reply.at("description").dump()).value();
  const auto description =
      msgpack_to_json(shardbus::unpack<std::string>(bin).value(), kDescriptionDepthMax);
  if (!description) fail(description.error());
  reply["description"] = *description;
  print(globals, reply, &render_description);
}

// A node gives differences for one type at a time.
void fetch_differences(Session& session, Json& type) {
  if (type.at("releases").size() < 2) return;
  std::set<std::string> nodes;
  for (const Json& release : type.at("releases"))
    nodes.insert(release.at("node").get<std::string>());
  for (const std::string& node : nodes)
    add_differences(type, session.ask_node(node, "releases", {{"type", type.at("type")}}));
}

void list_releases(const Globals& globals, const std::string& name) {
  Session session(globals);
  const ReleaseSurvey survey(session);
  Json report = survey.report();
  if (!name.empty() && survey.is_answered()) report["types"] = Json::array({survey.type(name)});
  for (Json& type : report["types"]) fetch_differences(session, type);
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  print(globals, report,
        [&](const Json&) { return render_releases(report, now / milliseconds(1)); });
}

void add_describe(CLI::App& app, const Globals& globals) {
  auto type = std::make_shared<std::string>(), release = std::make_shared<std::string>();
  CLI::App& command = add_command(app, "describe", "A type's methods, state, events and view.");
  command.add_option("TYPE", *type, "Entity type.")->required();
  command.add_option("--release", *release, "Its number or digest; default: the latest that runs.")
      ->check(&check_is_given)
      ->type_name("RELEASE");
  command.callback([&globals, type, release] { describe_type(globals, *type, *release); });
}

CLI::App& add_retire(CLI::App& releases, const Globals& globals) {
  auto given = std::make_shared<RetireArguments>();
  CLI::App& command =
      add_command(releases, "retire", "Give up an absent release, and what only it has.");
  command.add_option("TYPE", given->type, "Entity type.")->required();
  command.add_option("RELEASE", given->release, "Its number or digest.")
      ->required()
      ->check(&check_is_given);
  command.add_flag("--dry-run", given->dry_run)->description("Only show what would be dropped.");
  command.add_flag("--yes", given->yes)->description("Do not ask first; a script needs this.");
  command.callback([&globals, given] { retire_release(globals, *given); });
  return command;
}

CLI::App& add_release_check(CLI::App& releases, const Globals& globals) {
  auto given = std::make_shared<CheckArguments>();
  CLI::App& command = add_command(releases, "check", "Say whether a build can be deployed.");
  command.add_option("FILE", given->file, "The build's descriptions as JSON; -: stdin.")
      ->required();
  command.add_option("--against", given->against)
      ->description("Compare with this earlier build, without a cluster. Repeatable, oldest first.")
      ->type_name("FILE")
      ->allow_extra_args(false);
  command.add_flag("--strict", given->strict)->description("Also fail if callers would break.");
  command.callback([&globals, given] { check_releases(globals, *given); });
  return command;
}

}  // namespace

void add_release_commands(CLI::App& app, const Globals& globals) {
  add_describe(app, globals);
  auto type = std::make_shared<std::string>();
  CLI::App& releases =
      add_command(app, "releases", "Each type's releases, their differences, and what waits.");
  // Newer releases of CLI11 refuse a positional whose name the parent command already has.
  CLI::App& retire = add_retire(releases, globals);
  CLI::Option* const only =
      releases.add_option("TYPE", *type, "Only this entity type.")->check(&check_is_given);
  retire.excludes(only);
  add_release_check(releases, globals).excludes(only);
  releases.require_subcommand(0, 1);
  releases.callback([&globals, &releases, type] {
    if (releases.get_subcommands().empty()) list_releases(globals, *type);
  });
}

}  // namespace shardbusctl
