#include "ctl/plan_load.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <vector>

#include "ctl/id_text.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

std::string hundredths(double value) {
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), "%.2f", value);
  return text.data();
}

// Null unless the shard is that of an isolated key.
Json isolated_key(const Json& maps, const std::string& type, std::uint32_t shard) {
  for (const Json& map : maps) {
    if (map.at("type") != type) continue;
    for (const Json& cut : map.at("shards")) {
      if (cut.at("shard") == shard) return cut.at("key");
    }
  }
  return nullptr;
}

void advise_on(Json& hot, const shardbus::ClusterTraffic* traffic, const Json& maps) {
  const auto type = hot.at("type").get<std::string>();
  const auto number = hot.at("shard").get<std::uint32_t>();
  const std::string split = "`shardbusctl split " + shell_word(type) + ":" + cell(number) + "`";
  const auto advise = [&](const std::string& remedy, const std::string& advice) {
    hot["remedy"] = remedy;
    hot["advice"] = advice;
  };
  hot["key"] = isolated_key(maps, type, number);
  if (!hot.at("key").is_null()) {
    return advise("isolated",
                  "Its key is isolated already, so splitting the shard cannot help. "
                  "`shardbusctl hot` gives the remedies for one key.");
  }
  if (traffic == nullptr) {
    return advise("unknown", "`shardbusctl hot` shows whether one key causes it. If none does, " +
                                 split + " halves the shard.");
  }
  const auto here = [&](const auto& one) { return one.type == type && one.shard == number; };
  const auto shard = std::ranges::find_if(traffic->shards, here);
  const auto key = std::ranges::find_if(traffic->keys, here);
  const bool one_key =
      shard != traffic->shards.end() && key != traffic->keys.end() && key->rate > shard->rate / 2;
  if (!one_key) {
    return advise("split-shard", "No single key stands out: " + split + " halves the shard.");
  }
  hot["key"] = id_json(key->id);
  const std::string word = shell_word(key->id);
  const std::string cause = "The key " + word + " gets most of its messages. ";
  const std::string isolate = "`shardbusctl isolate " + shell_word(type) + " " + word +
                              "` lets the other keys of the shard move away.";
  if (key->remedy == "none") return advise("isolate", cause + isolate);
  advise(key->remedy, cause + key->advice + " " + isolate);
}

// The highest load per capacity, over that of the cluster.
std::string against_the_mean(const Json& loads, const char* when) {
  double total = 0;
  double capacity = 0;
  double highest = 0;
  for (const Json& node : loads) {
    total += node.at(when).get<double>();
    capacity += node.at("capacity").get<double>();
    highest = std::max(highest, node.at(when).get<double>() / node.at("capacity").get<double>());
  }
  return hundredths(total > 0 ? highest * capacity / total : 1) + "x";
}

}  // namespace

void advise_on_hot_shards(Json& plan, const shardbus::ClusterTraffic* traffic, const Json& maps) {
  for (Json& hot : plan.at("hot")) advise_on(hot, traffic, maps);
}

std::string render_plan_load(const Json& plan) {
  if (!plan.contains("load_types") || plan.at("load_types").empty()) return {};
  std::vector<std::vector<std::string>> rows{{"NODE", "CAPACITY", "BUSY_BEFORE", "BUSY_AFTER"}};
  const Json& loads = plan.at("loads");
  for (const Json& node : loads) {
    rows.push_back({cell(node.at("node")), cell(node.at("capacity")),
                    hundredths(node.at("before").get<double>()),
                    hundredths(node.at("after").get<double>())});
  }
  std::string text = "\n" + table(rows) + "busiest node: " + against_the_mean(loads, "before") +
                     " the mean before, " + against_the_mean(loads, "after") + " after\n";
  for (const Json& type : plan.at("load_types")) {
    if (type.at("note").get<std::string>().empty()) continue;
    text += cell(type.at("type")) + ": " + cell(type.at("note")) + "\n";
  }
  for (const Json& hot : plan.at("hot")) {
    text += "\nhot shard " + cell(hot.at("type")) + ":" + cell(hot.at("shard")) + " on " +
            cell(hot.at("node")) + ", busy " + hundredths(hot.at("busy").get<double>()) +
            ": moving it would overload another node\n" + printable(hot.value("advice", "")) + "\n";
  }
  return text;
}

std::string render_plan_autopilot(const Json& plan) {
  if (!plan.contains("autopilot")) return {};
  const Json& autopilot = plan.at("autopilot");
  std::string text = "\nautopilot: " + cell(autopilot.at("mode"));
  if (!autopilot.at("paused").get<std::string>().empty())
    text += ", paused: " + cell(autopilot.at("paused"));
  std::vector<std::vector<std::string>> rows{{"DECISION", "SHARD", "BUSY", "NODE_LEVEL", "WAITS"}};
  for (const Json& one : autopilot.at("decisions")) {
    rows.push_back({cell(one.at("order")), cell(one.at("type")) + ":" + cell(one.at("shard")),
                    hundredths(one.at("busy").get<double>()),
                    hundredths(one.at("level").get<double>()) + "x", cell(one.at("waits"))});
  }
  text += "\n" + (rows.size() > 1 ? table(rows) : "nothing to divide or merge\n");
  for (const Json& type : autopilot.at("skipped"))
    text += cell(type.at("type")) + " is left alone: " + cell(type.at("note")) + "\n";
  return text;
}

}  // namespace shardbusctl
