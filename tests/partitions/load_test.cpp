// Numbered messages from three nodes and a client, while shards are split, merged and moved.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <shardbus/shardbus.hpp>
#include <thread>

namespace shardbus {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr std::uint32_t kSenders = 4;  // the last is a client that routes by the table
constexpr std::uint32_t kEntities = 250;
constexpr milliseconds kPatience = 60s;

struct Numbered {
  std::uint32_t sender = 0;
  std::uint32_t number = 0;
  MSGPACK_DEFINE_ARRAY(sender, number)
};
struct Look {};
struct Seen {
  std::array<std::uint32_t, kSenders> next{};
  std::uint32_t out_of_turn = 0;
  MSGPACK_DEFINE_ARRAY(next, out_of_turn)
};

class Sequence {
 public:
  void handle(const Numbered& message) {
    seen_.out_of_turn += message.number == seen_.next.at(message.sender)++ ? 0 : 1;
  }
  [[nodiscard]] Seen handle(const Look& /*look*/) const { return seen_; }
  [[nodiscard]] const Seen& save() const { return seen_; }
  void load(Seen seen) { seen_ = seen; }

 private:
  Seen seen_;
};

struct Command {
  std::string order;
  std::uint32_t shard = 0;
  std::string id{};
  std::string node{};
  std::string type = "sequence";
  MSGPACK_DEFINE_MAP(order, shard, id, node, type)
};
struct Change {
  std::string change;
  std::uint32_t to = 0;
  std::string state;
  std::string failure;
  MSGPACK_DEFINE_MAP(change, to, state, failure)
};
struct Partitions {
  std::vector<Change> changes;
  MSGPACK_DEFINE_MAP(changes)
};

struct Setting {
  const char* name;
  std::uint32_t messages;
  std::uint32_t changes;
  bool durable = false;
  std::uint32_t threads = 0;
};

class UnderLoad : public testing::TestWithParam<Setting> {
 protected:
  void SetUp() override {
    for (const char* name : {"a", "b", "c"}) start(name);
    for (const Node& node : nodes_) node.wait_ready(kPatience, 3).check();
    ClientOptions options;
    options.nodes = {nodes_.back().listen_address()};
    client_ = Client::connect(options).value();
  }

  void start(const char* name) {
    NodeOptions options;
    options.name = name;
    options.cluster = std::string(GetParam().name) + std::to_string(GetParam().messages);
    options.listen = "tcp://127.0.0.1:0";
    options.workers = GetParam().threads;
    options.failure_timeout = options.stable_after = 30s;
    if (!nodes_.empty()) options.seeds = {nodes_.front().listen_address()};
    TypeOptions type;
    type.shard_count = 3;
    if (GetParam().durable) {
      const char* const url = std::getenv("SHARDBUS_TEST_POSTGRES");
      ASSERT_NE(url, nullptr) << "run this through tests/support/postgres.py";
      options.store.url = url;
      options.store.lease_time = options.store.timeout = 30s;
      type.persistence = Persistence::state;
    }
    nodes_.push_back(Node::start(options).value());
    nodes_.back().host<Sequence>("sequence", type, on<Numbered>("next"), on<Look>("look")).check();
  }

  [[nodiscard]] EntityRef entity(std::uint32_t sender, std::uint32_t number) const {
    const std::string id = "e" + std::to_string(number);
    return sender < nodes_.size() ? nodes_[sender].entity("sequence", id)
                                  : client_->entity("sequence", id);
  }
  template <class Reply>
  Reply command(const char* method, const Command& arguments) const {
    return nodes_.front().entity("$node", "").ask<Reply>(method, arguments, kPatience).value();
  }

  // Each change gets its share of the messages, so they last for as long as the changes do.
  void send(std::uint32_t sender) {
    const std::uint32_t total = GetParam().messages / kSenders;
    std::vector<EntityRef> entities;
    entities.reserve(kEntities);
    for (std::uint32_t i = 0; i < kEntities; ++i) entities.push_back(entity(sender, i));
    for (std::uint32_t i = 0; i < total; ++i) {
      const auto due = static_cast<std::uint32_t>(std::uint64_t{i} * GetParam().changes / total);
      for (std::uint32_t begun = begun_; begun <= due; begun = begun_) begun_.wait(begun);
      const Status sent =
          entities[i % kEntities].tell_wait("next", Numbered{sender, i / kEntities}, kPatience);
      ASSERT_TRUE(sent) << sent.message();
      // Slow enough to outlast a change that meets no backlog.
      if (i % (total / GetParam().changes / 20) == 0) std::this_thread::sleep_for(2ms);
    }
    // Behind the sender's own tells, which is the only order there is.
    for (const EntityRef& one : entities) {
      const Seen seen = one.ask<Seen>("look", Look{}, kPatience).value();
      EXPECT_EQ(seen.next.at(sender), total / kEntities) << one.id() << " from " << sender;
      EXPECT_EQ(seen.out_of_turn, 0) << one.id();
    }
  }

  std::uint32_t change(const Command& order) {
    ++begun_;
    begun_.notify_all();
    const Clock::time_point began = Clock::now();
    auto change = command<Change>("repartition", order);
    while (change.state != "done" && change.state != "failed" && Clock::now() < began + kPatience) {
      std::this_thread::sleep_for(1ms);
      change = command<Partitions>("partitions", order).changes.back();
    }
    EXPECT_EQ(change.state, "done") << order.order << ": " << change.failure;
    longest_ = std::max(longest_, Clock::now() - began);
    return change.to;
  }
  void move(std::uint32_t shard) {
    const std::string node = nodes_[++moves_ % nodes_.size()].name();
    command<void>("order", {"move", shard, {}, node});
  }

  // Six changes, between which both halves and the original shard move apart.
  void round(std::uint32_t root) {
    const std::uint32_t half = change({"split", root});
    move(half);
    const std::uint32_t quarter = change({"split", half});
    move(quarter);
    move(root);
    const std::string key = "e" + std::to_string(moves_ % kEntities);
    move(change({"isolate", 0, key}));
    change({"merge", quarter});
    move(root);
    change({"release", 0, key});
    change({"merge", half});
  }

  std::vector<Node> nodes_;
  std::optional<Client> client_;
  std::atomic<std::uint32_t> begun_{0};
  std::size_t moves_ = 0;
  Clock::duration longest_{};
};

TEST_P(UnderLoad, NoMessageIsLostRepeatedOrReordered) {
  {
    std::vector<std::jthread> senders;
    senders.reserve(kSenders);
    for (std::uint32_t i = 0; i < kSenders; ++i) senders.emplace_back([this, i] { send(i); });
    try {
      for (std::uint32_t i = 0; begun_ < GetParam().changes; ++i) round(i % 3);
    } catch (const ResultError& error) {
      ADD_FAILURE() << error.what();
    }
    begun_ += GetParam().changes;
    begun_.notify_all();
  }
  const std::vector<ClusterNodeStats> stats = nodes_.front().control().stats().value();
  for (const ClusterNodeStats& node : stats) {
    for (const char* counter : {"tells_dropped", "states_lost", "stale_messages", "shards_fenced"})
      EXPECT_EQ(node.counters.at(counter), 0) << node.node << " " << counter;
  }
  std::cout << "note: " << GetParam().name << ": " << GetParam().messages << " messages, "
            << GetParam().changes << " changes, " << moves_
            << " moves ordered; the longest change took " << longest_ / 1ms << " ms\n";
}

class AfterASplit : public UnderLoad {
 protected:
  [[nodiscard]] std::uint64_t forwarded() const {
    std::uint64_t total = 0;
    const std::vector<ClusterNodeStats> stats = nodes_.front().control().stats().value();
    for (const ClusterNodeStats& node : stats) total += node.counters.at("forwarded");
    return total;
  }
  // Whether a round of asks comes, in time, in which so many are forwarded.
  [[nodiscard]] bool comes_to_forward(std::uint64_t asks, std::uint32_t sender,
                                      std::uint32_t entities) const {
    for (const auto end = Clock::now() + kPatience; Clock::now() < end;) {
      const std::uint64_t before = forwarded();
      for (std::uint32_t i = 0; i < entities; ++i)
        EXPECT_TRUE(entity(sender, i).ask<Seen>("look", Look{}, kPatience));
      if (forwarded() - before == asks) return true;
      std::this_thread::sleep_for(20ms);
    }
    return false;
  }
};

TEST_P(AfterASplit, AClientsAsksTakeOneHop) {
  constexpr std::uint32_t kClient = kSenders - 1;
  ASSERT_TRUE(comes_to_forward(0, kClient, 50));
  const std::uint32_t half = change({"split", 0});
  const std::uint32_t key = change({"isolate", 0, "e0"});
  for (std::uint32_t i = 0; i < nodes_.size(); ++i) {
    command<void>("order", {"pin", half, {}, nodes_[i].name()});
    command<void>("order", {"pin", key, {}, nodes_[i].name()});
    ASSERT_TRUE(comes_to_forward(0, i, 1)) << "the key did not move";
    ASSERT_TRUE(comes_to_forward(1, (i + 1) % 3, 1)) << "hops are not counted";
    ASSERT_TRUE(comes_to_forward(0, kClient, 50));
  }
}

std::string name_of(const testing::TestParamInfo<Setting>& info) {
  return info.param.name;
}

INSTANTIATE_TEST_SUITE_P(Small, UnderLoad,
                         testing::Values(Setting{"inline", 60'000, 12},
                                         Setting{"pool", 60'000, 12, false, 2},
                                         Setting{"durable", 60'000, 12, true}),
                         name_of);
INSTANTIATE_TEST_SUITE_P(Small, AfterASplit, testing::Values(Setting{"hops", 0, 0}), name_of);
// 78 changes are 52 splits and merges, and 26 for one key.
INSTANTIATE_TEST_SUITE_P(Million, UnderLoad,
                         testing::Values(Setting{"inline", 1'000'000, 78},
                                         Setting{"pool", 1'000'000, 78, false, 2},
                                         Setting{"durable", 1'000'000, 78, true}),
                         name_of);

}  // namespace
}  // namespace shardbus
