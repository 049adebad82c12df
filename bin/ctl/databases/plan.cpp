#include "ctl/databases/plan.hpp"

#include <nlohmann/json.hpp>

#include "ctl/coordinator.hpp"
#include "ctl/databases/report.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

// The connected node comes first, so that `history` needs no coordinator while the autopilot is
// off.
Json ask_database_plan(Session& session) {
  const auto here =
      session.try_ask({kNodeType, "", "database_plan", kNilPayload}, session.globals().timeout);
  if (!here || here->is_null()) return nullptr;
  try {
    return ask_coordinator(session, "database_plan", nullptr);
  } catch (const Failure& failure) {
    if (shows_progress(session.globals()))
      print_progress("warning: moves between databases are left out: " + failure.text);
    return nullptr;
  }
}

}  // namespace

void add_database_plan(Session& session, Json& plan) {
  Json report = ask_database_plan(session);
  if (report.is_null()) return;
  report.erase("history");
  for (Json& move : report.at("moves"))
    move["shards"] = shard_list_text(move.at("shards").get<std::vector<std::uint32_t>>());
  plan["databases"] = std::move(report);
}

std::string render_database_plan(const Json& plan) {
  if (!plan.contains("databases")) return "";
  const Json& report = plan.at("databases");
  std::string text;
  for (const char* part : {"loads", "moves"}) {
    if (!report.at(part).empty()) text += "\n" + render_records(report.at(part));
  }
  for (const char* part : {"note", "error"}) {
    if (!report.at(part).get<std::string>().empty())
      text += "databases: " + cell(report.at(part)) + "\n";
  }
  return text;
}

Json with_database_history(Session& session, const Json& query, Json changes) {
  Json report = ask_database_plan(session);
  if (report.is_null()) return changes;
  auto& all = changes.get_ref<Json::array_t&>();
  for (Json& moved : report.at("history")) {
    const auto fits = [&](const char* key) {
      return !query.contains(key) || query.at(key) == moved.at(key);
    };
    if (!fits("type") || !fits("shard")) continue;
    moved["generation"] = nullptr;
    moved["actor"] = "autopilot";
    const auto later = std::ranges::find_if(
        all, [&](const Json& one) { return one.at("ago_ms") < moved.at("ago_ms"); });
    all.insert(later, moved);
  }
  const auto limit = query.at("limit").get<std::ptrdiff_t>();
  if (std::ssize(all) > limit) all.erase(all.begin(), all.end() - limit);
  return changes;
}

}  // namespace shardbusctl
