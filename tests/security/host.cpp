// An application that embeds a node, for faults that shardbusd cannot have.
//
// security_host FREE_DESCRIPTORS [LISTEN ADVERTISE SEED] starts a node with that many descriptors
// left ("all": no limit) and prints its address, or the name of the error. Then it reads commands
// from standard input and answers each with one line.
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "shardbus/shardbus.hpp"

namespace {

using namespace std::chrono_literals;
using shardbus::Node;

std::atomic<std::int64_t> clock_shift{0};  // seconds
std::atomic<std::uint64_t> signals{0};
std::atomic<std::uint64_t> asks_ended{0};
std::atomic<bool> stalled{false};

struct Stall {};

// Its handler runs inline, so the node reads nothing until the command "resume".
struct Gate {
  void handle(const Stall& /*message*/) const {
    stalled = true;
    stalled.notify_all();
    stalled.wait(true);
  }
};

void count_signal(int /*number*/) {
  ++signals;
}

// Returns the descriptors that it has taken.
std::vector<int> leave_free(std::size_t count) {
  const rlimit limit{256, 256};
  setrlimit(RLIMIT_NOFILE, &limit);
  std::vector<int> taken;
  for (int next = dup(0); next >= 0; next = dup(0)) taken.push_back(next);
  for (; count > 0; --count, taken.pop_back()) close(taken.back());
  return taken;
}

// Blocking asks, which poll on this thread, through the node and through a new client.
std::string add_up(const Node& node, std::uint64_t count) {
  auto client = shardbus::Client::connect({.nodes = {node.listen_address()}});
  if (!client) return client.error().message();
  const std::map<std::string, int> one{{"amount", 1}};
  std::uint64_t total = 0;
  for (std::uint64_t i = 0; i < count; ++i) {
    const auto counter = i % 2 == 0 ? node.entity("counter", "c") : client->entity("counter", "c");
    const auto reply = counter.ask<std::uint64_t>("add", one, 20s);
    if (!reply) return reply.error().message();
    total = *reply;
  }
  return std::to_string(total);
}

// The child prints what its descriptors are.
void fork_and_exec() {
  const pid_t child = fork();
  if (child == 0) {
    execl("/bin/sh", "sh", "-c", "echo $(readlink /proc/$$/fd/*)", nullptr);
    _exit(EXIT_FAILURE);
  }
  waitpid(child, nullptr, 0);
}

std::string obey(std::optional<Node>& node, const std::string& command, std::int64_t number) {
  if (command == "add") return add_up(*node, static_cast<std::uint64_t>(number));
  if (command == "signals") return std::to_string(signals);
  if (command == "ended") return std::to_string(asks_ended);
  if (command == "clock") {
    clock_shift = number;
  } else if (command == "stalled") {
    stalled.wait(false);
  } else if (command == "resume") {
    stalled = false;
    stalled.notify_all();
  } else if (command == "ask") {
    for (std::int64_t i = 0; i < number; ++i) {
      node->entity("echo", std::to_string(i)).ask<void>("echo", i, 600s, [](const auto&) {
        ++asks_ended;
      });
    }
  } else if (command == "stop") {
    node->stop();
  } else if (command == "destroy") {
    node.reset();
  } else {
    return "unknown command";
  }
  return "ok";
}

}  // namespace

// Takes the place of the C library's function, so that only this process sees the clock jump.
extern "C" __attribute__((visibility("default"))) int clock_gettime(clockid_t clock,
                                                                    timespec* time) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  if (clock == CLOCK_REALTIME) time->tv_sec += clock_shift;
  return result;
}

int main(int count, char** arguments) {
  const std::vector<std::string> given(arguments + 1, arguments + count);
  static std::optional<Node> node;  // it outlives main, and statics that the library makes later
  struct sigaction action {};
  action.sa_handler = count_signal;  // without SA_RESTART
  sigaction(SIGUSR1, &action, nullptr);
  std::ios::sync_with_stdio(false);  // unlike stdio, the streams repeat an interrupted read

  shardbus::NodeOptions options{.name = "host", .listen = "127.0.0.1:0"};
  options.failure_timeout = options.stable_after = 60s;
  options.death_proof = false;
  if (given.size() == 4) {
    options.listen = given[1];
    options.advertise = given[2];
    options.seeds = {given[3]};
  }
  const auto taken = given.at(0) == "all" ? std::vector<int>() : leave_free(std::stoul(given[0]));
  auto started = Node::start(options);
  for (const int descriptor : taken) close(descriptor);
  if (!started) {
    std::cout << started.error().message() << std::endl;
    return EXIT_SUCCESS;
  }
  node = std::move(*started);
  node->host<Gate>("gate", shardbus::on<Stall>("stall")).check();
  node->wait_ready(60s).check();
  std::cout << node->listen_address() << std::endl;

  std::string command;
  for (std::int64_t number = 0; std::cin >> command >> number;) {
    if (command == "fork") {
      fork_and_exec();
    } else {
      std::cout << obey(node, command, number) << std::endl;
    }
  }
  return EXIT_SUCCESS;
}
