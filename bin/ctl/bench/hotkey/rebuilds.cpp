#include "ctl/bench/hotkey/rebuilds.hpp"

#include <algorithm>
#include <shardbus/read_cache.hpp>

namespace shardbusctl::bench {
namespace {

using shardbus::milliseconds;

constexpr milliseconds kRebuildTimeout{30'000};

struct RebuildCount {};

class Rebuilding {
 public:
  shardbus::Task<bool> handle(const std::uint32_t& rebuild_ms, shardbus::Context& context) {
    if (!built_) {
      ++rebuilds_;
      co_await context.sleep(milliseconds(rebuild_ms));
      built_ = true;
    }
    co_return built_;
  }
  [[nodiscard]] std::uint64_t handle(const RebuildCount& /*count*/) const { return rebuilds_; }

 private:
  bool built_ = false;
  std::uint64_t rebuilds_ = 0;
};

shardbus::Node start_rebuilding_node() {
  shardbus::NodeOptions options;
  options.listen = "tcp://127.0.0.1:0";
  options.log = [](shardbus::LogLevel, std::string_view, std::string_view) {};
  return shardbus::Node::start(std::move(options)).value();
}

}  // namespace

RebuildingNode::RebuildingNode() : node_(start_rebuilding_node()) {
  node_
      .host<Rebuilding>("page", {.shard_count = 1, .mailbox_messages = 100'000},
                        shardbus::on<std::uint32_t>("get").reentrant(),
                        shardbus::on<RebuildCount>("rebuilds"))
      .check();
  node_.wait_ready(kRebuildTimeout).check();
}

Stampede RebuildingNode::stampede(const std::vector<shardbus::Client>& clients, SingleFlight mode,
                                  std::uint32_t rebuild_ms, double rate) {
  const std::string id = std::to_string(++entities_);
  std::vector<shardbus::EntityRef> pages;
  auto flights = shardbus::ReadCache::single_flight();
  for (const shardbus::Client& client : clients) {
    if (mode == SingleFlight::per_client) flights = shardbus::ReadCache::single_flight();
    const shardbus::EntityRef page = client.entity("page", id);
    pages.push_back(mode == SingleFlight::none ? page : flights.wrap(page, {"get"}));
  }
  Stampede result;
  result.reads = std::max<std::uint64_t>(1, static_cast<std::uint64_t>(rate * rebuild_ms / 1000));
  result.load = run_open_load({result.reads, rate, 32'768}, [&](std::uint64_t n, AskEnded ended) {
    pages[n % pages.size()].ask<bool>(
        "get", rebuild_ms, kRebuildTimeout,
        [ended = std::move(ended)](const shardbus::Result<bool>& got) {
          ended(got ? (*got ? "" : "the value was not built") : got.error().message());
        });
  });
  result.rebuilds =
      node_.entity("page", id).ask<std::uint64_t>("rebuilds", {}, kRebuildTimeout).value();
  return result;
}

}  // namespace shardbusctl::bench
