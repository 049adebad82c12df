// Which Unix socket stands beside a TCP port, and for whom.
#include "transport/unix_socket.hpp"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <cstring>

#include "transport/router.hpp"

namespace shardbus::transport {
namespace {

constexpr uid_t kNobody = 65534;

class UnixSocket : public testing::Test {
 protected:
  Router bound(const std::string& endpoint) {
    auto router = Router::bind(context_, endpoint, 1000, "");
    EXPECT_TRUE(router);
    return std::move(*router);
  }
  static std::string port_of(const Router& router) {
    return router.endpoint().substr(router.endpoint().rfind(':'));
  }

  ZmqContext context_;
};

TEST_F(UnixSocket, StandsBesideThePortWhileItIsHeld) {
  Router router = bound("tcp://127.0.0.1:*");
  const std::string endpoint = router.endpoint();
  EXPECT_EQ(nearest(endpoint), endpoint);
  router.open_unix_socket();
  EXPECT_EQ(nearest(endpoint), unix_socket_of(endpoint));
  router.close();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (nearest(endpoint) != endpoint) {  // the I/O thread closes it a little later
    ASSERT_LT(std::chrono::steady_clock::now(), deadline);
  }
}

TEST_F(UnixSocket, IsOnlyForTheAddressThatItsProcessHolds) {
  Router router = bound("tcp://127.0.0.1:*");
  router.open_unix_socket();
  const std::string other = "tcp://127.0.0.2" + port_of(router);
  EXPECT_EQ(nearest(other), other);
}

TEST_F(UnixSocket, OfAPortOnAllAddressesIsForThoseOfThisMachine) {
  Router router = bound("tcp://0.0.0.0:*");
  router.open_unix_socket();
  EXPECT_EQ(nearest("tcp://127.0.0.1" + port_of(router)), unix_socket_of(router.endpoint()));
  const std::string elsewhere = "tcp://192.0.2.1" + port_of(router);  // RFC 5737: nobody's
  EXPECT_EQ(nearest(elsewhere), elsewhere);
}

TEST_F(UnixSocket, WhatIsNoAddressStaysAsItIs) {
  for (const char* text : {"", "tcp://", "tcp://a.example:1", "tcp://[::1]:7400", "inproc://x"}) {
    EXPECT_EQ(nearest(text), text);
  }
  EXPECT_EQ(unix_socket_of("inproc://x"), "");
}

// A process of another user that listens at an abstract name while this lives.
class Stranger {
 public:
  Stranger(uid_t user, const std::string& name) {
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, line_), 0);
    child_ = fork();
    if (child_ == 0) listen_at(user, name);
    close(line_[1]);
    char answer = 'n';
    EXPECT_EQ(read(line_[0], &answer, 1), 1);
    EXPECT_EQ(answer, 'y');
  }
  ~Stranger() {
    close(line_[0]);
    EXPECT_EQ(waitpid(child_, nullptr, 0), child_);
  }
  Stranger(const Stranger&) = delete;
  Stranger& operator=(const Stranger&) = delete;

 private:
  [[noreturn]] void listen_at(uid_t user, const std::string& name) const {
    close(line_[0]);
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path + 1, name.data(), name.size());
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
    const int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    const bool good = setuid(user) == 0 &&
                      bind(listener, reinterpret_cast<const sockaddr*>(&address), size) == 0 &&
                      listen(listener, 8) == 0;
    char byte = good ? 'y' : 'n';
    (void)!write(line_[1], &byte, 1);
    (void)!read(line_[1], &byte, 1);  // until the other end goes
    _exit(0);
  }

  int line_[2] = {-1, -1};
  pid_t child_ = -1;
};

TEST_F(UnixSocket, OfAnotherUserIsPassedOver) {
  if (geteuid() != 0) GTEST_SKIP() << "only root can become another user";
  const Router router = bound("tcp://127.0.0.1:*");
  const std::string& endpoint = router.endpoint();
  const std::string name = unix_socket_of(endpoint).substr(std::strlen("ipc://@"));
  for (const uid_t user : {geteuid(), kNobody}) {
    const Stranger stranger(user, name);
    EXPECT_EQ(nearest(endpoint) == endpoint, user == kNobody);
  }
}

}  // namespace
}  // namespace shardbus::transport
