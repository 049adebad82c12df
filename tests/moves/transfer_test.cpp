// The transfer of states between two data planes, frame by frame.
#include <gmock/gmock.h>

#include "unit/runtime/data/plane_fixture.hpp"
#include "wire/transfer_codec.hpp"

namespace shardbus::runtime {
namespace {

using testing::Contains;
using testing::HasSubstr;

constexpr std::size_t kSize = 3'000'000;
int loads = 0;

// "fill" and "shrink" change its state; every ask is answered with the state's size.
class Blob final : public Entity {
 public:
  explicit Blob(int& objects) : objects_(objects) { ++objects_; }
  ~Blob() override { --objects_; }
  void handle(Delivery& delivery) override {
    if (delivery.method == "fill") data_.assign(kSize, 'x');
    if (delivery.method == "shrink") data_.resize(5);
    (void)delivery.port.answer({Errc::ok, {}, std::to_string(data_.size())});
  }
  bool save(std::string& state) override {
    state = std::exchange(data_, {});  // 0.1.0 never used an object again after saving it
    return true;
  }
  Status load(std::string_view state) override {
    ++loads;
    data_ = state;
    return {};
  }

 private:
  int& objects_;
  std::string data_;
};

struct Objects {
  int objects = 0;
};

class TransferTest : protected Objects, public TwoPlanesTest {
 protected:
  TransferTest() {
    loads = 0;
    for (TestNode* const node : {&a_, &b_}) {
      pass(*node, [&] {
        node->host_type("blob", [this](const Context&) { return std::make_unique<Blob>(objects); });
      });
    }
    pass(a_, [&] { a_.own("blob"); });
    pass(b_, [&] { b_.owner("blob", key_of(1)); });
    EXPECT_EQ(ask(a_, "fill"), kSize);
  }

  std::size_t ask(TestNode& node, std::string_view method = "size") {
    const auto outcome = std::make_shared<Outcome>();
    outcomes_.push_back(outcome);
    pass(node, [&] { node.ask({"blob", "id", method, ""}, 1000ms, *outcome); });
    return outcome->payload.empty() ? 0 : std::stoul(outcome->payload);
  }
  void command(TestNode& node, const ControlMessage& message) {
    pass(node,
         [&] { node.plane->cluster().on_region_command(node.plane->config().self.key, message); });
  }
  void connect_without_the_feature() {
    pass(a_, [&] { a_.plane->links().on_connected(key_of(2)); });
    move(a_, b_);
    std::string& frame = b_.wire.peer.front().second;
    frame.replace(frame.find("transfer"), 8, "whatever");
    exchange();
  }
  void begin() {
    command(b_, PrepareHandoff{shard_, move_, key_of(1)});
    command(a_, BeginHandoff{shard_, move_, key_of(2)});
  }
  void expect_moved() {
    EXPECT_EQ(objects, 1);
    pass(b_, [&] { b_.owner("blob", key_of(2), 2); });
    exchange();
    EXPECT_EQ(ask(b_), kSize);
    EXPECT_EQ(loads, 1);
  }
  void undo() {
    command(b_, FreezeShard{shard_, move_, key_of(1)});
    command(a_, RehomeShard{shard_, kShards, TestNode::generation(3), move_});
    later(10ms);
    pass(b_);
  }
  std::ptrdiff_t answers(RegionAnswerKind kind) {
    return std::ranges::count_if(a_.listener.control, [kind](const ControlMessage& message) {
      const auto* answer = std::get_if<RegionAnswer>(&message);
      return answer != nullptr && answer->kind == kind;
    });
  }
  bool a_is(RegionState state) {
    return a_.plane->parts().shards.find_type("blob")->shards[shard_.shard.value].region.state() ==
           state;
  }

  const ShardName shard_{"blob", shard_of("id", kShards)};
  const Generation move_ = TestNode::generation(2);
  std::vector<std::shared_ptr<Outcome>> outcomes_;
};

TEST_F(TransferTest, OnlyAWindowIsInFlightAndProgressIsReported) {
  connect();
  begin();
  int rounds = 0;
  for (; a_is(RegionState::owner) && rounds < 100; ++rounds) {
    std::size_t bytes = 0;
    for (const auto& [node, frame] : a_.wire.link) bytes += frame.size();
    EXPECT_LT(bytes, 3 * wire::kStatePartBytes);  // the link is slow, so the window stays small
    later(1s);
    move(a_, b_);
    move(b_, a_);
  }
  EXPECT_GT(rounds, 7) << "longer than any timeout";
  EXPECT_GE(answers(RegionAnswerKind::progress), rounds - 1);
  exchange();
  expect_moved();
}

TEST_F(TransferTest, ABrokenLinkGoesOnFromTheLastAcknowledgedPart) {
  connect();
  begin();
  move(a_, b_);
  move(b_, a_);
  a_.wire.link.clear();
  pass(a_, [&] { a_.plane->links().on_connected(key_of(2)); });
  move(a_, b_);
  move(b_, a_);
  std::vector<std::string> frames;
  frames.reserve(a_.wire.link.size());
  for (const auto& [node, frame] : a_.wire.link) frames.push_back(frame);
  const Envelopes sent(std::move(frames));
  wire::StatePart part;
  ASSERT_EQ(wire::decode(sent.of(wire::Kind::state_part).at(0), part), Errc::ok);
  EXPECT_EQ(part.index, 2U);
  exchange();
  expect_moved();
}

TEST_F(TransferTest, TheNextOwnerDiesDuringTheTransfer) {
  connect();
  begin();
  move(a_, b_);
  pass(a_, [&] { a_.plane->cluster().bury(key_of(2)); });
  command(a_, BeginHandoff{shard_, move_, key_of(2)});  // the coordinator has not heard yet
  EXPECT_EQ(ask(a_), kSize);
}

TEST_F(TransferTest, AMoveThatIsUndoneAfterTheStreamLeftGetsItsStatesBack) {
  connect();
  begin();
  for (int i = 0; i < 100 && a_is(RegionState::owner); ++i) {
    move(a_, b_);
    move(b_, a_);
  }
  ASSERT_TRUE(a_is(RegionState::sending));
  undo();
  exchange();
  EXPECT_EQ(ask(a_), kSize);
  EXPECT_EQ(objects, 1);
}

TEST_F(TransferTest, AStalledTransferIsLoggedAndUndone) {
  connect();
  begin();
  later(6s);
  pass(a_);
  EXPECT_THAT(a_.listener.lines, Contains(HasSubstr("move.stalled")));
  EXPECT_EQ(answers(RegionAnswerKind::progress), 0);
  undo();
  EXPECT_EQ(ask(a_), kSize);
}

TEST_F(TransferTest, ANodeWithoutTheFeatureGetsSmallStatesInTheStream) {
  connect_without_the_feature();
  EXPECT_EQ(ask(a_, "shrink"), 5U);
  begin();
  EXPECT_TRUE(a_is(RegionState::sending));
  move(a_, b_);
  pass(b_, [&] { b_.owner("blob", key_of(2), 2); });
  EXPECT_EQ(ask(b_), 5U);
}

TEST_F(TransferTest, ANodeWithoutTheFeatureGetsNoLargeState) {
  connect_without_the_feature();
  begin();
  EXPECT_THAT(a_.listener.lines, Contains(HasSubstr("'n2' takes at most 1044480; upgrade")));
  EXPECT_EQ(ask(a_), kSize);
  begin();  // a repeated command is refused without another save
  EXPECT_EQ(answers(RegionAnswerKind::refused), 2);
  EXPECT_EQ(a_.plane->inspect().status().counters["moves_refused"], 1U);
}

TEST_F(TransferTest, AWorkerWithoutTheFeatureGetsNoLargeState) {
  TestNode proxy(2);
  pass(proxy, [&] {
    proxy.plane->cluster().connect(info_of(1));
    proxy.plane->links().on_connected(key_of(1));
    wire::Hello hello;
    hello.role = wire::Role::worker;
    hello.sender = 7;
    hello.types = {{"blob", kShards}};
    std::string frame;
    wire::encode(frame, hello);
    proxy.plane->front().on_frame(1, false, frame);
  });
  pass(a_, [&] { a_.plane->links().on_connected(key_of(2)); });
  command(a_, BeginHandoff{shard_, move_, key_of(2)});
  for (int i = 0; i < 30; ++i) {
    later(100ms);
    move(a_, proxy);
    move(proxy, a_);
  }
  EXPECT_THAT(a_.listener.lines, Contains(HasSubstr("workers take at most 1044480; upgrade")));
  EXPECT_EQ(ask(a_), kSize);
}

}  // namespace
}  // namespace shardbus::runtime
