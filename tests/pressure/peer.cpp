// A node that hosts the type "sink" of worker.py, or a client. Both take commands from stdin and
// answer each with one line.
//
// usage: pressure_peer node NAME THREADS BUFFERED_MESSAGES [SEED]   (THREADS "none": hosts nothing)
//        pressure_peer client smart|simple ADDRESS
// commands: tell COUNT ENTITIES MICROSECONDS BYTES, flush MILLISECONDS, fill, stop, hurry, abort,
// exit
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <random>
#include <shardbus/shardbus.hpp>
#include <string>
#include <thread>
#include <type_traits>
#include <vector>

namespace {

using namespace std::chrono_literals;
using shardbus::Status;

struct Add {
  std::uint32_t sender = 0;
  std::uint64_t number = 0;  // increases
  std::uint32_t work_us = 0;
  std::string padding;
  MSGPACK_DEFINE_MAP(sender, number, work_us, padding)
};
struct Bounce {
  std::uint32_t hops = 0;
  std::string to;
  std::string back;
  MSGPACK_DEFINE_MAP(hops, to, back)
};
struct Large {
  std::size_t size = 0;
  MSGPACK_DEFINE_MAP(size)
};
struct Get {};
struct Fill {};

// Programs take this address, which an overload would make ambiguous.
static_assert(std::is_member_function_pointer_v<decltype(&shardbus::Client::stop)>);

// Tells a stuck entity until that fails.
Status fill(const shardbus::EntityRef& sink) {
  Status told;
  while (told) told = sink.tell_wait("add", Add{0, 0, 10'000'000, {}}, 200ms);
  return told;
}

struct State {
  std::uint64_t count = 0;
  std::uint64_t faults = 0;  // messages out of order, and refused tells
  std::map<std::uint32_t, std::uint64_t> last;
  MSGPACK_DEFINE_MAP(count, faults, last)
};

class Sink {
 public:
  void handle(const Add& add) {
    ++state_.count;
    state_.faults += std::exchange(state_.last[add.sender], add.number) >= add.number ? 1 : 0;
    const auto end = std::chrono::steady_clock::now() + std::chrono::microseconds(add.work_us);
    if (add.work_us >= 100) std::this_thread::sleep_until(end);
    while (std::chrono::steady_clock::now() < end) {
    }
  }
  void handle(const Bounce& bounce, shardbus::Context& context) {
    ++state_.count;
    if (bounce.hops == 0) return;
    const Bounce next{bounce.hops - 1, bounce.back, bounce.to};
    state_.faults += context.entity("sink", bounce.to).tell("bounce", next).ok() ? 0 : 1;
  }
  static std::string handle(const Fill&, shardbus::Context& context) {
    return fill(context.entity("sink", std::string(context.id()))).message();
  }
  static std::string handle(const Large& large) { return std::string(large.size, 'x'); }
  std::vector<std::uint64_t> handle(const Get&) const { return {state_.count, state_.faults}; }

  [[nodiscard]] const State& save() const { return state_; }
  void load(State state) { state_ = std::move(state); }

 private:
  State state_;
};

Status tell_many(const std::shared_ptr<shardbus::Messenger>& via) {
  static Add add{std::random_device()(), 0, 0, {}};
  std::uint64_t count = 0;
  std::uint64_t entities = 1;
  std::size_t bytes = 0;
  std::cin >> count >> entities >> add.work_us >> bytes;
  add.padding.assign(bytes, 'x');
  for (std::uint64_t i = 0; i < count; ++i) {
    ++add.number;
    const shardbus::EntityRef sink(via, "sink", "e" + std::to_string(i % entities));
    if (Status told = sink.tell_wait("add", add); !told) return told;
  }
  return {};
}

// Returns the last command.
std::string obey(const std::shared_ptr<shardbus::Messenger>& via,
                 const std::function<Status(std::chrono::milliseconds)>& flush) {
  std::string command;
  while (std::cin >> command && command != "stop" && command != "hurry" && command != "abort") {
    if (command == "exit") std::exit(EXIT_SUCCESS);  // NOLINT(concurrency-mt-unsafe): under test
    std::int64_t timeout = 0;
    if (command == "flush") std::cin >> timeout;
    const Status done = command == "flush"  ? flush(std::chrono::milliseconds(timeout))
                        : command == "fill" ? fill({via, "sink", "e0"})
                                            : tell_many(via);
    std::cout << (done ? "ok" : done.message()) << std::endl;
  }
  return command;
}

int run_node(const std::vector<std::string>& given) {
  using shardbus::on;
  const bool hosts = given.at(2) != "none";
  shardbus::NodeOptions options;
  options.name = given.at(1);
  options.listen = "127.0.0.1:0";
  options.workers = hosts ? static_cast<std::uint32_t>(std::stoul(given.at(2))) : 0;
  options.buffered_messages = static_cast<std::uint32_t>(std::stoul(given.at(3)));
  options.failure_timeout = options.stable_after = 20s;  // the machine is saturated
  options.seeds.assign(given.begin() + 4, given.end());
  shardbus::Node node = shardbus::Node::start(options).value();
  shardbus::TypeOptions type;
  type.shard_count = 4;
  if (hosts) {
    node.host<Sink>("sink", type, on<Add>("add"), on<Bounce>("bounce"), on<Large>("large"),
                    on<Get>("get"), on<Fill>("fill"))
        .check();
  }
  node.wait_ready(60s).check();
  std::cout << node.listen_address() << std::endl;
  const std::string last =
      obey(node.messenger(), [](std::chrono::milliseconds) { return Status(); });
  const Status left = node.leave(last == "hurry" ? 5s : 60s);
  if (!left) std::cerr << left.message() << std::endl;
  return left ? EXIT_SUCCESS : 6;
}

int run_client(const std::vector<std::string>& given) {
  shardbus::ClientOptions options;
  options.smart = given.at(1) == "smart";
  options.nodes.assign(given.begin() + 2, given.end());
  options.connect_timeout = 30s;
  shardbus::Client client = shardbus::Client::connect(options).value();
  std::cout << "connected" << std::endl;
  const auto flush = [&](std::chrono::milliseconds timeout) { return client.flush(timeout); };
  if (obey(client.messenger(), flush) == "abort") client.stop_within(100ms);
  return EXIT_SUCCESS;
}

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> given(arguments + 1, arguments + count);
  return given.at(0) == "node" ? run_node(given) : run_client(given);
}
