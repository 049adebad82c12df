// The state machine of one entity. A turn is one activation, invocation or deactivation.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "base/invariant.hpp"
#include "base/time.hpp"
#include "shardbus/lifecycle.hpp"

namespace shardbus::core {

enum class Phase : std::uint8_t { inactive, starting, active, stopping };
enum class Step : std::uint8_t { wait, activate, invoke, deactivate };

// The part of its state that an idle entity keeps.
class Life {
 public:
  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] bool has_failed() const { return failures_ > 0; }

 private:
  friend class EntityState;
  Phase phase_ = Phase::inactive;
  std::uint8_t failures_ = 0;  // consecutive, for the restart backoff
};

// The only writer of an entity's state, including its Life. An entity has one activation at a time,
// stops only after its turns have ended, and keeps a saved state until that is loaded or given up.
class EntityState {
 public:
  using Bytes = std::shared_ptr<const std::string>;
  // What its host is doing with it.
  enum class Host : std::uint8_t {
    ready,
    executing,    // its code is running in this process, or waits for a thread
    interrupted,  // its worker skips every turn until it is deactivated
  };
  // Its object while a move is undecided. In the last two it is dormant: an activation resumes it.
  enum class Object : std::uint8_t { none, to_load, loaded, kept };
  enum class Stop : std::uint8_t { none, when_idle, before_next };

  struct Facts {
    bool has_message = false;          // one that its turns admit
    bool idle = false;                 // at most ticks are queued
    bool draining = false;             // its shard is leaving its host
    bool separate_activation = false;  // the first invocation cannot activate it
  };
  [[nodiscard]] Step next(Life life, Facts facts, Time now) const;

  // --- the phase; these need no EntityState, which only a busy entity has ---
  static void begin(Life& life, Phase phase) {
    invariant(life.phase_ == Phase::inactive, "an entity has one activation at a time");
    life.phase_ = phase;
  }
  static void end(Life& life, EntityState* state);
  static void on_success(Life& life) { life.failures_ = 0; }

  // --- turns ---
  void on_turn_opened(MethodAccess access) { ++turns_[static_cast<std::size_t>(access)]; }
  void on_turn_closed(MethodAccess access) {
    invariant(turns_[static_cast<std::size_t>(access)]-- > 0, "a turn ends once");
  }
  void set_host(Host host) { host_ = host; }
  void on_activated(Life& life);
  void on_stopping(Life& life) const;
  static void on_stop_skipped(Life& life);
  // The most severe reason wins.
  void request_stop(Stop when, StopReason reason);
  void on_used() {
    if (stop_ == Stop::when_idle) stop_ = Stop::none;
  }
  void back_off(Life& life, const LifecycleOptions& options, Time now);

  // --- moves ---
  void set_saved(Bytes saved) { saved_ = std::move(saved); }
  void set_has_timers(bool any) { has_timers_ = any; }
  // Its state must load before the shard is accepted.
  void on_arrived(Life life, Bytes saved);
  void on_loaded(bool loaded) { object_ = loaded ? Object::loaded : Object::none; }
  void on_kept() { object_ = Object::kept; }
  void on_fault(std::string_view why) { fault_ = std::make_shared<const std::string>(why); }
  void on_load_failed() { load_failed_ = true; }
  // Both return whether there was one.
  bool drop_object();
  bool drop_saved();

  [[nodiscard]] bool admits(MethodAccess access) const {
    return access == MethodAccess::reentrant ||
           (turns_[0] == 0 && (access == MethodAccess::read_only || turns_[1] == 0));
  }
  [[nodiscard]] Host host() const { return host_; }
  [[nodiscard]] Object object() const { return object_; }
  [[nodiscard]] Stop stop() const { return stop_; }
  [[nodiscard]] bool must_stop() const { return stop_ == Stop::before_next; }
  // A shard that drains takes along the entities that were only idle.
  [[nodiscard]] StopReason stop_reason(bool draining) const {
    return must_stop() || !draining ? reason_ : StopReason::moved;
  }
  [[nodiscard]] bool dormant() const { return object_ >= Object::loaded; }
  // From a move, and not activated since.
  [[nodiscard]] bool arrived() const { return saved_ != nullptr || has_timers_ || dormant(); }
  [[nodiscard]] bool load_failed() const { return load_failed_; }
  [[nodiscard]] const Bytes& saved() const { return saved_; }
  [[nodiscard]] const Bytes& fault() const { return fault_; }  // of saving or loading for a move
  [[nodiscard]] Time restart_at() const { return restart_at_; }

 private:
  [[nodiscard]] bool busy() const { return turns_[0] + turns_[1] + turns_[2] > 0; }

  std::array<std::uint32_t, 3> turns_{};  // in progress, by MethodAccess
  Host host_ = Host::ready;
  Object object_ = Object::none;
  Stop stop_ = Stop::none;
  StopReason reason_ = StopReason::moved;
  bool has_timers_ = false, load_failed_ = false;
  Bytes saved_, fault_;
  Time restart_at_{};
};

// `failures`: consecutive ones, including this one.
Duration restart_delay(const LifecycleOptions& options, std::uint32_t failures);

}  // namespace shardbus::core
