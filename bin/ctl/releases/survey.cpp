#include "ctl/releases/survey.hpp"

#include <algorithm>

#include "common/nearest.hpp"
#include "ctl/ask_members.hpp"
#include "ctl/id_text.hpp"

namespace shardbusctl {
namespace {

// An older node does not know that the right `monitor` covers the method.
MemberReplies ask_for_releases(Session& session) {
  const Json status = session.ask_node("", "status", nullptr);
  try {
    return ask_members(session, "releases");
  } catch (const Failure& failure) {
    const bool denied = failure.status && failure.status->code() == shardbus::Errc::not_authorised;
    if (!denied || !is_older_than_0_4(status)) throw;
    return {{status.value("node", ""), shardbus::Status(shardbus::Errc::no_such_method)}};
  }
}

}  // namespace

ReleaseSurvey::ReleaseSurvey(Session& session)
    : replies_(ask_for_releases(session)), report_(join_releases(replies_)) {}

bool ReleaseSurvey::is_answered() const {
  return report_.at("missing").size() < replies_.size();
}

void ReleaseSurvey::require_every_member(const std::string& because) const {
  const auto silent = std::ranges::find_if(replies_, [](const auto& one) {
    return !one.second && one.second.error().code() != shardbus::Errc::no_such_method;
  });
  if (silent == replies_.end()) return;
  fail(Exit::failed, "member " + silent->first + " gave no report (" +
                         silent->second.error().message() + "), and " + because +
                         "; try again when `shardbusctl members` shows all as reachable");
}

const Json* ReleaseSurvey::find_type(const std::string& name) const {
  for (const Json& type : report_.at("types")) {
    if (type.at("type") == name) return &type;
  }
  return nullptr;
}

const Json& ReleaseSurvey::type(const std::string& name) const {
  if (const Json* const found = find_type(name)) return *found;
  require_every_member("no other knows the type '" + name + "'");
  if (!is_answered()) {
    const shardbus::Status error(shardbus::Errc::no_such_method,
                                 "nodes older than 0.4.0 keep no releases");
    throw Failure{Exit::failed, error.message(), error, "upgrade them"};
  }
  std::vector<std::string> names;
  for (const Json& one : report_.at("types")) names.push_back(one.at("type"));
  const std::string meant = shardbus_tools::nearest(name, names);
  const shardbus::Status error(shardbus::Errc::no_such_type,
                               "no release of the type '" + name + "' is known");
  throw Failure{Exit::failed, error.message(), error,
                meant.empty()
                    ? "it has had no host that describes it; `shardbusctl releases` lists the types"
                    : "did you mean '" + printable(meant) + "'?"};
}

const Json& release_of(const Json& type, const std::string& which) {
  const Json* found = nullptr;
  for (const Json& one : type.at("releases")) {
    const bool is_named = one.at("release") == which ||
                          (!one.at("number").is_null() && one.at("number").dump() == which);
    const bool is_better = found == nullptr || one.at("running") == true ||
                           (found->at("running") == false && one.at("retired") == false);
    if (which.empty() ? is_better : is_named) found = &one;
  }
  if (found != nullptr) return *found;
  const std::string name = type.at("type");
  fail(Exit::usage, "the type " + name + " has no release '" + which + "'; `shardbusctl releases " +
                        shell_word(name) + "` lists their numbers and digests");
}

}  // namespace shardbusctl
