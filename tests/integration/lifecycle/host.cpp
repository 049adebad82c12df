// The C++ entities of lifecycle_test.py; entities.py has the same ones for a Python worker.
// Usage: lifecycle_host NAME THREADS [SEED]. Prints its address, and leaves when stdin ends.
#include <iostream>
#include <thread>

#include "shardbus/shardbus.hpp"

namespace {

using namespace shardbus;
using namespace std::chrono_literals;

// What one handler does, in this order.
struct Script {
  std::int64_t add = 0;
  int sleep_ms = 0;
  std::vector<std::string> path;  // asks the first of these entities, with the rest
  std::string via = "run";
  int timer_ms = 0, every_ms = 0;
  bool cancel = false, passivate = false, fail = false;
  MSGPACK_DEFINE_MAP(add, sleep_ms, path, via, timer_ms, every_ms, cancel, passivate, fail)
};
struct Add {
  std::int64_t amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};
struct Third {};

class Subject {
 public:
  Task<Result<std::int64_t>> handle(const Script& script, Context& context) {
    total_ += script.add;
    if (script.sleep_ms > 0) co_await context.sleep(milliseconds(script.sleep_ms));
    if (!script.path.empty()) {
      Script next = script;
      next.path.erase(next.path.begin());
      const EntityRef other = context.entity(std::string(context.type()), script.path.front());
      const auto reply = co_await other.ask_async<std::int64_t>(script.via, next, 30s);
      if (!reply) co_return reply;
    }
    if (script.timer_ms > 0) context.set_timer("t", milliseconds(script.timer_ms), "add", Add{1});
    if (script.every_ms > 0) {
      context.set_periodic_timer("t", milliseconds(script.every_ms), "add", Add{1});
    }
    if (script.cancel) context.cancel_timer("t");
    if (script.passivate) context.passivate();
    if (script.fail) throw std::runtime_error("as requested");
    co_return total_;
  }
  std::int64_t handle(const Add& add) { return total_ += add.amount; }
  std::int64_t handle(const Third& /*message*/, Context& context) {
    if (++total_ == 3) context.passivate();
    return total_;
  }
  // Replies with the total and the size of the batch.
  std::vector<std::pair<std::int64_t, std::size_t>> handle(std::span<const Add> batch) {
    std::vector<std::pair<std::int64_t, std::size_t>> replies;
    for (const Add& add : batch) replies.emplace_back(total_ += add.amount, batch.size());
    return replies;
  }

  [[nodiscard]] std::int64_t save() const { return total_; }
  void load(std::int64_t total) {
    total_ = total;
    if (total < 0) throw std::runtime_error("a negative total");
  }

 protected:
  std::int64_t total_ = 0;
};

// Keeps its total in the "plain" entity of the same id while it is passivated.
class Hooked : public Subject {
 public:
  Task<> on_activate(Context& context) {
    const EntityRef store = context.entity("plain", std::string(context.id()));
    const auto stored = co_await store.ask_async<std::int64_t>("add");
    total_ = stored_ = stored.value();
  }
  Task<> on_deactivate(Context& context, StopReason /*reason*/) {
    const EntityRef store = context.entity("plain", std::string(context.id()));
    const auto stored = co_await store.ask_async<std::int64_t>("add", Add{total_ - stored_});
    stored_ = stored.value();
  }

 private:
  std::int64_t stored_ = 0;
};

// Tells "plain/starts" whenever it starts.
struct Announcing : Subject {
  explicit Announcing(const Context& context) {
    context.entity("plain", "starts").tell("add", Add{1}).check();
  }
};

template <class T = Subject, class... M>
void host(Node& node, const char* type, const LifecycleOptions& lifecycle, Method<M>... more) {
  node.host<T>(type, {.shard_count = 4, .lifecycle = lifecycle}, on<Script>("run"), on<Add>("add"),
               std::move(more)...)
      .check();
}

}  // namespace

int main(int argc, char** argv) try {
  NodeOptions options{.name = argv[1], .listen = "tcp://127.0.0.1:0"};
  options.workers = static_cast<std::uint32_t>(std::stoul(argv[2]));
  options.handoff_timeout = 3s;
  if (argc > 3) options.seeds = {argv[3]};
  Node node = Node::start(options).value();
  host(node, "plain", {.slow_handler = 250ms}, on<Third>("third"), on_batch<Add>("batch", 50));
  host(node, "shared", {}, on<Script>("read").read_only(), on<Script>("reenter").reentrant());
  host(node, "idle", {.idle_timeout = 300ms});
  host(node, "lru", {.max_active = 10});
  host(node, "slru", {.max_active = 10, .eviction = Eviction::segmented_lru});
  host(node, "restart", {.on_failure = OnFailure::restart});
  host<Hooked>(node, "hooked", {.max_active = 5});
  host<Announcing>(node, "single", {.idle_timeout = 50ms, .singletons = {"one"}});
  node.wait_ready(30s, argc > 3 ? 2 : 1).check();
  std::cout << node.listen_address() << std::endl;
  std::cin.get();
  return node.leave(30s) ? 0 : 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
