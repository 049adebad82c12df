// Clients and sockets that connect by name, by IPv6, and by Unix socket.
#include <gmock/gmock.h>
#include <sys/un.h>

#include <cstring>
#include <shardbus/shardbus.hpp>

#include "network/loopback.hpp"
#include "transport/dealers.hpp"
#include "transport/endpoint.hpp"
#include "transport/gossip_sockets.hpp"
#include "transport/router.hpp"
#include "transport/unix_socket.hpp"

namespace shardbus::transport {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

void no_log(LogLevel /*level*/, std::string_view /*event*/, std::string_view /*text*/) {}

std::uint16_t port_of(const std::string& address) {
  return parse_endpoint(address).value().port;
}

class ByName : public testing::Test {
 protected:
  static Result<Client> connect(const std::string& nodes, milliseconds timeout = 20s) {
    return Client::connect(
        {.nodes = {nodes}, .smart = false, .connect_timeout = timeout, .log = no_log});
  }
  [[nodiscard]] std::string at(const std::string& host) const {
    return host + ":" + std::to_string(port_);
  }

  MockDns dns_;
  Node node_ = Node::start({.listen = " 127.0.0.2:0 ", .log = no_log}).value();
  std::uint16_t port_ = port_of(node_.listen_address());
};

TEST_F(ByName, AClientPassesOverRecordsThatRefuseDropPacketsOrHang) {
  Listener dropping("127.0.0.4", port_, 0);
  dropping.drop_packets();
  const Listener hanging("127.0.0.5", port_);
  dns_.set("db", "127.0.0.3 127.0.0.4 127.0.0.5 127.0.0.2");
  const auto client = connect(at("db"));
  EXPECT_TRUE(client) << client.error().message();
}

TEST_F(ByName, AClientConnectsAndStopsWhileOtherNamesAreStalled) {
  dns_.set("slow", "stall");
  dns_.set("db", "127.0.0.2");
  for (const char* host : {"TCP://127.0.0.2", "db"}) {
    auto client = connect(at("slow") + ", " + at("unknown") + " ,, " + at(host) + ",");
    ASSERT_TRUE(client) << client.error().message();
    client->stop();
  }
}

TEST_F(ByName, AClientNamesWhatItCannotResolveOrParse) {
  dns_.set("slow", "stall");
  EXPECT_THAT(connect(at("slow"), 50ms).error().message(),
              HasSubstr("the name slow cannot be resolved: the name server has not answered"));
  EXPECT_EQ(connect(" , ").error().code(), Errc::invalid_argument);
  for (const char* wrong : {"db", "db:0", "*:1", "::1:7400", "db:1, udp://db:1"})
    EXPECT_EQ(connect(wrong).error().code(), Errc::bad_address) << wrong;
}

TEST_F(ByName, ANodeJoinsThroughAListWithSpaces) {
  dns_.set("slow", "stall");
  dns_.set("db", "127.0.0.3 127.0.0.2");
  const Node second =
      Node::start({.listen = "127.0.0.1:0", .seeds = {"slow:1, " + at("db")}, .log = no_log})
          .value();
  EXPECT_TRUE(second.wait_ready(20s, 2).ok());
}

class Connections : public testing::Test, protected DescriptorSet, protected DealerHandler {
 protected:
  void watch(int /*descriptor*/) override {}
  void unwatch(int /*descriptor*/) override {}
  void on_dealer_frame(std::uint64_t /*peer*/, std::string_view /*frame*/) override {}
  void on_dealer_connected(std::uint64_t /*peer*/) override { ++connected_; }
  void on_dealer_disconnected(std::uint64_t /*peer*/) override { ++disconnected_; }

  bool reaches(const int& counter, int value) {
    return eventually([&] {
      dealers_.tick(now());
      (void)dealers_.drain(*this, {.descriptors = {}, .all = true}, 10);
      return counter >= value;
    });
  }
  Router bound(const std::string& endpoint) {
    return Router::bind(context_, endpoint, 1000, "").value();
  }

  MockDns dns_;
  ZmqContext context_;
  Dealers dealers_{context_, *this, 1000};
  int connected_ = 0;
  int disconnected_ = 0;
};

TEST_F(Connections, ZeroMqIsNeverGivenAName) {
  Result<Socket> socket = open_socket(context_, SocketKind::dealer, IoThread::data, 1000);
  EXPECT_EQ(try_connect(*socket, "tcp://db:7400").code(), Errc::bad_address);
}

TEST_F(Connections, ADealerResolvesAgainAfterALoss) {
  Router first = bound("tcp://127.0.0.2:0");
  const std::string port = ":" + std::to_string(port_of(first.endpoint()));
  const Router second = bound("tcp://127.0.0.3" + port);
  dns_.set("db", "127.0.0.2");
  ASSERT_TRUE(dealers_.open(1, "tcp://db" + port).ok());
  ASSERT_TRUE(reaches(connected_, 1));
  EXPECT_EQ(dealers_.next_deadline(), kNever) << "no lookups while connected";
  dns_.set("db", "127.0.0.3");
  first.close();
  EXPECT_TRUE(reaches(connected_, 2));
}

TEST_F(Connections, ADealerUsesTheLastRecordsDuringAnOutage) {
  const Router router = bound("tcp://127.0.0.2:0");
  const std::string address = "db:" + std::to_string(port_of(router.endpoint()));
  int opened = 0;
  for (const char* answer : {"127.0.0.2", "fail", "", "stall"}) {
    dns_.set("db", answer);
    ASSERT_TRUE(dealers_.open(1, address).ok());
    EXPECT_TRUE(reaches(connected_, ++opened)) << answer;
  }
}

TEST_F(Connections, GossipFollowsANameThatMoves) {
  GossipSockets own = GossipSockets::bind(context_, "tcp://127.0.0.1:0").value();
  GossipSockets first = GossipSockets::bind(context_, "tcp://127.0.0.2:0").value();
  const std::string port = ":" + std::to_string(port_of(first.endpoint()));
  GossipSockets second = GossipSockets::bind(context_, "tcp://127.0.0.3" + port).value();
  const auto hears = [&](GossipSockets& from) {
    return eventually([&] {
      (void)own.follow_names(now(), 100ms);
      from.service(now());
      from.publish(from.endpoint());
      Frame frame;
      return own.receive(frame) && frame.to_string_view() == from.endpoint();
    });
  };
  dns_.set("db", "127.0.0.4 127.0.0.2");
  own.connect(NodeKey{1}, "tcp://db" + port);
  ASSERT_TRUE(hears(first));
  own.heard(NodeKey{1}, now());
  dns_.set("db", "127.0.0.3");
  EXPECT_TRUE(hears(second));
}

TEST_F(Connections, GossipIsSelectedByItsFirstByte) {
  GossipSockets own = GossipSockets::bind(context_, "tcp://127.0.0.1:0").value();
  GossipSockets other = GossipSockets::bind(context_, "tcp://127.0.0.1:0").value();
  // Frames keep their order, so one that has not come before `b` was withheld.
  const auto gets = [&](const std::string& expected) {
    std::string got;
    return eventually([&] {
      other.service(now());
      other.publish("a");
      other.publish("b");
      for (Frame frame; own.receive(frame);) got += frame.to_string_view();
      return got.ends_with(expected);
    });
  };
  own.connect(NodeKey{1}, other.endpoint());
  EXPECT_TRUE(gets("abab"));
  own.set_topics("bc");
  EXPECT_TRUE(gets("bbb"));
  own.disconnect(NodeKey{1});
  own.connect(NodeKey{1}, other.endpoint());
  EXPECT_TRUE(gets("bbb"));
  own.set_topics("");
  EXPECT_TRUE(gets("abab"));
}

TEST_F(Connections, IPv6PortsHaveTheirUnixSocket) {
  if (!can_bind("::1")) GTEST_SKIP() << "this machine has no IPv6 loopback";
  Router router = bound("tcp://[::1]:0");
  router.open_unix_socket();
  EXPECT_EQ(nearest(router.endpoint()), unix_socket_of(router.endpoint()));
  const std::string ipv4 = "tcp://127.0.0.1:" + std::to_string(port_of(router.endpoint()));
  EXPECT_EQ(nearest(ipv4), ipv4);
}

// Only the dealers check who owns a Unix socket, and here they get no turn. libzmq 4.3.5 would
// redial by itself after the 2 s that are the longest interval for TCP.
TEST_F(Connections, ZeroMqDoesNotRedialAUnixSocket) {
  Router router = bound("tcp://127.0.0.1:0");
  router.open_unix_socket();
  ASSERT_TRUE(dealers_.open(1, router.endpoint()).ok());
  ASSERT_TRUE(reaches(connected_, 1));
  router.close();

  const std::string name = unix_socket_of(router.endpoint()).substr(std::strlen("ipc://@"));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(address.sun_path + 1, name.size());
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  pollfd successor{::socket(AF_UNIX, SOCK_STREAM, 0), POLLIN, 0};
  ASSERT_TRUE(eventually(
      [&] { return ::bind(successor.fd, reinterpret_cast<sockaddr*>(&address), size) == 0; }));
  ASSERT_EQ(::listen(successor.fd, 8), 0);
  EXPECT_EQ(::poll(&successor, 1, 2500), 0) << "connected without the owner check";
  ::close(successor.fd);
  EXPECT_TRUE(reaches(disconnected_, 1));
}

}  // namespace
}  // namespace shardbus::transport
