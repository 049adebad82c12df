// Sends one ask to each of many ids through max_active = 100,000, from a client over TCP. Fails if
// a reply is missing, or if memory grows by 15% after the limit was reached. Usage: bench_churn IDS
// HANDLER_THREADS
#include <unistd.h>
#include <atomic>
#include <fstream>
#include <iostream>
#include <latch>

#include "shardbus/shardbus.hpp"

namespace {

struct Visit {};
struct Visited {
  int handle(const Visit& /*message*/) { return ++visits; }
  int visits = 0;
};

double resident_mb() {
  double total = 0;
  double resident = 0;
  std::ifstream("/proc/self/statm") >> total >> resident;
  return resident * static_cast<double>(sysconf(_SC_PAGESIZE)) / 1e6;
}

}  // namespace

int main(int argc, char** argv) try {
  using namespace shardbus;
  if (argc != 3) throw std::invalid_argument("usage: bench_churn IDS HANDLER_THREADS");
  constexpr long kWindow = 2000;
  constexpr long kWarm = 400'000;
  const long ids = std::max(std::stol(argv[1]) / kWindow * kWindow, kWarm);
  const auto threads = static_cast<std::uint32_t>(std::stoul(argv[2]));
  Node node = Node::start({.listen = "tcp://127.0.0.1:0", .workers = threads}).value();
  node.host<Visited>("page", {.lifecycle = {.max_active = 100'000}}, on<Visit>("visit")).check();
  node.wait_ready(milliseconds(30'000)).check();
  const Client client = Client::connect({.nodes = {node.listen_address()}}).value();

  std::atomic<long> answered{0};
  double warm = 0;
  double peak = 0;
  for (long sent = 0; sent < ids;) {
    const auto window = std::make_shared<std::latch>(kWindow);
    for (const long end = sent + kWindow; sent < end; ++sent) {
      client.entity("page", "id-" + std::to_string(sent))
          .ask<int>("visit", Visit{}, milliseconds(30'000), [&, window](const Result<int>& visits) {
            answered += visits.value_or(0);
            window->count_down();
          });
    }
    window->wait();
    peak = std::max(peak, resident_mb());
    if (sent == kWarm) warm = peak;
  }
  std::cout << answered << " of " << ids << " answered; resident " << warm << " MB after " << kWarm
            << " ids, peak " << peak << " MB\n";
  return answered == ids && peak < 1.15 * warm ? 0 : 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
