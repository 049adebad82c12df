#include "ctl/databases/report.hpp"

#include <array>
#include <charconv>
#include <nlohmann/json.hpp>

#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

using shardbus::store::MoveProgress;

std::optional<std::uint32_t> shard_number_in(std::string_view text) {
  std::uint32_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool valid = error == std::errc() && end == text.data() + text.size() &&
                     number < shardbus::store::kFamilyStride;
  return valid ? std::optional(number) : std::nullopt;
}

std::string render_tagged(Json records) {
  for (Json& record : records) {
    if (record.contains("phase")) record.emplace("cause", "operator");
    if (!record.contains("tags")) continue;
    std::string text;
    for (const auto& [key, value] : record["tags"].items())
      text.append(text.empty() ? "" : ",").append(key).append("=").append(value.get<std::string>());
    record["tags"] = text.empty() ? Json() : Json(text);
  }
  return render_records(records);
}

}  // namespace

std::string shard_list_text(const std::vector<std::uint32_t>& shards) {
  std::string text;
  for (std::size_t first = 0, last = 0; first < shards.size(); first = ++last) {
    while (last + 1 < shards.size() && shards[last + 1] == shards[last] + 1) ++last;
    text += (first == 0 ? "" : ",") + std::to_string(shards[first]);
    if (last > first) text += "-" + std::to_string(shards[last]);
  }
  return text;
}

std::vector<std::uint32_t> parse_shard_list(std::string_view text) {
  std::vector<std::uint32_t> shards;
  for (std::size_t at = 0; at <= text.size();) {
    const std::string_view item = text.substr(at, text.find(',', at) - at);
    const std::size_t dash = item.find('-');
    const auto first = shard_number_in(item.substr(0, dash));
    const auto last =
        dash == std::string_view::npos ? first : shard_number_in(item.substr(dash + 1));
    if (!first || !last || *first > *last) {
      fail(Exit::usage, "--shards: '" + std::string(item) +
                            "' is neither a shard nor a range; write a list such as 0-15,32");
    }
    for (std::uint32_t shard = *first; shard <= *last; ++shard) shards.push_back(shard);
    at += item.size() + 1;
  }
  return shards;
}

Json directory_json(const shardbus::store::Directory& directory) {
  constexpr std::array kPhases{"moving", "moved", "rolling_back", "rolled_back"};
  Json all = {{"version", directory.version},
              {"databases", Json::array()},
              {"placement", Json::array()},
              {"moves", Json::array()},
              {"confined", Json::array()}};
  for (std::size_t number = 0; number < directory.databases.size(); ++number) {
    const shardbus::store::Database& one = directory.databases[number];
    if (one.removed()) continue;
    all["databases"].push_back(
        {{"number", number},
         {"name", one.name},
         {"url", one.url},
         {"tags", one.tags},
         {"connections", one.connections == 0 ? Json() : Json(one.connections)}});
  }
  for (const auto& [type, homes] : directory.types) {
    std::map<std::uint32_t, std::vector<std::uint32_t>> shards;
    for (std::uint32_t root = 0; root < homes.size(); ++root) shards[homes[root]].push_back(root);
    for (const auto& [database, roots] : shards) {
      all["placement"].push_back({{"type", type},
                                  {"database", directory.databases[database].name},
                                  {"count", roots.size()},
                                  {"shards", shard_list_text(roots)}});
    }
  }
  for (const auto& [type, tags] : directory.confined)
    all["confined"].push_back({{"type", type}, {"tags", tags}});
  for (const auto& [type, move] : directory.moves) {
    std::vector<std::uint32_t> roots;
    roots.reserve(move.from.size());
    for (const auto& [root, from] : move.from) roots.push_back(root);
    all["moves"].push_back({{"type", type},
                            {"to", directory.databases[move.to].name},
                            {"shards", shard_list_text(roots)},
                            {"phase", kPhases.at(static_cast<std::size_t>(move.phase))}});
    if (!move.cause.empty()) all["moves"].back()["cause"] = move.cause;
  }
  return all;
}

std::string render_directory(const Json& directory) {
  std::string text = "directory version " + directory.at("version").dump() + "\n\n" +
                     render_tagged(directory.at("databases"));
  for (const char* part : {"placement", "moves", "confined"}) {
    if (!directory.at(part).empty()) text += "\n" + render_tagged(directory.at(part));
  }
  return text;
}

void MoveReport::note(const MoveProgress& progress) {
  constexpr std::array kStages{"counting", "copying", "verifying", "cutting over", "dropping"};
  const bool same = std::exchange(stage_, progress.stage) == progress.stage;
  if (progress.stage == MoveProgress::Stage::done) return finished_.push_back(progress);
  const auto now = std::chrono::steady_clock::now();
  if (!shows_progress(globals_) || (same && now < shown_ + std::chrono::seconds(1))) return;
  shown_ = now;
  const bool drops = progress.stage == MoveProgress::Stage::dropping;
  if (drops && progress.total == 0)
    return print_progress(progress.from + ": waiting until no node can read the old copy");
  print_progress(progress.from + (progress.to.empty() ? "" : " -> " + progress.to) + ": " +
                 kStages.at(static_cast<std::size_t>(progress.stage)) + ", " +
                 std::to_string(progress.scanned) + " of " + std::to_string(progress.total) +
                 " rows read, " + std::to_string(progress.written) +
                 (drops ? " removed" : " written"));
}

Json MoveReport::transfers() const {
  Json all = Json::array();
  for (const MoveProgress& one : finished_) {
    all.push_back({{"from", one.from},
                   {"to", one.to.empty() ? Json() : Json(one.to)},
                   {"shards", one.shards},
                   {"entities", one.entities},
                   {"rows", one.rows},
                   {"written", one.written},
                   {"pause_ms", one.pause.count()}});
  }
  return all;
}

}  // namespace shardbusctl
