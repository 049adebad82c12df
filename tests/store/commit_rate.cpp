// Measures a store without a node: three writers commit batches of 340 entities over 85 shards.
#include <algorithm>
#include <iostream>
#include <random>

#include "store/caller.hpp"

namespace shardbus::store::test {
namespace {

using Clock = std::chrono::steady_clock;
constexpr std::uint32_t kBatchShards = 85;
constexpr std::size_t kBatch = 340;

class Writer {
 public:
  Writer(std::shared_ptr<Store> store, std::string shape, std::size_t entities)
      : shape_(std::move(shape)), revisions_(entities) {
    node_.store = std::move(store);
    node_.key = random_() >> 11U;
    node_.type = std::to_string(node_.key);
    for (std::uint32_t shard = 0; shard < kBatchShards; ++shard) node_.own(shard);
    for (std::size_t made = 0; made < entities; made += kBatch) commit(kBatch);
    stride_ = entities % 7919 == 0 ? 7907 : 7919;  // primes, which scatter a batch over the table
  }

  void commit(std::size_t writes) {
    std::vector<ShardCommit> shards(std::min<std::size_t>(writes, kBatchShards));
    for (std::uint32_t i = 0; i < shards.size(); ++i) shards[i].fence = {node_.type, i, 1};
    for (std::size_t i = 0; i < writes; ++i) {
      at_ = (at_ + stride_) % revisions_.size();
      EntityWrite write = (shape_ == "events" ? append : put)(
          "entity-" + std::to_string(at_), ++revisions_[at_], std::string(40, 'v'));
      if (shape_ == "operations") write.operations = {{std::to_string(random_()), 1, {}, "ok"}};
      shards[i % shards.size()].writes.push_back(std::move(write));
    }
    const auto all =
        std::make_shared<const Commit>(Commit{node_.key, ++node_.number, std::move(shards), true});
    for (const Outcome outcome : node_.send(all).get()) {
      if (outcome != Outcome::committed) throw std::runtime_error("a commit was refused");
    }
  }

  void load() {
    std::vector<EntityKey> keys(kBatch, {node_.type, "entity-"});
    for (EntityKey& key : keys) key.id += std::to_string(random_() % revisions_.size());
    node_.start_load(std::move(keys)).get();
  }

 private:
  std::mt19937_64 random_{std::random_device()()};
  Caller node_;
  std::string shape_;
  std::vector<std::uint64_t> revisions_;
  std::size_t at_ = 0;
  std::size_t stride_ = 1;
};

std::int64_t median_us(std::size_t runs, const std::function<void()>& work) {
  std::vector<std::int64_t> times(runs);
  for (std::int64_t& time : times) {
    const auto start = Clock::now();
    work();
    time = (Clock::now() - start) / 1us;
  }
  std::sort(times.begin(), times.end());
  return times[runs / 2];
}

void measure(const std::shared_ptr<Store>& store, const std::string& shape, std::size_t entities) {
  std::vector<Writer> writers;
  while (writers.size() < 3) writers.emplace_back(store, shape, std::max(kBatch, entities / 3));
  const auto load_us = median_us(11, [&] { writers[0].load(); });
  std::atomic<std::int64_t> writes = 0;
  std::vector<std::thread> threads;
  threads.reserve(writers.size());
  const auto start = Clock::now();
  for (Writer& writer : writers) {
    threads.emplace_back([&] {
      for (; Clock::now() < start + 3s; writes += kBatch) writer.commit(kBatch);
    });
  }
  for (std::thread& thread : threads) thread.join();
  std::cout << shape << ": writes_per_s=" << writes * 1000 / ((Clock::now() - start) / 1ms)
            << " single_write_p50_us=" << median_us(500, [&] { writers[0].commit(1); })
            << " load_340_p50_us=" << load_us << std::endl;
}

}  // namespace
}  // namespace shardbus::store::test

int main(int count, char** arguments) try {
  const char* url = count > 2 ? arguments[2] : std::getenv("SHARDBUS_TEST_POSTGRES");
  if (count < 2 || url == nullptr) {
    std::cerr << "usage: store_commit_rate ENTITIES [URL]\nIt leaves its rows in the database.\n";
    return 2;
  }
  const auto store = shardbus::open_store({.url = url}, "commit-rate").value();
  for (const char* shape : {"states", "events", "operations"}) {
    shardbus::store::test::measure(store, shape, std::stoul(arguments[1]));
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
