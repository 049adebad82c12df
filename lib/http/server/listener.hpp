// A listening TCP socket.
#pragma once

#include <unistd.h>

#include <string>
#include <utility>

#include "shardbus/status.hpp"

namespace shardbus::http {

class Descriptor {
 public:
  explicit Descriptor(int number = -1) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }
  [[nodiscard]] int get() const { return number_; }
  // Another owner will close it.
  void release() { number_ = -1; }

 private:
  int number_;
};

struct Listener {
  Descriptor socket;  // does not block
  std::string url;
};

// `address`: as for NodeOptions::listen.
// Errors: bad_address, address_in_use, exhausted.
Result<Listener> listen_at(const std::string& address);

}  // namespace shardbus::http
