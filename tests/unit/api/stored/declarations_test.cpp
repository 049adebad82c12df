// What `entity_type` makes of a class's state, events and hooks.
#include "entities.hpp"

namespace shardbus::stored_test {

template <class State>
struct Declared {
  State state{};
};
struct Partial {
  Line state;
  int other = 0;
};
struct Forgetful {
  std::int64_t total = 0;
  bool open = false, forgotten = false;
  MSGPACK_DEFINE_MAP(total, open)
};
struct Viewing {
  std::string_view name;
  MSGPACK_DEFINE_MAP(name)
};

class Secretive {
  [[maybe_unused]] int held_ = 0;

 public:
  int total = 0;
  MSGPACK_DEFINE_MAP(total)
};

TEST(DeclaredState, IsSavedAndLoaded) {
  const auto entity = make<Partial>();
  entity->load(stored(Line{7}).value()).check();
  EXPECT_EQ(state_of<Line>(*entity).qty, 7);
  EXPECT_FALSE(entity->load(stored(Forgetful()).value()));
}

TEST(DeclaredState, IsRefusedIfAPartWouldNotComeBack) {
  const TypeOptions durable{.persistence = Persistence::state};
  EXPECT_THAT(entity_type<Declared<std::optional<Forgetful>>>("t", durable).refusal.text(),
              HasSubstr("Forgetful has a member that would not be stored"));
  EXPECT_THAT(entity_type<Declared<Viewing>>("t", durable).refusal.text(),
              HasSubstr("std::string_view name would dangle"));
}

TEST(DeclaredState, AMemberThatOnlyHasTheNameIsLeftAlone) {
  EXPECT_FALSE(entity_type<Declared<std::vector<std::thread>>>("t", {}).saves);
  TypeOptions events{.persistence = Persistence::events};
  EXPECT_FALSE(entity_type<Partial>("t", events).saves);
  EXPECT_THAT(entity_type<Partial>("t", events).warnings.at(0), HasSubstr("strict_state"));
  EXPECT_FALSE(entity_type<Declared<Secretive>>("t", events).saves);
  EXPECT_TRUE(entity_type<Declared<Line>>("t", events).saves);
  events.strict_state = true;
  EXPECT_TRUE(entity_type<Partial>("t", events).saves);
}

struct Sold : Line {};
struct Returned : Line {};
namespace refunds {
struct Sold : Line {};
}  // namespace refunds

struct Shelf {
  using StoredEvent = std::variant<Sold, Returned>;
  void apply(const Sold& event) { state -= event.qty; }
  void apply(const Returned& event) { state += event.qty; }
  int state = 0;
};
struct OldShelf {
  using StoredEvent = Sold;
  void apply(const Sold& event) { state -= event.qty; }
  void apply(const refunds::Sold& event) { state += event.qty; }
  int state = 0;
};

template <class E>
std::string labelled(Entity& entity, const E& event) {
  std::string bytes = stored(event).value();
  entity.label_emitted_event({detail::cpp_name<E>(), true}, bytes);
  return bytes;
}

TEST(EventKinds, TheAlternativesOfAVariantAreStoredWithTheirNames) {
  const auto shelf = make<Shelf>();
  const std::string returned = labelled(*shelf, Returned{{5}});
  EXPECT_EQ(returned, "\x82\xa5$type\xa8Returned\xa3qty\x05");
  shelf->apply_stored_event(returned).check();
  shelf->apply_stored_event(labelled(*shelf, Shelf::StoredEvent(Sold{{2}}))).check();
  EXPECT_EQ(state_of<int>(*shelf), 3);
  EXPECT_THAT(shelf->apply_stored_event(stored(Line{1}).value()).text(), HasSubstr("fits both"));
  EXPECT_THAT(make<OldShelf>()->apply_stored_event(returned).text(), HasSubstr("is a Returned"));
}

TEST(EventKinds, ANamesakeIsRefused) {
  EXPECT_THROW(labelled(*make<Shelf>(), refunds::Sold{}), ResultError);
  const auto shelf = make<OldShelf>();
  EXPECT_THROW(labelled(*shelf, refunds::Sold{}), ResultError);
  shelf->apply_stored_event(labelled(*shelf, Sold{{2}})).check();
  EXPECT_EQ(state_of<int>(*shelf), -2);
}

struct Picky {
  using StoredEvent = int;
  Status apply(int /*event*/) { return Status(Errc::invalid_argument); }
};

TEST(EventKinds, AnErrorThatApplyReturnsCountsOnlyIfTheStateIsStrict) {
  EXPECT_TRUE(make<Picky>()->apply_stored_event("\x01"));
  EXPECT_FALSE(make<Picky>({.strict_state = true})->apply_stored_event("\x01"));
}

class NearMisses {
  void on_deactivate(Context& /*context*/, StopReason /*reason*/) {}

 public:
  void on_activated(Context& /*context*/) {}
  void load(int /*state*/) {}
  int handle(const int& amount, const ReplyPort<int>& /*port*/) { return amount; }
};

TEST(Hooks, NearMissesAreReported) {
  EXPECT_THAT(entity_type<NearMisses>("t", {}, on<int>("add")).warnings,
              testing::ElementsAre(HasSubstr("`save()`"), HasSubstr("on_activated is not a hook"),
                                   HasSubstr("on_deactivate is never called"),
                                   HasSubstr("handler of add")));
  EXPECT_TRUE(entity_type<Shelf>("t", {}).warnings.empty());
}

}  // namespace shardbus::stored_test
