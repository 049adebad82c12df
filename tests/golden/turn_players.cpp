// Players for the entity state machine and the output queue.
#include "core/entity/entity_state.hpp"
#include "core/output/output_queue.hpp"
#include "golden/command.hpp"
#include "golden/players.hpp"

namespace shardbus::golden {

namespace {

using core::EntityState;

// The words `message` and `draining` describe the entity's surroundings after the event.
class EntityPlayer final : public Player {
 public:
  std::string play(const std::string& text) override {
    static constexpr std::array kPhases{"inactive", "starting", "active", "stopping"};
    static constexpr std::array kSteps{"wait", "activate", "invoke", "deactivate"};
    static constexpr std::array kReasons{"moved", "idle", "evicted", "requested", "failed"};
    const Command command(text);
    apply(command);
    const bool message = std::ranges::count(command.words, "message") > 0;
    const bool draining = std::ranges::count(command.words, "draining") > 0;
    const core::Step step = state_.next(
        life_, {message && state_.admits(MethodAccess::exclusive), !message, draining, true},
        command.now);
    std::string out = kPhases.at(static_cast<std::size_t>(life_.phase()));
    if (state_.dormant()) out += " dormant";
    if (state_.saved()) out += " saved";
    out.append(" -> ").append(kSteps.at(static_cast<std::size_t>(step)));
    if (step == core::Step::deactivate)
      out.append(" ").append(kReasons.at(static_cast<std::size_t>(state_.stop_reason(draining))));
    return out + "\n";
  }

 private:
  void apply(const Command& command) {
    const auto bytes = std::make_shared<const std::string>("state");
    const std::map<std::string, std::function<void()>> events{
        {"look", [] {}},
        {"begin", [&] { EntityState::begin(life_, core::Phase::starting); }},
        {"activated", [&] { state_.on_activated(life_); }},
        {"open", [&] { state_.on_turn_opened(MethodAccess::exclusive); }},
        {"close", [&] { state_.on_turn_closed(MethodAccess::exclusive); }},
        {"idle", [&] { state_.request_stop(EntityState::Stop::when_idle, StopReason::idle); }},
        {"used", [&] { state_.on_used(); }},
        {"fail", [&] { state_.request_stop(EntityState::Stop::before_next, StopReason::failed); }},
        {"back_off", [&] { state_.back_off(life_, {}, command.now); }},
        {"stopping", [&] { state_.on_stopping(life_); }},
        {"end", [&] { EntityState::end(life_, &state_); }},
        {"kept", [&] { state_.on_kept(); }},
        {"arrived", [&] { state_.on_arrived(life_, bytes); }},
        {"loaded", [&] { state_.on_loaded(true); }},
        {"load_failed", [&] { state_.on_load_failed(); }},
    };
    events.at(command.verb)();
  }

  core::Life life_;
  EntityState state_;
};

class OutputPlayer final : public Player {
 public:
  std::string play(const std::string& text) override {
    const Command command(text);
    const core::Barrier barrier =
        std::stoull(command.value("commit", std::to_string(queue_.last_write())));
    std::string out;
    if (command.verb == "open") return "commit " + std::to_string(queue_.open()) + "\n";
    if (command.verb == "write") {
      queue_.on_write(barrier);
    } else if (command.verb == "lease_ended") {
      queue_.on_lease_ended();
    } else if (command.verb == "send") {
      if (barrier == 0) return "out " + command.words.at(0) + "\n";
      queue_.hold(barrier, command.words.at(0));
    } else if (command.verb == "end") {
      for (const std::string& output : queue_.end(barrier)) out += "out " + output + "\n";
    } else {
      throw std::invalid_argument(text);
    }
    return out;
  }

 private:
  core::OutputQueue<std::string> queue_;
};

}  // namespace

std::unique_ptr<Player> make_entity_player() {
  return std::make_unique<EntityPlayer>();
}

std::unique_ptr<Player> make_output_player() {
  return std::make_unique<OutputPlayer>();
}

}  // namespace shardbus::golden
