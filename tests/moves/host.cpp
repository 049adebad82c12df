// A node that hosts the type "blob" of worker.py. It leaves at the first line on stdin.
//
// usage: moves_host NAME THREADS MAX_STATE_BYTES LEAVE_MS LISTEN ADVERTISE [SEED]
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <numeric>
#include <shardbus/shardbus.hpp>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace {

std::string node_name;

struct Fill {
  std::size_t size = 0;
  std::size_t numbers = 0;
  bool save_fails = false;
  std::string load_fails;  // on this node; "*": everywhere
  MSGPACK_DEFINE_MAP(size, numbers, save_fails, load_fails)
};
struct Check {};
struct Hang {};

struct State {
  Fill fill;
  std::string data;
  std::vector<std::uint32_t> numbers;
  MSGPACK_DEFINE_MAP(fill, data, numbers)
};

class Blob {
 public:
  void handle(const Fill& fill) {
    state_ = {fill, std::string(fill.size, '\0'), std::vector<std::uint32_t>(fill.numbers)};
    for (std::size_t i = 0; i < fill.size; ++i) state_.data[i] = byte_at(i);
    std::iota(state_.numbers.begin(), state_.numbers.end(), 0U);
  }
  // How many bytes and numbers are right.
  std::vector<std::size_t> handle(const Check&) const {
    std::vector<std::size_t> right(2);
    for (std::size_t i = 0; i < state_.data.size(); ++i) right[0] += state_.data[i] == byte_at(i);
    for (std::size_t i = 0; i < state_.numbers.size(); ++i) right[1] += state_.numbers[i] == i;
    return right;
  }
  static void handle(const Hang&) {
    std::cerr << "hanging" << std::endl;
    std::this_thread::sleep_for(std::chrono::seconds(4));  // `leave` joins the handler threads
  }

  [[nodiscard]] const State& save() const {
    if (state_.fill.save_fails) throw std::runtime_error("the disk is on fire");
    return state_;
  }
  void load(State state) {
    if (state.fill.load_fails == "*" || state.fill.load_fails == node_name)
      throw std::runtime_error("an unknown format");
    state_ = std::move(state);
  }

 private:
  static char byte_at(std::size_t index) { return static_cast<char>(index % 251); }
  State state_;
};

}  // namespace

int main(int count, char** arguments) {
  using shardbus::on;
  const std::vector<std::string> given(arguments + 1, arguments + count);
  shardbus::NodeOptions options;
  options.name = node_name = given.at(0);
  options.workers = static_cast<std::uint32_t>(std::stoul(given.at(1)));
  options.max_state_bytes = std::stoull(given.at(2));
  // Touching hundreds of megabytes can stall a busy machine for seconds.
  options.failure_timeout = options.stable_after = std::chrono::seconds(20);
  options.listen = given.at(4);
  options.advertise = given.at(5);
  options.seeds.assign(given.begin() + 6, given.end());
  shardbus::Node node = shardbus::Node::start(options).value();
  shardbus::TypeOptions type;
  type.shard_count = 4;
  node.host<Blob>("blob", type, on<Fill>("fill"), on<Check>("check"), on<Hang>("hang")).check();
  node.wait_ready(std::chrono::seconds(60)).check();
  std::cout << node.listen_address() << std::endl;
  std::string line;
  std::getline(std::cin, line);
  const shardbus::Status left = node.leave(std::chrono::milliseconds(std::stoul(given.at(3))));
  if (!left) std::cerr << "leaving the cluster: " << left.message() << std::endl;
  return left ? EXIT_SUCCESS : 6;
}
