// DEALERs that lose their connection: after a breach of the protocol, and to a process that is
// replaced.
#include "transport/dealers.hpp"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <zmq.h>

#include <functional>
#include <memory>
#include <set>
#include <stdexcept>

#include "transport/unix_socket.hpp"

namespace shardbus::transport {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kFrameLimit = 1000;

class Watched final : public DescriptorSet {
 public:
  void watch(int descriptor) override { all.insert(descriptor); }
  void unwatch(int descriptor) override { all.erase(descriptor); }
  std::set<int> all;
};

class Seen final : public DealerHandler {
 public:
  void on_dealer_frame(std::uint64_t, std::string_view) override {}
  void on_dealer_connected(std::uint64_t) override { ++connected; }
  void on_dealer_disconnected(std::uint64_t) override { ++disconnected; }
  int connected = 0;
  int disconnected = 0;
};

class DealersTest : public testing::Test {
 protected:
  // Real sockets, but the time that the dealers see is the test's: it stands still until told.
  bool until(const std::function<bool()>& holds) {
    const auto deadline = std::chrono::steady_clock::now() + 20s;
    while (!holds()) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::vector<pollfd> items;
      for (const int descriptor : watched_.all) items.push_back({descriptor, POLLIN, 0});
      poll(items.data(), items.size(), 20);
      dealers_.tick(now_);
      (void)dealers_.drain(seen_, {.descriptors = {}, .all = true}, 10);
    }
    return true;
  }

  ZmqContext context_;
  Watched watched_;
  Seen seen_;
  Dealers dealers_{context_, watched_, kFrameLimit};
  Time now_ = Time{} + 1h;
};

TEST_F(DealersTest, AFrameOverTheLimitCostsTheConnectionButNotTheNode) {
  Socket socket = context_.make_socket(SocketKind::router);
  void* router = socket.handle();
  const int linger = 0;
  zmq_setsockopt(router, ZMQ_LINGER, &linger, sizeof linger);
  ASSERT_EQ(zmq_bind(router, "tcp://127.0.0.1:*"), 0);
  char endpoint[128];
  std::size_t size = sizeof endpoint;
  ASSERT_EQ(zmq_getsockopt(router, ZMQ_LAST_ENDPOINT, endpoint, &size), 0);
  ASSERT_TRUE(dealers_.open(1, endpoint).ok());
  ASSERT_TRUE(until([&] { return seen_.connected == 1; }));
  ASSERT_TRUE(dealers_.send(1, "here I am"));

  zmq_msg_t id;
  zmq_msg_init(&id);
  ASSERT_GT(zmq_msg_recv(&id, router, 0), 0);
  const std::string frame(2 * kFrameLimit, 'x');
  ASSERT_GT(zmq_msg_send(&id, router, ZMQ_SNDMORE), 0);
  ASSERT_GT(zmq_send(router, frame.data(), frame.size(), 0), 0);
  ASSERT_TRUE(until([&] { return seen_.disconnected == 1; }));

  EXPECT_EQ(dealers_.next_deadline(), now_ + 3s);
  now_ += 3s;
  EXPECT_TRUE(until([&] { return seen_.connected == 2; }));
  EXPECT_EQ(dealers_.next_deadline(), kNever);
}

// A ROUTER in the place of a node, and the family of the connection that its last message came by.
class Node final {
 public:
  Node(ZmqContext& context, const std::string& endpoint, bool unix_socket) {
    const auto deadline = std::chrono::steady_clock::now() + 20s;
    do {  // the one before it lets go of its port and its name a little later
      if (std::chrono::steady_clock::now() > deadline)
        throw std::runtime_error("the port is taken");
      auto socket = open_socket(context, SocketKind::router, IoThread::data, kFrameLimit);
      if (try_bind(*socket, endpoint) && (!unix_socket || bind_name(*socket)))
        socket_ = std::move(*socket);
    } while (!socket_);
  }
  [[nodiscard]] std::string address() const {
    const std::string last = socket_.get(zmq::sockopt::last_endpoint);
    return address_.empty() ? last : address_;
  }
  [[nodiscard]] int family() {
    Frame frame;
    int family = 0;
    socklen_t size = sizeof family;
    if (try_receive(socket_, frame)) {
      getsockopt(zmq_msg_get(frame.handle(), ZMQ_SRCFD), SOL_SOCKET, SO_DOMAIN, &family, &size);
    }
    return family;
  }

 private:
  bool bind_name(Socket& socket) {
    address_ = socket.get(zmq::sockopt::last_endpoint);
    return try_bind(socket, unix_socket_of(address_)).ok();
  }
  Socket socket_;
  std::string address_;
};

TEST_F(DealersTest, GoByTheUnixSocketOfWhoHasOneNow) {
  auto node = std::make_unique<Node>(context_, "tcp://127.0.0.1:*", true);
  const std::string address = node->address();
  ASSERT_TRUE(dealers_.open(1, address).ok());
  for (const bool unix_socket : {true, false, true}) {
    if (seen_.connected > 0) {
      node.reset();
      ASSERT_TRUE(until([&] { return seen_.disconnected >= seen_.connected; }));
      node = std::make_unique<Node>(context_, address, unix_socket);
      now_ += 5s;
    }
    const int before = seen_.connected;
    ASSERT_TRUE(until([&] { return seen_.connected > before; }));
    ASSERT_TRUE(dealers_.send(1, "here I am"));
    int family = 0;
    ASSERT_TRUE(until([&] { return (family = node->family()) != 0; }));
    EXPECT_EQ(family, unix_socket ? AF_UNIX : AF_INET) << before;
  }
}

}  // namespace
}  // namespace shardbus::transport
