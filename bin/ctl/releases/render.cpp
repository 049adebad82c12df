#include "ctl/releases/render.hpp"

#include <algorithm>

#include "ctl/id_text.hpp"
#include "ctl/render.hpp"
#include "ctl/workers/report.hpp"

namespace shardbusctl {
namespace {

std::string release_label(const Json& release) {
  return cell(release.at(release.at("number").is_null() ? "release" : "number"));
}

// The console has the same words, in releases.js.
std::string effect_in_words(const Json& effect) {
  if (effect == "none") return "";
  if (effect == "conflict") return ": stored data would not load";
  if (effect == "breaks_callers") return ": existing callers may fail";
  if (effect == "routed") return ": whatever uses it needs a host that has it";
  if (effect == "replayed")
    return ": older hosts leave it out, and it counts from the last snapshot";
  if (effect == "carried") return ": older hosts do not see it, and their writes keep it";
  return ": " + cell(effect);
}

std::string difference_lines(const Json& owner) {
  std::string text;
  for (const Json& one : owner.at("differences"))
    text += "  " + cell(one.at("text")) + effect_in_words(one.at("effect")) + "\n";
  const Json& more = owner.at("more_differences");
  return more == 0 ? text : text + "  and " + cell(more) + " more\n";
}

std::string wait_in_words(const Json& wait) {
  const Json& count = wait.at("entities");
  return cell(count) + (count == 1 ? " entity waits for " : " entities wait for ") +
         cell(wait.at("needs"));
}

std::string wait_remedy(const Json& type, const Json& wait) {
  const Json& releases = type.at("releases");
  const auto wanted = std::find_if(releases.begin(), releases.end(), [&wait](const Json& one) {
    return one.at("release") == wait.at("release");
  });
  if (wanted == releases.end()) return "start a host that has it";
  const std::string label = release_label(*wanted);
  if (wanted->at("running") == true) return "release " + label + " has it, and is running";
  return "run release " + label + " again, or give it up with `shardbusctl releases retire " +
         shell_word(type.at("type").get<std::string>()) + " " + label + "`";
}

std::string render_type_releases(const Json& type, std::int64_t now_ms) {
  Json rows = Json::array();
  std::string notes;
  for (const Json& release : type.at("releases")) {
    rows.push_back({{"type", type.at("type")},
                    {"release", release.at("number")},
                    {"digest", release.at("release")},
                    {"version", release.at("version")},
                    {"age", age_text(now_ms - release.at("since_ms").get<std::int64_t>())},
                    {"hosts", release.at("hosts")},
                    {"state", release.at("state")}});
    if (release.at("differences").empty()) continue;
    const Json& before = release.at("compared_with");
    notes += "Release " + release_label(release) + ", compared with " +
             (before.is_null() ? "the one before it" : "release " + cell(before)) + ":\n" +
             difference_lines(release);
  }
  for (const Json& notice : type.at("notices")) notes += "NOTE: " + cell(notice) + "\n";
  for (const Json& wait : type.at("waiting"))
    notes += "WAITING: " + wait_in_words(wait) + "; " + wait_remedy(type, wait) + "\n";
  if (type.at("stored") == false && rows.size() > 1)
    notes += "These releases are not stored; the numbers are those of node " +
             cell(type.at("node")) + ".\n";
  return render_records(rows) + notes;
}

std::string method_line(const Json& method, const Json& subscriptions) {
  std::string flags;
  const auto add = [&flags](const std::string& flag) {
    flags += (flags.empty() ? "" : ", ") + flag;
  };
  for (const Json& flag : method.at("flags")) add(cell(flag));
  for (const auto& [source, spec] : subscriptions.items()) {
    if (spec.at("method") == method.at("name")) add("only for events of " + printable(source));
    if (spec.value("on_notice", Json()) == method.at("name"))
      add("only for notices of " + printable(source));
  }
  const std::string parameters = method.at("parameters");
  return "  " + cell(method.at("name")) + "(" + printable(parameters) + ") -> " +
         cell(method.at("reply")) + (flags.empty() ? "" : "  [" + flags + "]") + "\n";
}

std::string check_headline(const Json& type) {
  if (!type.at("number").is_null()) return "the same as release " + cell(type.at("number"));
  if (type.at("compared_with").is_null()) return "a new type, with no release to compare it with";
  return "a new release, compared with release " + cell(type.at("compared_with"));
}

std::string render_type_check(const Json& type) {
  std::string text = cell(type.at("type")) + ": " + check_headline(type) + "\n";
  std::size_t number = 0;
  for (const Json& file : type.at("against"))
    text += "  (release " + std::to_string(++number) + " is that of " + cell(file) + ")\n";
  text += difference_lines(type);
  if (!type.at("conflict").is_null()) text += "  CONFLICT: " + cell(type.at("conflict")) + "\n";
  return text;
}

}  // namespace

std::string release_title(const Json& type, const Json& release) {
  return "release " + release_label(release) + " of " + cell(type);
}

std::string render_releases(const Json& report, std::int64_t now_ms) {
  std::string text;
  for (const Json& type : report.at("types"))
    text += (text.empty() ? "" : "\n") + render_type_releases(type, now_ms);
  return (text.empty() ? "none\n" : text) + render_missing_members(report);
}

std::string render_description(const Json& release) {
  const Json& description = release.at("description");
  const char* const idle = release.at("retired") == true ? "retired" : "absent";
  std::string text = release_title(release.at("type"), release) + " (" +
                     cell(release.at("release")) + "), " +
                     (release.at("running") == true ? "running" : idle) + "\n";
  text += "version      " + cell(release.at("version")) + "\n";
  text += "persistence  " + cell(description.at("persistence")) + "\n";
  text += "defined      " + cell(release.at("defined")) + "\n";
  text += "state        " + cell(release.at("state")) + "\n";
  if (release.at("view") != "any") text += "view         " + cell(release.at("view")) + "\n";
  for (const Json& fields : description.value("indexes", Json::array()))
    text += "index        " + cell(fields) + "\n";
  if (description.at("persistence") == "events" || description.at("events") != "any") {
    text += "\nevents:\n";
    for (const Json& event : release.at("events")) text += "  " + cell(event) + "\n";
  }
  text += "\nmethods:\n";
  const Json subscriptions = description.value("subscriptions", Json::object());
  for (const Json& method : release.at("methods")) text += method_line(method, subscriptions);
  if (description.at("open") == true) return text + "  (it may have methods that are not listed)\n";
  return release.at("methods").empty() ? text + "  none\n" : text;
}

std::string render_retirement(const Json& retirement) {
  std::string text = "Retiring " + release_title(retirement.at("type"), retirement) +
                     (retirement.at("losses").empty() ? " gives up nothing.\n"
                                                      : " gives up what no other release has:\n");
  for (const Json& loss : retirement.at("losses")) text += "  " + cell(loss) + "\n";
  if (retirement.at("waiting").empty()) return text + "Nothing waits for it now.\n";
  text += "These waits end:\n";
  for (const Json& wait : retirement.at("waiting")) text += "  " + wait_in_words(wait) + "\n";
  return text;
}

std::string render_release_check(const Json& check) {
  std::string text;
  for (const Json& type : check.at("types")) text += render_type_check(type);
  for (const Json& name : check.at("not_in_build"))
    text += cell(name) + ": not in this build, and so not checked\n";
  text += render_missing_members(check);
  return check.at("deployable") == true ? text + "OK: this build can be deployed\n" : text;
}

}  // namespace shardbusctl
