#include "ctl/latency.hpp"

#include <algorithm>

#include "ctl/ask_members.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

constexpr std::size_t kLatencyRowsPerReply = 4096;

std::string as_milliseconds(std::uint64_t us) {
  return std::to_string(us / 1000) + "." + std::to_string(1000 + us % 1000).substr(1);
}

std::string render_latency(const Json& report) {
  std::vector<std::vector<std::string>> rows{
      {"TYPE", "SHARD", "NODE", "ASKS", "SAMPLES", "P50_MS", "P95_MS", "P99_MS"}};
  for (const Json& shard : report.at("shards")) {
    std::vector<std::string>& row = rows.emplace_back();
    for (const char* key : {"type", "shard", "node", "asks", "samples"})
      row.push_back(cell(shard.at(key)));
    for (const char* key : {"p50_us", "p95_us", "p99_us"})
      row.push_back(as_milliseconds(shard.at(key).get<std::uint64_t>()));
  }
  std::string text = rows.size() > 1 ? table(rows) : "No asks were timed in the last minute.\n";
  for (const Json& one : report.at("missing"))
    text += "No report from " + cell(one.at("node")) + ": " + cell(one.at("text")) + "\n";
  return text;
}

Json no_latency_from(const std::string& node, const shardbus::Status& error) {
  const bool older = error.code() == shardbus::Errc::no_such_method;
  return {{"node", node},
          {"error", error.name()},
          {"text", older ? "its release does not measure latency; upgrade it" : error.message()}};
}

}  // namespace

void print_latency(Session& session, const Json& types, const Json& only) {
  std::size_t most = 0;
  for (const Json& type : types) most = std::max(most, type.at("shards").size());
  std::vector<Json> shards;
  Json missing = Json::array();
  for (std::size_t first = 0, count = 0; first < most; first += count) {
    // As many shard numbers as are sure to fit in a reply.
    const auto reaching = std::ranges::count_if(
        types, [first](const Json& type) { return type.at("shards").size() > first; });
    count = kLatencyRowsPerReply / static_cast<std::size_t>(reaching);
    const Json range = {{"type", only}, {"first", first}, {"last", first + count - 1}};
    const std::string payload = json_to_msgpack(range.dump()).value();
    for (const auto& [node, reply] : ask_members(session, "latency", payload)) {
      if (reply) {
        for (const Json& row : *reply) shards.emplace_back(row)["node"] = node;
        continue;
      }
      const Json note = no_latency_from(node, reply.error());
      if (std::find(missing.begin(), missing.end(), note) == missing.end()) missing.push_back(note);
    }
  }
  std::stable_sort(shards.begin(), shards.end(),
                   [](const Json& a, const Json& b) { return b.at("p99_us") < a.at("p99_us"); });
  print(session.globals(), {{"shards", shards}, {"missing", missing}}, &render_latency);
}

}  // namespace shardbusctl
