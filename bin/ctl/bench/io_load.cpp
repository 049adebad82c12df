#include "ctl/bench/io_load.hpp"

#include <algorithm>
#include <atomic>
#include <cmath>
#include <latch>
#include <numeric>
#include <random>
#include <shardbus/node.hpp>

namespace shardbusctl::bench {
namespace {

constexpr std::chrono::milliseconds kIoWait{1};
constexpr std::chrono::minutes kIoTimeout{5};

// Reads its count before the wait and writes it afterwards, so that overlapping handlers show.
class IoCounter {
 public:
  shardbus::Task<bool> handle(const std::uint32_t& number, shardbus::Context& context) {
    const std::uint32_t expected = count_;
    co_await context.sleep(kIoWait);
    count_ = expected + 1;
    co_return number == expected;
  }

  shardbus::Task<std::vector<bool>> handle(const std::vector<std::uint32_t>& numbers,
                                           shardbus::Context& context) {
    std::uint32_t expected = count_;
    co_await context.sleep(kIoWait);
    std::vector<bool> in_order;
    in_order.reserve(numbers.size());
    for (const std::uint32_t number : numbers) in_order.push_back(number == expected++);
    count_ = expected;
    co_return in_order;
  }

 private:
  std::uint32_t count_ = 0;
};

IoRound send_io(shardbus::Node& node, const IoLoad& load, std::string_view method) {
  const std::vector<std::uint32_t> keys = io_keys(load);
  std::vector<shardbus::EntityRef> entities;
  entities.reserve(load.keys);
  for (std::uint32_t key = 0; key < load.keys; ++key)
    entities.push_back(node.entity("io", std::to_string(key)));
  std::vector<std::uint32_t> sent(load.keys);
  std::atomic<std::uint64_t> errors = 0, out_of_order = 0;
  std::latch answered(load.messages);
  const auto start = std::chrono::steady_clock::now();
  for (const std::uint32_t key : keys) {
    entities[key].ask<bool>(method, sent[key]++, kIoTimeout,
                            [&](const shardbus::Result<bool>& in_order) {
                              if (!in_order) ++errors;
                              if (in_order && !*in_order) ++out_of_order;
                              answered.count_down();
                            });
  }
  answered.wait();
  const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - start;
  node.stop();  // the last callback may still be using the latch
  return {wall.count(), errors, out_of_order,
          std::accumulate(keys.begin(), keys.end(), std::uint64_t{0})};
}

}  // namespace

std::vector<std::uint32_t> io_keys(const IoLoad& load) {
  std::vector<double> cumulative(load.keys);
  double total = 0;
  for (std::uint32_t key = 0; key < load.keys; ++key)
    cumulative[key] = total += std::pow(key + 1, -1.1);
  std::minstd_rand random;
  std::vector<std::uint32_t> keys(load.messages);
  for (std::uint32_t i = 0; i < load.messages; ++i) {
    const double draw = static_cast<double>(random()) / std::minstd_rand::modulus * total;
    const auto rank = std::ranges::lower_bound(cumulative, draw) - cumulative.begin();
    keys[i] = load.zipf ? static_cast<std::uint32_t>(rank) : i % load.keys;
  }
  return keys;
}

shardbus::Result<IoRound> run_io_in_process(const IoLoad& load, std::uint32_t shards, bool batch) {
  auto node = shardbus::Node::start({.cluster = "bench", .listen = "tcp://127.0.0.1:0"});
  if (!node) return node.error();
  shardbus::Status ready = node->host<IoCounter>(
      "io", {.shard_count = shards, .mailbox_messages = load.messages},
      shardbus::on<std::uint32_t>("one"), shardbus::on_batch<std::uint32_t>("batch"));
  if (ready) ready = node->wait_ready(std::chrono::seconds(20));
  if (!ready) return ready;
  // An entity outside the key range proves that the type is being served before the clock starts.
  if (const auto first = node->entity("io", "first").activate(); !first) return first.error();
  return send_io(*node, load, batch ? "batch" : "one");
}

}  // namespace shardbusctl::bench
