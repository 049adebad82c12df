#include "ctl/problems.hpp"

#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "ctl/id_text.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

// The console's banner has the same limits, in problems.js.
constexpr int kRecentFailureMs = 60'000;
constexpr int kOldOutboxMs = 60'000;

// Longer than for a failure, because no caller hears of a dead letter.
constexpr int kNewDeadLetterMs = 3'600'000;

std::string first_few(const std::set<std::string>& names) {
  constexpr std::size_t kNamed = 5;
  std::string text;
  std::size_t count = 0;
  for (const std::string& name : names) {
    if (count == kNamed) return text + " and " + std::to_string(names.size() - count) + " more";
    text.append(count++ == 0 ? "" : ", ").append(name);
  }
  return text;
}

// `release` is null if no known release has what is needed.
std::string remedy_for_waiting(const std::string& type, const Json& release) {
  if (release.is_null()) return "; start a host that has it";
  return "; run release " + cell(release) + " again, or retire it (see `shardbusctl releases " +
         shell_word(type) + "`)";
}

void add_waiting(Problems& problems, const Json& rows) {
  struct Waiting {
    std::uint64_t entities = 0;
    std::set<std::string> reasons;
  };
  std::map<std::pair<std::string, std::string>, Waiting> by_type_and_remedy;
  for (const Json& row : rows) {
    const bool names_need = row.contains("needs");  // A node older than 0.4.0 does not.
    const std::string remedy =
        names_need ? remedy_for_waiting(row.at("type"), row.at("release")) : "";
    Waiting& waiting = by_type_and_remedy[{cell(row.at("type")), remedy}];
    waiting.entities += row.at("entities").get<std::uint64_t>();
    waiting.reasons.insert(names_need ? "no host has " + cell(row.at("needs"))
                                      : cell(row.at("why")));
  }
  for (const auto& [key, waiting] : by_type_and_remedy) {
    problems.push_back(std::to_string(waiting.entities) + " " + key.first +
                       (waiting.entities == 1 ? " entity waits: " : " entities wait: ") +
                       first_few(waiting.reasons) + key.second);
  }
}

// If a node does not give the age of its latest letter, that letter may be new.
void add_new_dead_letters(Problems& problems, const Json& report) {
  const Json& count = report.at("dead_letters");
  const Json age = report.value("dead_letter_ago_ms", Json());
  if (count == 0 || (age.is_number() && age >= kNewDeadLetterMs)) return;
  problems.push_back(
      cell(count) +
      (count == 1 ? " message has become a dead letter" : " messages have become dead letters") +
      " since startup" + (age.is_number() ? ", the latest " + age_text(age) + " ago" : "") +
      " (see `shardbusctl dead-letters`)");
}

}  // namespace

Problems node_problems(const Json& status) {
  Problems problems;
  if (!status.value("ready", true))
    problems.push_back("The node is not ready: " + cell(status.at("why")));
  if (const int count = status.value("unreachable", 0); count > 0) {
    problems.push_back(std::to_string(count) + (count == 1 ? " member is" : " members are") +
                       " unreachable (see `shardbusctl members`)");
  }
  return problems;
}

Problems application_problems(const Json& report) {
  Problems problems;
  std::set<std::string> unhosted, failing;
  for (const Json& type : report.at("unhosted")) unhosted.insert(cell(type));
  if (!unhosted.empty()) problems.push_back("No worker hosts " + first_few(unhosted));
  add_waiting(problems, report.at("waiting"));
  for (const Json& row : report.at("failures")) {
    if (row.at("ago_ms") < kRecentFailureMs)
      failing.insert(cell(row.at("type")) + "." + cell(row.at("method")));
  }
  if (!failing.empty()) {
    problems.push_back("Handlers failed in the last minute: " + first_few(failing) +
                       " (see `shardbusctl workers --failures`)");
  }
  add_new_dead_letters(problems, report);
  std::set<std::string> parked, sourceless, unreceived;
  for (const Json& row : report.value("subscriptions", Json::array())) {
    const std::string name = cell(row.at("receiver")) + " to " + cell(row.at("source"));
    if (row.at("parked") != 0) parked.insert(name);
    if (row.at("state") == "no_source") sourceless.insert(name);
    if (row.at("state") == "no_receiver" && row.at("sources") != 0) unreceived.insert(name);
  }
  if (!unreceived.empty()) {
    problems.push_back(
        "Events wait for subscriptions that no running host declares: " + first_few(unreceived) +
        " (start one, or run `shardbusctl subscriptions remove`)");
  }
  if (!parked.empty()) {
    problems.push_back("Subscriptions have parked sources: " + first_few(parked) +
                       " (see `shardbusctl subscriptions`)");
  }
  if (!sourceless.empty()) {
    problems.push_back("No host stores events for these subscriptions: " + first_few(sourceless) +
                       " (start a host of the source type, and check that the type stores events)");
  }
  if (const Json& age = report.at("outbox_oldest_ms"); age.is_number() && age >= kOldOutboxMs) {
    problems.push_back("An outbox message has waited for " +
                       std::to_string(age.get<std::uint64_t>() / 60'000) + " min");
  }
  return problems;
}

std::string render_problems(const Problems& problems) {
  std::string text;
  for (const std::string& problem : problems) text += "PROBLEM: " + problem + "\n";
  return text;
}

}  // namespace shardbusctl
