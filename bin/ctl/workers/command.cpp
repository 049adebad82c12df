#include "ctl/workers/command.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "ctl/operate.hpp"
#include "ctl/workers/report.hpp"

namespace shardbusctl {
namespace {

// Asks all at once, so that silent members cost one timeout together.
MemberReplies ask_members(Session& session, std::string_view method) {
  const Json members = session.ask_node("", "members", nullptr);
  if (members.empty()) require_cluster(session);
  MemberReplies replies;
  std::map<std::string, std::future<shardbus::Result<Json>>> asked;
  for (const Json& member : members) {
    const std::string name = member.at("name");
    if (member.at("reachable") == true) {
      asked.emplace(name, session.start_ask({kNodeType, name, method, kNilPayload}));
    } else {
      replies.emplace(name, shardbus::Status(shardbus::Errc::unreachable, "it does not answer"));
    }
  }
  for (auto& [name, future] : asked) {
    shardbus::Result<Json> reply = future.get();
    if (!reply && reply.error().code() == shardbus::Errc::not_authorised) fail(reply.error());
    replies.insert_or_assign(name, std::move(reply));
  }
  return replies;
}

}  // namespace

void add_workers(CLI::App& app, const Globals& globals) {
  CLI::App& command =
      add_command(app, "workers", "The workers of all nodes, with versions, load and errors.");
  CLI::Option* failures = command.add_flag("--failures");
  failures->description("List failed handlers instead, with their latest messages.");
  command.callback([&globals, failures] {
    Session session(globals);
    if (failures->count() > 0) {
      print(globals, join_failures(ask_members(session, "failures")), &render_failures);
    } else {
      print(globals, join_workers(ask_members(session, "workers")), &render_workers);
    }
  });
}

}  // namespace shardbusctl
