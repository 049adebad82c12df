#include "ctl/status.hpp"
#include "ctl/ask_members.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/problems.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

// A store's status always fits the first part of the reply.
struct FirstPart {
  std::string data;
  MSGPACK_DEFINE_MAP(data)
};

Problems not_checked(const std::string& what, const shardbus::Status& error) {
  if (error.code() == shardbus::Errc::no_such_method) return {};
  return {what + " could not be checked: " + printable(error.message())};
}

Problems check_store(Session& session, const std::string& node) {
  const auto reply = session.ask_bytes({kNodeType, node, "store_status", kNilPayload});
  if (!reply) return not_checked("The store", reply.error());
  const Json store = msgpack_to_json(shardbus::unpack<FirstPart>(*reply).value().data).value();
  if (store.at("available") == true) return {};
  return {"The store is unavailable: " + cell(store.at("last_error"))};
}

// Any owner may be the one at which a release is missed. A member that does not answer at once is
// left out, because `status` must stay quick during a failure.
void add_waits_of_others(Session& session, Json& report) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  const auto members = session.try_ask({kNodeType, "", "members", kNilPayload}, milliseconds(1000));
  if (!members) return;
  std::vector<std::future<shardbus::Result<Json>>> asked;
  for (const Json& member : *members) {
    const std::string name = member.at("name");
    if (report.at("node") != name && member.at("reachable") == true && !is_older_than_0_4(member))
      asked.push_back(session.start_ask({kNodeType, name, "workers", kNilPayload}));
  }
  MemberReplies replies{{report.at("node").get<std::string>(), report}};
  for (auto& future : asked) {
    if (future.wait_until(until) == std::future_status::timeout) continue;
    if (const auto reply = future.get())
      replies.emplace(reply->at("node").get<std::string>(), reply);
  }
  if (replies.size() == 1) return;
  const Json all = join_workers(replies);
  for (const char* key : {"waiting", "dead_letters", "dead_letter_ago_ms"})
    report[key] = all.at(key);
  report["subscriptions"] = all.value("subscriptions", Json::array());
}

Problems check_workers(Session& session, const std::string& node) {
  auto report =
      session.try_ask({kNodeType, node, "workers", kNilPayload}, session.globals().timeout);
  if (!report) return not_checked("The workers", report.error());
  if (node.empty()) add_waits_of_others(session, *report);
  return application_problems(*report);
}

// A further ask that fails becomes a problem, so that it cannot change the exit code.
Problems all_problems(Session& session, const std::string& node, const Json& status) {
  Problems all = node_problems(status);
  const auto add = [&all](const Problems& more) {
    all.insert(all.end(), more.begin(), more.end());
  };
  // Only a node with a store has this gauge.
  if (status.value("counters", Json::object()).contains("leases")) add(check_store(session, node));
  // These releases would audit the unknown method as a denial, if the client may only monitor.
  const std::string version = status.value("version", "");
  const bool older = version.starts_with("0.1.") || version.starts_with("0.2.");
  if (!older && status.value("members", 0) > 0) add(check_workers(session, node));
  return all;
}

}  // namespace

void add_status(CLI::App& app, const Globals& globals) {
  auto node = std::make_shared<std::string>();
  CLI::App& command = add_command(app, "status", "What is wrong, and all that one node knows.");
  command.add_option("NODE", *node, "Name of the node; default: the one contacted.");
  command.callback([&globals, node] {
    Session session(globals);
    Json status = session.ask_node(*node, "status", nullptr);
    const Problems problems = all_problems(session, *node, status);
    status["problems"] = problems;
    print(globals, status, [&](const Json&) {
      const std::string ok = "OK: " + cell(status.at("node")) + " is ready and sees no problem\n";
      return (problems.empty() ? ok : render_problems(problems)) + "\n" + render_status(status);
    });
  });
}

}  // namespace shardbusctl
