// What the C++ tests of this folder set up: records of the mock name server, and listening sockets.
#pragma once

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <stdexcept>
#include <string>
#include <utility>

#include "transport/ip_address.hpp"
#include "transport/now.hpp"

namespace shardbus::transport {

// See mock_dns.cpp. Its end releases the lookups that are stalled.
class MockDns {
 public:
  MockDns() { std::filesystem::create_directories(folder()); }
  ~MockDns() {
    std::error_code ignored;  // a released lookup may still write there
    std::filesystem::remove_all(folder(), ignored);
  }
  MockDns(const MockDns&) = delete;
  MockDns& operator=(const MockDns&) = delete;

  void set(const std::string& name, const std::string& records) const {
    std::ofstream(folder() + "/next") << records;
    std::filesystem::rename(folder() + "/next", folder() + "/" + name);
  }
  static const std::string& folder() {
    static const std::string kFolder = [] {
      std::string path = testing::TempDir() + "mock_dns_" + std::to_string(getpid());
      setenv("MOCK_DNS", path.c_str(), 1);
      return path;
    }();
    return kFolder;
  }
};

// A TCP port that accepts connections and says nothing.
class Listener {
 public:
  explicit Listener(const std::string& host, std::uint16_t port = 0, int backlog = 64)
      : address_(socket_address(host, port).value()),
        descriptor_(::socket(address_.family(), SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    if (::bind(descriptor_, address_.get(), address_.size) != 0 ||
        ::listen(descriptor_, backlog) != 0 ||
        ::getsockname(descriptor_, address_.get(), &address_.size) != 0)
      throw std::runtime_error("cannot listen on " + host);
  }
  ~Listener() { close(); }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  // With a backlog of 0, one connection fills the queue and the kernel drops all further SYNs.
  void drop_packets() {
    filler_ = ::socket(address_.family(), SOCK_STREAM | SOCK_CLOEXEC, 0);
    ASSERT_EQ(::connect(filler_, address_.get(), address_.size), 0);
  }
  void close() {
    if (filler_ >= 0) ::close(std::exchange(filler_, -1));
    if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
  }
  [[nodiscard]] std::uint16_t port() const {
    return ntohs(reinterpret_cast<const sockaddr_in*>(address_.get())->sin_port);
  }

 private:
  SocketAddress address_;
  int descriptor_;
  int filler_ = -1;
};

// Calls `step` until it returns true; false if that takes longer than `patience`.
inline bool eventually(const std::function<bool()>& step,
                       Duration patience = std::chrono::seconds(20)) {
  for (const Time end = now() + patience; now() < end; ::poll(nullptr, 0, 1)) {
    if (step()) return true;
  }
  return false;
}

}  // namespace shardbus::transport
