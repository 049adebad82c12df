#include "ctl/releases/retire.hpp"

#include <algorithm>

#include "ctl/confirmation.hpp"
#include "ctl/releases/render.hpp"
#include "ctl/releases/survey.hpp"

namespace shardbusctl {
namespace {

// By its digest, because the members may number a release differently.
Json retire_request(const Json& retirement, bool dry_run) {
  return {
      {"type", retirement.at("type")}, {"release", retirement.at("release")}, {"dry_run", dry_run}};
}

// Every member is asked first, so that a refusal comes before anything has changed.
Json plan_retirement(Session& session, const ReleaseSurvey& survey, const Json& type,
                     const Json& release) {
  Json plan = {{"type", type.at("type")},          {"number", release.at("number")},
               {"release", release.at("release")}, {"retired", release.at("state") == "retired"},
               {"nodes", Json::array()},           {"losses", Json::array()},
               {"waiting", Json::array()}};
  if (plan.at("retired") == true) return plan;
  if (release.at("running") == true) {
    fail(Exit::failed,
         release_title(type.at("type"), release) + " is running; stop its hosts first");
  }
  if (type.at("stored") == false)
    survey.require_every_member("each member retires a release that is not stored by itself");
  for (const std::string& node : members_to_retire(survey.replies(), type, release)) {
    plan["nodes"].push_back(node);
    const Json reply = session.ask_node(node, "retire_release", retire_request(plan, true));
    Json& losses = plan["losses"];
    for (const Json& loss : reply.at("losses")) {
      if (std::count(losses.begin(), losses.end(), loss) == 0) losses.push_back(loss);
    }
  }
  for (const Json& wait : type.at("waiting")) {
    if (wait.at("release") == release.at("release")) plan["waiting"].push_back(wait);
  }
  return plan;
}

void carry_out_retirement(Session& session, const Json& plan) {
  std::string done;
  for (const std::string node : plan.at("nodes")) {
    try {
      (void)session.ask_node(node, "retire_release", retire_request(plan, false));
    } catch (Failure& failure) {
      if (done.empty()) throw;
      failure.code = Exit::unknown_outcome;
      failure.hint = "it is retired on " + done + "; repeat the command for the other members";
      throw;
    }
    done.append(done.empty() ? "" : ", ").append(node);
  }
}

}  // namespace

void retire_release(const Globals& globals, const RetireArguments& given) {
  Session session(globals);
  const ReleaseSurvey survey(session);
  const Json& type = survey.type(given.type);
  Json plan = plan_retirement(session, survey, type, release_of(type, given.release));
  const std::string title = release_title(plan.at("type"), plan);
  if (plan.at("retired") == true)
    return print(globals, plan, [&](const Json&) { return title + " is already retired\n"; });
  if (given.dry_run) return print(globals, plan, &render_retirement);
  if (!globals.json) print_text(render_retirement(plan));
  if (!given.yes && !can_confirm(globals)) {
    fail(Exit::not_met,
         title + " was not retired; confirm with --yes, or only look with --dry-run");
  }
  if (!given.yes && !confirms("Retire it?"))
    fail(Exit::not_met, "not retired; nothing was changed");
  carry_out_retirement(session, plan);
  plan["retired"] = true;
  print(globals, plan, [&](const Json&) { return "retired " + title + "\n"; });
}

}  // namespace shardbusctl
