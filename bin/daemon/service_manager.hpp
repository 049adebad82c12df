// Tells systemd the daemon's state through NOTIFY_SOCKET, as sd_notify does.
#pragma once

#include <cstdint>
#include <mutex>
#include <shardbus/options.hpp>
#include <string>

namespace shardbusd {

// Does nothing if the variable is not set. It never blocks; a failure is logged. Threads: any.
class ServiceManager {
 public:
  explicit ServiceManager(shardbus::LogSink log);

  void ready();
  // A reload is reported only between `ready` and `stopping`: its end would claim readiness.
  void reloading();
  void reloaded();
  void stopping();

 private:
  enum class State : std::uint8_t { starting, ready, reloading, stopping };
  void advance(State from, State to, const std::string& message);
  void send(const std::string& message) const;

  shardbus::LogSink log_;
  std::string socket_;
  std::mutex mutex_;
  State state_ = State::starting;
};

}  // namespace shardbusd
