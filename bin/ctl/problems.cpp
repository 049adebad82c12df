#include "ctl/problems.hpp"

#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

// The console's banner has the same limits, in problems.js.
constexpr int kRecentFailureMs = 60'000;
constexpr int kOldOutboxMs = 60'000;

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

void add_waiting(Problems& problems, const Json& rows) {
  struct Waiting {
    std::uint64_t entities = 0;
    std::set<std::string> reasons;
  };
  std::map<std::string, Waiting> by_type;
  for (const Json& row : rows) {
    Waiting& waiting = by_type[cell(row.at("type"))];
    waiting.entities += row.at("entities").get<std::uint64_t>();
    waiting.reasons.insert(cell(row.at("why")));
  }
  for (const auto& [type, waiting] : by_type) {
    problems.push_back(std::to_string(waiting.entities) + " " + type +
                       (waiting.entities == 1 ? " entity waits: " : " entities wait: ") +
                       first_few(waiting.reasons));
  }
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
