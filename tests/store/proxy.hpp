// A TCP proxy on loopback that loses data on demand.
#pragma once

#include <atomic>
#include <string>
#include <thread>

namespace shardbus::store::test {

class Proxy {
 public:
  enum class Mode : std::uint8_t {
    forward,
    black_hole,
    cut_reply,  // closes a connection instead of passing on the reply to a request with kMark
    hold_sync,  // keeps back the message that ends such a request, like a client paused there
  };
  static constexpr const char* kMark = "marked request";

  explicit Proxy(int target_port);
  ~Proxy();
  Proxy(const Proxy&) = delete;
  Proxy& operator=(const Proxy&) = delete;

  [[nodiscard]] int port() const { return port_; }
  void set(Mode mode) { mode_ = mode; }

 private:
  void serve();
  void relay(int client, int target);

  int target_port_;
  int listener_;
  int port_ = 0;
  std::atomic<Mode> mode_ = Mode::forward;
  std::thread thread_;
};

}  // namespace shardbus::store::test
