#include "ctl/ask_members.hpp"

namespace shardbusctl {

MemberReplies ask_members(Session& session, std::string_view method, std::string_view payload) {
  const Json members = session.ask_node("", "members", nullptr);
  if (members.empty()) require_cluster(session);
  MemberReplies replies;
  std::map<std::string, std::future<shardbus::Result<Json>>> asked;
  for (const Json& member : members) {
    const std::string name = member.at("name");
    if (member.at("reachable") == true) {
      asked.emplace(name, session.start_ask({kNodeType, name, method, payload}));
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

bool is_older_than_0_4(const Json& node) {
  const std::string version = node.value("version", "");
  return version.empty() || version.starts_with("0.1.") || version.starts_with("0.2.") ||
         version.starts_with("0.3.");
}

}  // namespace shardbusctl
