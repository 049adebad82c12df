// ROUTERs whose peers come by TCP or by the Unix socket beside it: both are seen to end, and cut.
#include "transport/router.hpp"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <functional>
#include <set>

#include "transport/unix_socket.hpp"

namespace shardbus::transport::router_test {
namespace {

class Seen final : public RouterHandler {
 public:
  void on_frame(std::uint32_t connection, bool, std::string_view) override { last = connection; }
  void on_bad_frame(std::uint32_t, std::size_t) override {}
  std::uint32_t last = 0;
};

class RouterTest : public testing::TestWithParam<bool> {
 protected:
  RouterTest() {
    router_->open_unix_socket();
    const std::string& bound = router_->endpoint();
    EXPECT_TRUE(try_connect(*dealer_, GetParam() ? unix_socket_of(bound) : bound).ok());
    EXPECT_TRUE(until([this] { return try_send(*dealer_, "here I am") == Sent::yes; }));
    EXPECT_TRUE(until([this] { return read() != 0; }));
  }
  // The last connection that said something.
  std::uint32_t read() {
    (void)router_->drain(seen_, {.descriptors = {}, .all = true}, 10);
    return seen_.last;
  }
  bool until(const std::function<bool()>& holds) const {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (!holds()) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      pollfd item{router_->descriptor(), POLLIN, 0};
      poll(&item, 1, 20);
    }
    return true;
  }

  ZmqContext context_;
  Result<Router> router_ = Router::bind(context_, "tcp://127.0.0.1:*", 1000, "");
  Result<Socket> dealer_ = open_socket(context_, SocketKind::dealer, IoThread::data, 1000);
  Seen seen_;
};

TEST_P(RouterTest, SeesThatAPeerHasGone) {
  const std::uint32_t connection = read();
  EXPECT_FALSE(router_->is_gone(connection));
  dealer_->close();
  EXPECT_TRUE(until([&] { return router_->is_gone(connection); }));
}

TEST_P(RouterTest, CutsAPeerWhichComesBackAsAnother) {
  const std::uint32_t connection = read();
  router_->kick(connection);
  EXPECT_TRUE(until([&] {
    (void)try_send(*dealer_, "here I am again");
    return read() != connection;
  }));
}

// A peer sends and leaves while the router is not read. Its descriptor is free for reuse before the
// router sees its frame.
class LateReadTest : public RouterTest {
 protected:
  LateReadTest() {
    const std::size_t before = sockets().size();
    connect(*leaver_);
    EXPECT_TRUE(until([&] { return router_input(); }));
    try_disconnect(*leaver_, address());
    EXPECT_TRUE(until([&] {
      (void)has_input(*leaver_);
      return sockets().size() == before;
    }));
  }
  [[nodiscard]] std::string address() const {
    return GetParam() ? unix_socket_of(router_->endpoint()) : router_->endpoint();
  }
  void connect(Socket& dealer) {
    EXPECT_TRUE(try_connect(dealer, address()).ok());
    EXPECT_TRUE(until([&] { return try_send(dealer, "hello") == Sent::yes; }));
  }
  bool router_input() {
    (void)router_->drain(seen_, {.descriptors = {}, .all = true}, 0);
    return router_->input_left();
  }
  std::uint32_t read_one() {
    EXPECT_TRUE(until([&] { return router_->drain(seen_, {.descriptors = {}, .all = true}, 1); }));
    return seen_.last;
  }
  static std::set<int> sockets() {
    std::set<int> found;
    for (int descriptor = 0; descriptor < 256; ++descriptor) {
      sockaddr_storage name{};
      socklen_t size = sizeof name;
      if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&name), &size) == 0)
        found.insert(descriptor);
    }
    return found;
  }

  Result<Socket> leaver_ = open_socket(context_, SocketKind::dealer, IoThread::data, 1000);
  Result<Socket> successor_ = open_socket(context_, SocketKind::dealer, IoThread::data, 1000);
};

TEST_P(LateReadTest, ThePeerIsGone) {
  EXPECT_TRUE(router_->is_gone(read_one()));
}

TEST_P(LateReadTest, CuttingItLeavesTheNextPeerAlone) {
  connect(*successor_);
  const std::uint32_t left = read_one();
  const std::uint32_t next = read_one();
  ASSERT_NE(left, next);
  router_->kick(left);
  ASSERT_TRUE(router_->send(next, false, "still here"));
  Frame frame;
  ASSERT_TRUE(until([&] { return try_receive(*successor_, frame); }));
  EXPECT_EQ(frame.to_string_view(), "still here");
}

TEST_P(LateReadTest, CuttingItLeavesTheApplicationsSocketsAlone) {
  int ends[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
  router_->kick(read_one());
  for (const int end : ends) EXPECT_EQ(send(end, "x", 1, MSG_NOSIGNAL), 1);
  for (const int end : ends) close(end);
}

INSTANTIATE_TEST_SUITE_P(By, LateReadTest, testing::Bool());
INSTANTIATE_TEST_SUITE_P(By, RouterTest, testing::Bool(),
                         [](const auto& by) { return by.param ? "UnixSocket" : "Tcp"; });

}  // namespace
}  // namespace shardbus::transport::router_test
