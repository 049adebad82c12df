// A program that embeds a node, with one scenario for each statement of lib/docs/cpp/process.md.
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <functional>
#include <map>
// As Qt defines them.
#define emit            // NOLINT(readability-identifier-naming)
#define slots           // NOLINT(readability-identifier-naming)
#define signals public  // NOLINT(readability-identifier-naming)
#include <shardbus/gateway.hpp>
#include <shardbus/shardbus.hpp>

namespace {

using namespace std::chrono_literals;
using shardbus::on;

struct Crash {};
struct Block {};

struct Guest {
  int handle(const int& amount) { return total += amount; }
  static void handle(const Crash& /*message*/) { (void)std::raise(SIGSEGV); }
  static shardbus::Task<int> handle(const Block& /*message*/, shardbus::Context& context) {
    co_return co_await context.blocking([] { return 7; });
  }
  int total = 0;
};

shardbus::Node start(shardbus::NodeOptions options = {}) {
  options.listen = "tcp://127.0.0.1:0";
  options.run_on_caller = false;
  auto node = shardbus::Node::start(options).value();
  node.host<Guest>("guest", {.shard_count = 1}, on<int>("add"), on<Crash>("crash"),
                   on<Block>("block").read_only())
      .check();
  node.wait_ready(30s).check();
  return node;
}

void ask(const auto& caller, const char* method, const auto& message) {
  std::cout << caller.entity("guest", "a").template ask<int>(method, message, 10s) << std::endl;
}

void crash() {
  (void)std::signal(SIGSEGV, [](int /*signal*/) { _exit(42); });
  ask(start({.workers = 1}), "crash", Crash{});
}

void throw_in_the_log() {
  const auto sink = [](auto... /*line*/) { throw std::runtime_error("the disk is full"); };
  ask(start({.log = sink}), "add", 1);
}

void set_stack_size(std::size_t bytes) {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, bytes);
  pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

void run_out_of_threads() {
  const auto node = start();
  set_stack_size(std::size_t{1} << 60);
  ask(node, "block", Block{});
  set_stack_size(std::size_t{8} << 20);
  ask(node, "block", Block{});
}

// The child returns from `main`, so that it runs the destructors and the exit handlers too.
void use_after_fork(bool reconnects) {
  auto node = start();
  const shardbus::ClientOptions options{.nodes = {node.listen_address()}};
  const auto client = shardbus::Client::connect(options).value();
  auto watch = client.entity("guest", "a").watch<int>("block");
  while (watch.next(50ms)) {  // until a poll stays open
  }
#ifdef WITH_HTTP
  const auto gateway = shardbus::Gateway::start(node, {.listen = "127.0.0.1:0"}).value();
  const auto endpoint = shardbus::HttpEndpoint::start(node, {.listen = "127.0.0.1:0"}).value();
#endif
  ask(client, "add", 1);
  if (const pid_t child = fork(); child != 0) {
    int status = 0;
    waitpid(child, &status, 0);
    std::cout << "child " << status << '\n';
    return ask(client, "add", 1);
  }
  alarm(20);
  if (reconnects) return ask(shardbus::Client::connect(options).value(), "add", 10);
  ask(client, "add", 10);
  ask(node, "add", 10);
  std::cout << client.entity("guest", "a").tell("add", 10) << '\n'
            << client.flush() << '\n'
            << client.entity("guest", "a").with_retry().ask<int>("add", 10) << '\n'
            << watch.next() << '\n'
            << node.wait_ready(10s) << '\n'
            << node.leave(10s) << '\n';
}

// The test looks at the process before, while and after it has a node and a client.
void be_inspected() {
  const auto pause = [] {
    std::cout << std::endl;
    std::cin.ignore();
  };
  pause();
  {
    const auto node = start({.workers = 2});
    const auto client = shardbus::Client::connect({.nodes = {node.listen_address()}}).value();
    client.entity("guest", "a").ask<int>("block", Block{}, 10s).value();
    pause();
  }
  pause();
}

void exit_while_running() {
  const auto node = start({.workers = 2});
  const auto client = shardbus::Client::connect({.nodes = {node.listen_address()}}).value();
  client.entity("guest", "a").tell("add", 1).check();
  std::exit(3);
}

}  // namespace

int main(int /*count*/, char** words) {
  const std::map<std::string, std::function<void()>> scenarios{
      {"crash", crash},
      {"log", throw_in_the_log},
      {"threads", run_out_of_threads},
      {"fork", [] { use_after_fork(false); }},
      {"reconnect", [] { use_after_fork(true); }},
      {"inspect", be_inspected},
      {"exit", exit_while_running}};
  scenarios.at(words[1])();
}
