// The conformance runner of the C++ API.
#include <sodium.h>

#include <cstdlib>
#include <exception>
#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include "caller.hpp"
#include "host.hpp"
#include "lines.hpp"
#include "model.hpp"

namespace conformance {
namespace {

class Runner {
 public:
  // A client keeps the order of one thread's messages only, so all asks and tells start on the
  // calling thread. Other commands get their own.
  void start(Json command) {
    if (command.at("do") == "ask" || command.at("do") == "enqueue" || command.at("do") == "tell") return perform(command);
    std::thread([this, own = std::move(command)] { perform(own); }).detach();
  }

 private:
  void perform(const Json& command) {
    try {
      if (command.at("do") == "ask") return caller_.start_ask(command);
      if (command.at("do") == "enqueue") return caller_.start_enqueue(command);
      write_result(command, wait_for(command));
    } catch (const shardbus::ResultError& error) {
      write_result(command, result_of(error.status()));
    } catch (const std::exception& error) {
      write_result(command, {{"error", "runner"}, {"text", error.what()}});
    }
  }

  Json wait_for(const Json& command) {
    const std::string action = command.at("do");
    if (action == "connect") return caller_.connect(command);
    if (action == "close") return caller_.close(command);
    if (action == "tell") return caller_.tell(command);
    if (action == "flush") return caller_.flush(command);
    if (action == "load") return caller_.load(command);
    if (action == "read") return caller_.read(command);
    if (action == "host") return host_.host(command);
    if (action == "stop") return host_.stop(command);
    if (action != "open") throw std::invalid_argument("the C++ runner has no command " + action);
    open_gate(command.at("name"));
    return Json::object();
  }

  Caller caller_;
  Host host_;
};

}  // namespace
}  // namespace conformance

int main() {
  if (sodium_init() < 0) return EXIT_FAILURE;
  std::ios::sync_with_stdio(false);  // lines have megabytes
  std::cin.tie(nullptr);             // or reading would flush stdout without its lock
  conformance::Runner runner;
  for (std::string line; std::getline(std::cin, line);) {
    runner.start(conformance::parse_command(line));
  }
  std::_Exit(EXIT_SUCCESS);  // commands may still be running
}
