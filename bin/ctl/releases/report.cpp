#include "ctl/releases/report.hpp"

#include <algorithm>
#include <tuple>

namespace shardbusctl {
namespace {

// What each member that knows a type says of it, by the member's name.
using TypeViews = std::map<std::string, Json>;

std::map<std::string, TypeViews> views_by_type(const MemberReplies& replies) {
  std::map<std::string, TypeViews> views;
  for (const auto& [node, reply] : replies) {
    if (!reply) continue;
    for (const Json& type : reply->at("types")) views[type.at("type")][node] = type;
  }
  return views;
}

// `Rows` is Json, const or not.
template <class Rows>
Rows* row_with(Rows& rows, const char* key, const Json& value) {
  for (Rows& row : rows) {
    if (row.at(key) == value) return &row;
  }
  return nullptr;
}

// A member that hosts nothing may lag. A stored history only gains numbers and retirements.
auto currency_of(const Json& view) {
  std::uint64_t latest = 0, retired = 0;
  bool hosts = false;
  for (const Json& release : view.at("releases")) {
    latest = release.at("number");
    if (release.at("retired") == true) ++retired;
    hosts = hosts || release.at("hosts") != 0;
  }
  const bool stored = view.at("stored");
  return std::tuple(stored, stored || hosts, latest, stored ? retired : 0, hosts);
}

// A member keeps its last live release, whatever the others do.
bool can_retire(const Json& view, const Json& digest) {
  bool is_live = false, has_other = false;
  for (const Json& release : view.at("releases")) {
    if (release.at("retired") == false)
      (release.at("release") == digest ? is_live : has_other) = true;
  }
  return is_live && has_other;
}

void add_release_rows(Json& releases, const std::string& node, const Json& view, bool numbered) {
  for (const Json& release : view.at("releases")) {
    if (row_with(releases, "release", release.at("release")) != nullptr) continue;
    const bool in_use = release.at("hosts") != 0 || view.at("stored") == false;
    if (!numbered && !in_use) continue;  // The stored history has dropped it since.
    Json& row = releases.emplace_back(release);
    if (!numbered) row["number"] = nullptr;
    row.update({{"node", node},
                {"compared_with", nullptr},
                {"differences", Json::array()},
                {"more_differences", 0}});
  }
}

void sum_over_members(Json& row, const TypeViews& views, bool stored) {
  std::uint64_t hosts = 0;
  bool running = false, retired = row.at("retired"), retirable = false;
  for (const auto& [node, view] : views) {
    const Json* const own = row_with(view.at("releases"), "release", row.at("release"));
    if (own == nullptr) continue;
    hosts += own->at("hosts").get<std::uint64_t>();
    running = running || own->at("running") == true;
    if (stored) continue;
    retired = retired || own->at("retired") == true;
    retirable = retirable || can_retire(view, row.at("release"));
  }
  retired = retired && !retirable;
  const char* const idle = retired ? "retired" : "absent";
  row.update({{"hosts", hosts},
              {"running", running},
              {"retired", retired},
              {"state", running ? "running" : idle}});
}

Json joined_waits(const TypeViews& views, const Json& releases) {
  std::map<std::pair<Json, Json>, std::uint64_t> entities;  // by digest and need
  for (const auto& [node, view] : views) {
    for (const Json& wait : view.at("waiting")) {
      const Json* const own = row_with(view.at("releases"), "number", wait.at("number"));
      entities[{own != nullptr ? own->at("release") : Json(), wait.at("needs")}] +=
          wait.at("entities").get<std::uint64_t>();
    }
  }
  Json waits = Json::array();
  for (const auto& [key, count] : entities) {
    const Json* const release = row_with(releases, "release", key.first);
    waits.push_back({{"needs", key.second},
                     {"number", release != nullptr ? release->at("number") : Json()},
                     {"release", release != nullptr ? key.first : Json()},
                     {"entities", count}});
  }
  return waits;
}

Json joined_type(const std::string& name, const TypeViews& views) {
  const auto& [best, best_view] =
      *std::ranges::max_element(views, {}, [](const auto& one) { return currency_of(one.second); });
  const bool stored = best_view.at("stored");
  Json releases = Json::array();
  add_release_rows(releases, best, best_view, true);
  for (const auto& [node, view] : views) add_release_rows(releases, node, view, false);
  for (Json& row : releases) sum_over_members(row, views, stored);
  return {{"type", name},
          {"node", best},
          {"stored", stored},
          {"releases", releases},
          {"notices", best_view.value("notices", Json::array())},
          {"waiting", joined_waits(views, releases)}};
}

}  // namespace

Json join_releases(const MemberReplies& replies) {
  Json types = Json::array();
  for (const auto& [name, views] : views_by_type(replies))
    types.push_back(joined_type(name, views));
  return {{"types", types},
          {"missing", missing_members(replies, "it is older than 0.4.0, and keeps no releases")}};
}

void add_differences(Json& type, const Json& reply) {
  for (const Json& view : reply.at("types")) {
    Json before;
    for (const Json& release : view.at("releases")) {
      Json* const row = row_with(type.at("releases"), "release", release.at("release"));
      if (row != nullptr && row->at("node") == reply.at("node")) {
        row->update({{"compared_with", before},
                     {"differences", release.at("differences")},
                     {"more_differences", release.at("more_differences")}});
      }
      if (release.at("retired") == false) before = row != nullptr ? row->at("number") : Json();
    }
  }
}

std::vector<std::string> members_to_retire(const MemberReplies& replies, const Json& type,
                                           const Json& release) {
  std::vector<std::string> members;
  if (type.at("stored") == false) {
    const auto views = views_by_type(replies);
    for (const auto& [node, view] : views.at(type.at("type"))) {
      if (can_retire(view, release.at("release"))) members.push_back(node);
    }
  }
  if (members.empty()) members.push_back(release.at("node"));
  return members;
}

}  // namespace shardbusctl
