// A player for one host: its slots, its fair queue and the times of its methods.
#include <deque>

#include "core/scheduler/fair_queue.hpp"
#include "core/scheduler/slots.hpp"
#include "golden/command.hpp"
#include "golden/players.hpp"

namespace shardbus::golden {

namespace {

// Each call is for another entity. After every command it prints the calls that are sent.
class SchedulerPlayer final : public Player {
 public:
  std::string play(const std::string& text) override {
    const Command command(text);
    for (int left = std::stoi(command.value("calls", "1")); left > 0; --left) apply(command);
    std::string sent;
    while (slots_.has_room() && !queue_.empty()) {
      const Call& call = *queue_.pop([](core::Flow) { return true; });
      Method& method = methods_[call.method];
      const Duration cost = method.times.cost(command.now, slots_.horizon());
      method.sent.push_back(slots_.take(cost, true));
      queue_.charge(cost);
      sent += " " + call.method;
    }
    return sent.empty() ? sent : "send" + sent + "\n";
  }

 private:
  struct Call {
    std::string method;
    core::FairQueue<Call>::Place place;
  };
  struct Method {
    core::TimeEstimate times;
    std::deque<core::Slots::Claim> sent;
  };

  void apply(const Command& command) {
    const auto number = [&](const char* key) {
      return static_cast<std::uint32_t>(std::stoul(command.value(key, "0")));
    };
    if (command.verb == "host") {
      slots_ = core::Slots(number("slots"));
    } else if (command.verb == "round_trip") {
      slots_.on_round_trip(std::chrono::milliseconds(number("ms")));
    } else if (command.verb == "end") {
      Method& method = methods_.at(command.words.at(0));
      slots_.release(method.sent.at(0));
      method.sent.pop_front();
      method.times.add(command.now, std::chrono::milliseconds(number("ms")), slots_.horizon());
    } else if (command.verb == "ask" || command.verb == "tell") {
      Call& call = calls_.emplace_back();
      call.method = command.words.at(0);
      const auto of = command.verb == "ask" ? core::WorkClass::ask : core::WorkClass::background;
      queue_.join(call.place, call, {number("type"), of});
    } else {
      throw std::invalid_argument(command.verb);
    }
  }

  core::Slots slots_;
  core::FairQueue<Call> queue_;
  std::deque<Call> calls_;
  std::map<std::string, Method> methods_;
};

}  // namespace

std::unique_ptr<Player> make_scheduler_player() {
  return std::make_unique<SchedulerPlayer>();
}

}  // namespace shardbus::golden
