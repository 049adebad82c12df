#include "runtime/node/pub_port.hpp"

#include <gtest/gtest.h>

#include <thread>
#include <zmq_addon.hpp>

#include "transport/now.hpp"

namespace shardbus::runtime::pub_port_test {
namespace {

class ClosingPubPort : public testing::Test {
 protected:
  void SetUp() override {
    const Result<std::string> endpoint = port_.bind(context_, "tcp://127.0.0.1:*", nullptr, 8);
    ASSERT_TRUE(endpoint);
    port_.begin_run("a", 1);
    subscriber_.set(zmq::sockopt::rcvtimeo, 20'000);
    subscriber_.set(zmq::sockopt::subscribe, "$heartbeat/");
    subscriber_.connect(*endpoint);
    const Time deadline = transport::now() + std::chrono::seconds(20);
    while (!port_.has_subscribers()) {
      ASSERT_LT(transport::now(), deadline);
      port_.service(transport::now());
      std::this_thread::yield();
    }
    port_.service(transport::now() + std::chrono::seconds(1));
  }

  // Gives the run of a heartbeat from before, and that of the last one.
  std::pair<std::string, std::string> close() {
    port_.skip("topic", 1, {});  // so that only the last heartbeat counts 1
    port_.close(std::chrono::seconds(20));
    const std::string before = next_heartbeat().at(1).to_string();
    std::vector<zmq::message_t> last = next_heartbeat();
    while (last.at(2).to_string() != "\x01") last = next_heartbeat();
    return {before, last.at(1).to_string()};
  }

  observe::Log log_{{}, "node=a"};
  transport::ZmqContext context_;
  PubPort port_{{"topic"}, log_};

 private:
  std::vector<zmq::message_t> next_heartbeat() {
    std::vector<zmq::message_t> frames;
    EXPECT_TRUE(zmq::recv_multipart(subscriber_, std::back_inserter(frames)));
    return frames;
  }

  zmq::context_t subscribers_context_;
  zmq::socket_t subscriber_{subscribers_context_, zmq::socket_type::sub};
};

TEST_F(ClosingPubPort, KeepsItsRunIfEverythingHasBeenSent) {
  const auto [before, last] = close();
  EXPECT_EQ(before, last);
}

TEST_F(ClosingPubPort, ChangesItsRunIfEventsAreLeft) {
  port_.set_waiting(1);
  const auto [before, last] = close();
  EXPECT_NE(before, last);
}

}  // namespace
}  // namespace shardbus::runtime::pub_port_test
