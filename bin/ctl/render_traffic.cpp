#include "ctl/render_traffic.hpp"

#include <array>
#include <cmath>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <set>

#include "ctl/id_text.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

using shardbus::ClusterTraffic;
using TrafficRows = std::vector<std::vector<std::string>>;

std::string decimal(double value, int digits) {
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), "%.*f", digits, value);
  return text.data();
}

std::string per_second(double rate) {
  return decimal(rate, rate < 10 && rate > 0 ? 1 : 0);
}

std::string percent(double share) {
  return decimal(100 * share, 1);
}

std::string against_mean(double rate, double mean) {
  return per_second(rate) + "/s, mean " + per_second(mean) + "/s" +
         (mean > 0 ? " (" + decimal(rate / mean, 1) + "x)" : "") + "\n";
}

std::string traffic_summary(const ClusterTraffic& traffic) {
  const std::string seconds = decimal(static_cast<double>(traffic.window.count()) / 1000, 1);
  std::string text = per_second(traffic.rate) + " messages/s over the last " + seconds + " s\n";
  if (traffic.rate > 0 && !traffic.shards.empty()) {
    const shardbus::ShardTraffic& shard = traffic.shards.front();
    text += "busiest node:  " + printable(traffic.nodes.front().node) + " " +
            against_mean(traffic.nodes.front().rate, traffic.mean_node_rate);
    text += "busiest shard: " + printable(shard.type) + ":" + std::to_string(shard.shard) + " " +
            against_mean(shard.rate, traffic.mean_shard_rate);
  }
  if (traffic.missing.empty()) return text;
  text += "not included (no answer, or too old):";
  for (const std::string& node : traffic.missing) text += " " + printable(node);
  return text + "\n";
}

std::string key_table(const ClusterTraffic& traffic, std::size_t limit) {
  TrafficRows rows{{"TYPE", "ID", "SHARE%", "RATE/S", "READS%", "SHARD", "NODE", "REMEDY"}};
  for (const shardbus::HotKey& key : traffic.keys) {
    if (rows.size() > limit) break;
    rows.push_back({printable(key.type), shell_word(key.id), percent(key.share),
                    per_second(key.rate), decimal(100 * key.reads, 0), std::to_string(key.shard),
                    printable(key.node), key.remedy});
  }
  return rows.size() == 1 ? "" : "\n" + table(rows);
}

std::string load_bar(double rate, double most) {
  constexpr double kWidth = 20;
  return std::string(most > 0 ? static_cast<std::size_t>(std::lround(kWidth * rate / most)) : 0,
                     '#');
}

}  // namespace

Json traffic_json(const ClusterTraffic& traffic) {
  Json out = {{"window_ms", traffic.window.count()},
              {"rate", traffic.rate},
              {"mean_node_rate", traffic.mean_node_rate},
              {"mean_shard_rate", traffic.mean_shard_rate},
              {"missing", traffic.missing},
              {"nodes", Json::array()},
              {"shards", Json::array()},
              {"keys", Json::array()}};
  const auto add = [&out](const char* list, const auto& row, Json fields) {
    fields.update({{"node", row.node}, {"rate", row.rate}, {"share", row.share}});
    out[list].push_back(std::move(fields));
  };
  for (const shardbus::NodeTraffic& one : traffic.nodes)
    add("nodes", one, {{"queued", one.queued}});
  for (const shardbus::ShardTraffic& one : traffic.shards)
    add("shards", one, {{"type", id_json(one.type)}, {"shard", one.shard}, {"queued", one.queued}});
  for (const shardbus::HotKey& key : traffic.keys) {
    add("keys", key,
        {{"type", id_json(key.type)},
         {"id", id_json(key.id)},
         {"shard", key.shard},
         {"reads", key.reads},
         {"method", id_json(key.method)},
         {"remedy", key.remedy},
         {"advice", key.advice}});
  }
  return out;
}

std::string render_hot(const ClusterTraffic& traffic) {
  std::string advice;
  std::set<std::string> explained;
  for (const shardbus::HotKey& key : traffic.keys) {
    if (explained.insert(key.advice).second) advice += key.remedy + ": " + key.advice + "\n";
  }
  return traffic_summary(traffic) + key_table(traffic, traffic.keys.size()) +
         (advice.empty() ? "" : "\n" + advice);
}

std::string render_top(const ClusterTraffic& traffic, std::size_t rows) {
  TrafficRows nodes{{"NODE", "SHARE%", "RATE/S", "QUEUED", "LOAD"}};
  for (const shardbus::NodeTraffic& one : traffic.nodes) {
    if (nodes.size() > rows) break;
    nodes.push_back({printable(one.node), percent(one.share), per_second(one.rate),
                     std::to_string(one.queued), load_bar(one.rate, traffic.nodes.front().rate)});
  }
  TrafficRows shards{{"TYPE", "SHARD", "SHARE%", "RATE/S", "QUEUED", "NODE"}};
  for (const shardbus::ShardTraffic& one : traffic.shards) {
    if (shards.size() > rows) break;
    shards.push_back({printable(one.type), std::to_string(one.shard), percent(one.share),
                      per_second(one.rate), std::to_string(one.queued), printable(one.node)});
  }
  return traffic_summary(traffic) + "\n" + table(nodes) +
         (shards.size() == 1 ? "" : "\n" + table(shards)) + key_table(traffic, rows);
}

}  // namespace shardbusctl
