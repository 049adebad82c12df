// ClusterControl::traffic: asks every member at once, and merges the answers.
#include <algorithm>
#include <map>
#include <set>

#include "api/admin_client.hpp"
#include "api/hotkeys/copies.hpp"
#include "core/traffic/remedy.hpp"
#include "shardbus/control.hpp"

namespace shardbus {
namespace {

struct TrafficRequest {
  std::uint32_t keys = 0;
  std::uint32_t shards = 0;
  MSGPACK_DEFINE_MAP(keys, shards)
};

// A shard that has just moved is reported by two nodes. The rates add up, under its present owner.
class TrafficMerge {
 public:
  void add(const std::string& node, const detail::AdminValue& report) {
    const milliseconds window(std::max<std::uint64_t>(report["window_ms"].number(), 1));
    out_.window = std::max(out_.window, window);
    const double per_second = 1000.0 / static_cast<double>(window.count());
    const std::vector<detail::AdminValue> types = report["types"].items();
    add_node(node, types, per_second);
    for (const detail::AdminValue& row : report["shards"].items())
      add_shard(node, types, row.items(), per_second);
    for (const detail::AdminValue& key : report["keys"].items()) add_key(node, key, per_second);
  }
  void add_missing(const std::string& node) { out_.missing.push_back(node); }

  ClusterTraffic finish(const TrafficQuery& query) {
    out_.mean_node_rate = out_.rate / std::max(owners_, 1.0);
    for (auto& [name, shard] : shards_) out_.shards.push_back(std::move(shard));
    std::set<std::pair<std::string_view, std::string_view>> split;
    for (const auto& [name, one] : keys_) {
      const std::string_view original = detail::original_of_copy(name.second);
      if (original != name.second) split.emplace(name.first, original);
    }
    for (auto& [name, one] : keys_) {
      const bool is_split = split.contains({name.first, detail::original_of_copy(name.second)});
      HotKey& key = out_.keys.emplace_back(std::move(one.key));
      key.reads = key.rate > 0 ? std::min(one.read_rate / key.rate, 1.0) : 0;
      const core::Remedy remedy = core::remedy_for(
          {key.rate, out_.mean_node_rate, key.reads, one.handler_seconds, is_split});
      key.remedy = remedy.name;
      key.advice = remedy.advice;
    }
    rank(out_.nodes, out_.nodes.size());
    rank(out_.shards, std::max(query.shards, 1U));
    if (!out_.shards.empty()) out_.mean_shard_rate = mean_by_type_[out_.shards.front().type];
    if (query.shards == 0) out_.shards.clear();
    rank(out_.keys, query.keys);
    return std::move(out_);
  }

 private:
  struct Key {
    HotKey key;
    double read_rate = 0;
    double handler_seconds = 0;
  };

  void add_node(const std::string& node, const std::vector<detail::AdminValue>& types,
                double per_second) {
    NodeTraffic& own = out_.nodes.emplace_back(NodeTraffic{node});
    bool owns = false;
    for (const detail::AdminValue& type : types) {
      const double rate = type["messages"].as<double>() * per_second;
      own.rate += rate;
      own.queued += type["queued"].number();
      owns = owns || type["owned"].number() > 0;
      const double split = type["split"].nil() ? 0 : type["split"].as<double>();
      mean_by_type_[type["type"].text()] +=
          rate / std::max(type["shard_count"].as<double>() + split, 1.0);
    }
    out_.rate += own.rate;
    owners_ += owns ? 1 : 0;
  }

  void add_shard(const std::string& node, const std::vector<detail::AdminValue>& types,
                 const std::vector<detail::AdminValue>& row, double per_second) {
    if (row.size() < 5 || row[0].number() >= types.size()) throw msgpack::type_error();
    const ShardTraffic named{types[row[0].number()]["type"].text(), row[1].as<std::uint32_t>(),
                             node};
    ShardTraffic& shard = shards_.try_emplace({named.type, named.shard}, named).first->second;
    if (row[2].as<bool>()) shard.node = node;
    shard.rate += row[3].as<double>() * per_second;
    shard.queued += row[4].number();
  }

  void add_key(const std::string& node, const detail::AdminValue& given, double per_second) {
    const HotKey named{given["type"].text(), given["id"].text(), given["shard"].as<std::uint32_t>(),
                       node};
    Key& one = keys_.try_emplace({named.type, named.id}, Key{named}).first->second;
    const double rate = given["messages"].as<double>() * per_second;
    if (given["here"].as<bool>()) one.key.node = node;
    if (rate > one.key.rate) {
      one.key.method = given["method"].text();
      one.handler_seconds = given["handler_seconds"].as<double>();
    }
    one.key.rate += rate;
    one.read_rate += rate * given["reads"].as<double>();
  }

  template <class Row>
  void rank(std::vector<Row>& rows, std::size_t limit) const {
    std::ranges::stable_sort(rows, std::greater{}, &Row::rate);
    if (rows.size() > limit) rows.resize(limit);
    for (Row& row : rows) row.share = out_.rate > 0 ? std::min(row.rate / out_.rate, 1.0) : 0;
  }

  ClusterTraffic out_;
  double owners_ = 0;
  std::map<std::string, double> mean_by_type_;
  std::map<std::pair<std::string, std::uint32_t>, ShardTraffic> shards_;
  std::map<std::pair<std::string, std::string>, Key> keys_;
};

}  // namespace

Result<ClusterTraffic> ClusterControl::traffic(const TrafficQuery& query) const {
  return detail::as_result([&] {
    const detail::AdminClient admin(via_, timeout_);
    TrafficMerge merge;
    std::vector<std::string> nodes;
    for (const detail::AdminMember& member : admin.members())
      member.reachable ? nodes.push_back(member.name) : merge.add_missing(member.name);
    const std::string request(pack(TrafficRequest{query.keys, std::max(query.shards, 1U)}));
    const std::vector<Result<std::string>> replies = admin.ask_all(nodes, "traffic", request);
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      replies[i] ? merge.add(nodes[i], detail::AdminReply(unpack<msgpack::object>(*replies[i])))
                 : merge.add_missing(nodes[i]);
    }
    if (!replies.empty() && std::ranges::none_of(replies, &Result<std::string>::has_value))
      throw ResultError(detail::AdminClient::explain(nodes[0], "traffic", replies[0].error()));
    return merge.finish(query);
  });
}

}  // namespace shardbus
