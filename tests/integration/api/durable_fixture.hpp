// One node on a memory store whose commits a test can hold back or fail.
#pragma once

#include <gtest/gtest.h>
#include <atomic>
#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>

#include "shardbus/shardbus.hpp"
#include "store/memory_store.hpp"

namespace shardbus::test {

using namespace std::chrono_literals;

template <class Condition>
bool eventually(Condition holds) {
  const auto until = std::chrono::steady_clock::now() + 120s;
  while (!holds() && std::chrono::steady_clock::now() < until) std::this_thread::sleep_for(2ms);
  return holds();
}

class StoreControl {
 public:
  store::MemoryFaults faults() {
    return {[this](store::CallKind kind) {
              const bool commit = kind == store::CallKind::commit;
              if (kind == store::CallKind::find_operations) ++lookups;
              if (kind == store::CallKind::load) ++reads;
              return store::Fate{commit ? 1us : 0us, 0us,
                                 down     ? store::Failure::refused
                                 : commit ? next_commit.exchange({})
                                          : store::Failure::none};
            },
            [this](std::chrono::microseconds delay, std::function<void()> step) {
              std::unique_lock lock(mutex_);
              if (holding_ && delay > 0us) return held_.push_back(std::move(step));
              lock.unlock();
              step();
            }};
  }
  void hold() {
    const std::lock_guard lock(mutex_);
    holding_ = true;
  }
  void release() {
    std::unique_lock lock(mutex_);
    holding_ = false;
    const auto steps = std::exchange(held_, {});
    lock.unlock();
    for (const auto& step : steps) step();
  }

  std::atomic<bool> down{false};
  std::atomic<store::Failure> next_commit{};
  std::atomic<int> lookups{0};
  std::atomic<int> reads{0};  // of entities or their events

 private:
  std::mutex mutex_;
  bool holding_ = false;
  std::vector<std::function<void()>> held_;
};

struct Sum;
// Set by each test, so that one entity type serves them all.
inline std::function<Task<Result<int>>(Sum&, Context&)> script;
inline std::atomic<int> additions{0};

struct Get {};
struct Scripted {};
struct Later {};
struct Next {
  int expected = 0;
  MSGPACK_DEFINE(expected)
};

struct Passed {
  ReplyPort<int> port;
  MSGPACK_DEFINE(port)
};

struct Sum {
  using Saved = std::pair<int, std::vector<std::string>>;
  using StoredEvent = int;
  void apply(int amount) { total += amount; }
  [[nodiscard]] Saved save() const { return {total, ballast}; }
  void load(Saved saved) { std::tie(total, ballast) = std::move(saved); }

  int handle(const int& amount, Context& context) {
    ++additions;
    context.emit(amount);
    if (amount < 0) throw std::runtime_error("negative");
    return total;
  }
  std::vector<int> handle(const std::vector<int>& amounts, Context& context) {
    std::vector<int> totals;
    totals.reserve(amounts.size());
    for (const int amount : amounts) totals.push_back(handle(amount, context));
    return totals;
  }
  void handle(const Next& next, Context& context) {
    context.emit(next.expected == total ? 1 : -1000000);
  }
  [[nodiscard]] int handle(const Get& /*message*/) const { return total; }
  Task<Result<int>> handle(const Scripted& /*message*/, Context& context) {
    return script(*this, context);
  }
  void handle(const Later& /*message*/, const ReplyPort<int>& port) { kept = port; }
  void handle(const Passed& message) { kept = message.port; }

  int total = 0;
  std::vector<std::string> ballast;
  ReplyPort<int> kept;
};

struct Plain {
  int handle(const int& amount) { return total += amount; }
  void handle(const Later& /*message*/, const ReplyPort<int>& port) { kept = port; }
  int total = 0;
  ReplyPort<int> kept;
};

// The parameters are the persistence and the number of handler threads.
class Durable : public testing::TestWithParam<std::tuple<Persistence, std::uint32_t>> {
 protected:
  void SetUp() override {
    additions = 0;
    options_.persistence = std::get<0>(GetParam());
    options_.durability.snapshot_every = 4;
    restart();
  }

  // Without a leave, like a crash.
  void restart() {
    node_.reset();
    NodeOptions options{
        .name = "a", .listen = "tcp://127.0.0.1:0", .workers = std::get<1>(GetParam())};
    options.log = [](LogLevel, std::string_view, std::string_view) {};
    options.store = {.timeout = timeout_, .lease_time = lease_time_, .custom = store_};
    node_.emplace(Node::start(options).value());
    node_
        ->host<Sum>("sum", options_, on<int>("add"), on_batch<int>("batch"), on<Next>("next"),
                    on<Get>("get").read_only(), on<Scripted>("run"), on<Later>("later"),
                    on<Passed>("passed"))
        .check();
    node_->host<Plain>("plain", TypeOptions{.shard_count = 1}, on<int>("add"), on<Later>("later"))
        .check();
    node_->wait_ready(20s).check();
  }

  EntityRef sum(const std::string& id = "a") { return node_->entity("sum", id); }
  int get(const std::string& id = "a") { return sum(id).ask<int>("get").value(); }
  int plain() { return node_->entity("plain", "p").ask<int>("add", 0).value(); }
  template <class M = Get>
  static std::future<Result<int>> start(const EntityRef& entity, const char* method,
                                        const M& value = {}) {
    const auto reply = std::make_shared<std::promise<Result<int>>>();
    entity.ask<int>(method, value, 20s,
                    [reply](Result<int> result) { reply->set_value(std::move(result)); });
    return reply->get_future();
  }
  store::StoredEntity stored(const std::string& id = "a") {
    store::StoredEntity found;
    store_->load({{"sum", id}}, [&](auto result) { found = result.value().at(0); });
    return found;
  }

  StoreControl control_;
  std::shared_ptr<Store> store_ = std::make_shared<store::MemoryStore>(
      std::make_shared<store::MemoryDatabase>(
          [] { return std::chrono::system_clock::now().time_since_epoch() / 1ms; }),
      control_.faults());
  TypeOptions options_{.shard_count = 4, .mailbox_messages = 10'000};
  milliseconds timeout_ = 20s;
  milliseconds lease_time_ = 60s;
  std::optional<Node> node_;
};

}  // namespace shardbus::test
