// ROUTERs whose peers come by TCP or by the Unix socket beside it: both are seen to end, and cut.
#include "transport/router.hpp"

#include <gtest/gtest.h>
#include <poll.h>

#include <chrono>
#include <functional>

#include "transport/unix_socket.hpp"

namespace shardbus::transport {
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
    EXPECT_TRUE(until([this] {
      (void)try_send(*dealer_, "here I am");
      return read() != 0;
    }));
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

INSTANTIATE_TEST_SUITE_P(By, RouterTest, testing::Bool(),
                         [](const auto& by) { return by.param ? "UnixSocket" : "Tcp"; });

}  // namespace
}  // namespace shardbus::transport
