// SIGHUP. It has its own thread, so it never counts as a stop signal and never delays one.
#pragma once

#include <atomic>
#include <functional>
#include <thread>

namespace shardbusd {

// Call it first in main(). A SIGHUP then stays pending until there is a `Hangups`.
void block_hangups();

// Calls `reload` after each SIGHUP; those that arrive during a call cause one more.
// The destructor waits for a call in progress.
class Hangups {
 public:
  explicit Hangups(std::function<void()> reload);
  ~Hangups();
  Hangups(const Hangups&) = delete;
  Hangups& operator=(const Hangups&) = delete;

 private:
  std::atomic<bool> ended_ = false;
  std::thread thread_;
};

}  // namespace shardbusd
