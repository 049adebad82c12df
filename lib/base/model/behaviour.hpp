// How a host wants the entities of a type to be run, and what a handler asks of the runtime.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "shardbus/durability.hpp"
#include "shardbus/lifecycle.hpp"
#include "shardbus/status.hpp"

namespace shardbus {

inline constexpr std::chrono::milliseconds kLongestDelay = std::chrono::hours(24 * 365);
inline constexpr std::chrono::milliseconds kLongestReminder = 100 * kLongestDelay;
inline constexpr std::size_t kTimerNameBytesMax = 128;

struct Behaviour {
  LifecycleOptions lifecycle{};
  std::uint32_t mailbox_messages = 1000;
  std::vector<MethodOptions> methods{};
  bool hooks = false;
  Persistence persistence = Persistence::none;
  DurabilityOptions durability{};
  bool remember = false;
  // What a worker has declared; see Profile.
  std::uint32_t version = 0;
  std::optional<std::vector<std::string>> handlers{};
  bool view = false;
  bool deactivation_hook = false;
  std::string description{};  // packed; see lib/wire/RELEASES.md
  bool activation_hook = false;
  std::optional<std::chrono::milliseconds> port_wait{};  // see shardbus/port_wait.hpp

  friend bool operator==(const Behaviour&, const Behaviour&) = default;
};

struct EntityType;
Behaviour behaviour_of(const EntityType& type);
// Sorted, and joined by commas.
std::string roles_of(const EntityType& type);

// Errors: invalid_argument, naming the option, its value and its range.
Status check_behaviour(const Behaviour& behaviour);

struct TimerSpec {
  std::string name;
  Duration delay{};
  Duration period{};  // 0: fires once
  std::string method{};
  std::string payload{};
};

struct Effect {
  enum class Kind : std::uint8_t { passivate, set_timer, cancel_timer, save, keep };  // wire format
  Kind kind = Kind::passivate;
  TimerSpec timer{};
};

// How a backend ended a turn. The numbers are wire format.
enum class TurnOutcome : std::uint8_t {
  done,
  failed,    // the handler threw and its callers were answered; or `save` failed
  skipped,   // did not start; the messages return to the mailbox
  inactive,  // the entity could not be activated; nobody was answered
  expired,   // did not start, because every deadline had passed
  refused,   // the handler answered its message with an error on purpose
};

constexpr bool has_run(TurnOutcome outcome) {
  return outcome == TurnOutcome::done || outcome == TurnOutcome::failed ||
         outcome == TurnOutcome::refused;
}

// An entity's memory of one operation id, as it moves with a shard.
struct SavedOperation {
  std::string entity;
  std::string id;
  std::uint64_t fingerprint = 0;
  Duration age{};
  Errc code = Errc::ok;
  std::string reply;  // the payload, or the text of an error
};

struct SavedTimer {
  std::string entity;
  TimerSpec timer;
};

struct ShardRecords {
  std::vector<SavedTimer> timers;
  std::vector<SavedOperation> operations;
};

}  // namespace shardbus
