// shardbus::Map in a durable state, through rollbacks, passivations and crashes.
#include <random>

#include "durable_fixture.hpp"

namespace shardbus::test::large_state {
namespace {

struct Hall {
  Map<int, std::vector<int>> rows;
  MSGPACK_DEFINE_ARRAY(rows)
};
struct ShowState {
  int sales = 0;
  Map<std::string, std::string> seats, spare;
  Hall hall;
  Map<int, std::shared_ptr<int>> pointers;
  std::list<Map<int, int>> listed;
  MSGPACK_DEFINE_MAP(sales, seats, spare, hall, pointers, listed)
};

using Edit = std::function<void(ShowState&, Context&)>;
Edit next_edit;

struct Show {
  using StoredEvent = int;
  void apply(int sales) { state.sales += sales; }
  void handle(const Scripted& /*message*/, Context& context) { next_edit(state, context); }
  [[nodiscard]] std::string handle(const Get& /*message*/) const {
    return std::string(pack(state));
  }
  ShowState state;
};

class LargeState : public testing::Test {
 protected:
  void restart(Persistence persistence = Persistence::state) {
    node_.reset();
    NodeOptions options{.name = "a", .listen = "tcp://127.0.0.1:0"};
    options.log = [](LogLevel, std::string_view, std::string_view) {};
    options.store.custom = store_;
    node_.emplace(Node::start(options).value());
    node_
        ->host<Show>("show", {.shard_count = 1, .persistence = persistence}, on<Scripted>("edit"),
                     on<Get>("get").read_only())
        .check();
    node_->wait_ready(20s).check();
  }
  bool edit(Edit change) {
    next_edit = std::move(change);
    return static_cast<bool>(show().ask<std::optional<int>>("edit"));
  }
  void fill() {
    ASSERT_TRUE(edit([](ShowState& state, Context&) {
      for (int i = 0; i < 500; ++i) state.seats[std::to_string(i)] = "free";
      state.pointers[0] = std::make_shared<int>();
    }));
  }
  void sell(int count) {
    for (int i = 0; i < count; ++i)
      ASSERT_TRUE(edit(
          [](ShowState& state, Context&) { state.seats["7"] = std::to_string(++state.sales); }));
  }
  EntityRef show() { return node_->entity("show", "a"); }
  std::string packed() { return show().ask<std::string>("get").value(); }
  std::vector<store::Event> journal() {
    std::vector<store::Event> found;
    store_->events({"show", "a"}, 0, 1000, [&](auto result) { found = result.value(); });
    return found;
  }

  StoreControl control_;
  std::shared_ptr<Store> store_ = std::make_shared<store::MemoryStore>(
      std::make_shared<store::MemoryDatabase>(
          [] { return std::chrono::system_clock::now().time_since_epoch() / 1ms; }),
      control_.faults());
  std::optional<Node> node_;
};

TEST_F(LargeState, StoresOnlyTheChangedKeyAndKeepsTheJournalShort) {
  restart();
  fill();
  sell(5);
  ASSERT_FALSE(journal().empty());
  EXPECT_LT(journal().back().data.size(), 100U);
  sell(200);
  EXPECT_LT(journal().size(), 30U);
}

TEST_F(LargeState, AHandlerThatChangesNothingKeepsTheRevision) {
  restart();
  fill();
  sell(5);
  for (int i = 0; i < 5; ++i) {
    if (i == 2) restart();
    EXPECT_TRUE(edit([](ShowState& state, Context& context) {
      state.seats["1"] = "free";
      EXPECT_EQ(context.revision(), 6U);
    }));
  }
}

TEST_F(LargeState, KeepsTheEventsOfAnotherPersistence) {
  restart();
  fill();
  sell(5);
  const std::string before = packed();
  restart(Persistence::events);
  EXPECT_EQ(packed(), before);
  ASSERT_TRUE(edit([](ShowState&, Context& context) { context.emit(1); }));
  for (int i = 0; i < 2; ++i) {
    restart();
    sell(60);
    ASSERT_EQ(journal().size(), 1U);
    EXPECT_EQ(journal()[0].revision, 7U);
  }
}

void change_at_random(ShowState& state, std::mt19937& random) {
  const int number = static_cast<int>(random() % 6);
  const std::string key = std::to_string(497 + number);
  const auto choice = random() % 40;
  if (choice < 15) state.seats[key] = std::to_string(random());
  if (choice >= 12 && choice < 25) state.seats.erase(key);
  if (choice >= 25 && choice < 30)
    state.hall.rows.update(number, [&](auto& row) { row.push_back(number); });
  if (choice == 30) std::swap(state.seats, state.spare);
  if (choice == 31) state.hall.rows.clear();
  if (choice == 32) ++*state.pointers.at(0);
  if (choice == 33) state.listed.emplace_front()[number] = number;
  if (choice == 34) state.listed.reverse();
}

TEST_F(LargeState, RecoversWhatWasAcknowledgedInTheSameOrder) {
  std::mt19937 random(37);  // NOLINT(cert-msc*): a failure must replay
  restart();
  fill();
  for (int step = 1; step <= 600; ++step) {
    std::string expected = packed();
    const bool rejects = random() % 25 == 0;
    EXPECT_NE(rejects, edit([&](ShowState& state, Context&) {
                for (auto left = random() % 6; left > 0; --left) change_at_random(state, random);
                if (rejects) throw Rejected("no");
                expected = pack(state);
              }));
    if (step % 23 == 0) show().passivate().value();
    if (step % 200 == 0) restart();
    ASSERT_EQ(packed(), expected) << step;
  }
}

}  // namespace
}  // namespace shardbus::test::large_state
