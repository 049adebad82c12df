// Decoded values that contain views: the bytes behind them stay valid, or the call is refused.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <shardbus/entity.hpp>

namespace shardbus {
namespace {

struct Named {
  std::string_view name;
  MSGPACK_DEFINE_MAP(name)
};
struct Tree {
  std::string label;
  std::vector<Tree> children;
  MSGPACK_DEFINE_MAP(label, children)
};
struct Directory {
  std::map<int, std::vector<std::optional<Named>>> entries;
  MSGPACK_DEFINE_ARRAY(entries)
};
struct HandWritten {
  std::string_view name;
  void msgpack_unpack(const msgpack::object& object) { object.convert(name); }
};
// Owns its text, packs it as a view, and cannot be packed while it is empty.
struct Boxed {
  std::shared_ptr<std::string> text;
  void msgpack_unpack(const msgpack::object& object) { object.convert(text); }
  template <class Packer>
  void msgpack_pack(Packer& packer) const {
    packer.pack(std::string_view(*text));
  }
  void msgpack_object(msgpack::object* object, msgpack::zone& zone) const {
    *object = msgpack::object(*text, zone);
  }
};
// Names the Result while the default values of Inner are not yet known to the compiler.
struct Outer {
  struct Inner {
    std::string_view name;
    int number = 0;
    MSGPACK_DEFINE_MAP(name, number)
  };
  std::optional<Result<Inner>> last;
};

TEST(Views, StayValidAsLongAsTheirResult) {
  const auto alice = unpack<Named>(pack(Named{"alice"}));
  const auto bobby = unpack<Named>(pack(Named{"bobby"}));
  EXPECT_EQ(alice->name, "alice");
  EXPECT_EQ(bobby.value().name, "bobby");
}

TEST(Views, StayValidInACopyOfTheResult) {
  const std::string large(100'000, 'a');
  std::optional<Result<Named>> original = unpack<Named>(pack(Named{large}));
  const Result<Named> copy = *original;
  original = unpack<Named>(pack(Named{std::string(100'000, 'b')}));
  EXPECT_EQ(copy->name, large);
}

TEST(Views, OfHandWrittenDecodersAndObjectsStayValid) {
  const auto alice = unpack<HandWritten>(pack("alice"));
  const auto object = unpack<msgpack::object>(pack(std::vector<int>{1, 2}));
  const auto bobby = unpack<HandWritten>(pack("bobby"));
  EXPECT_EQ(alice->name, "alice");
  EXPECT_EQ(bobby->name, "bobby");
  EXPECT_EQ(object->as<std::vector<int>>(), (std::vector<int>{1, 2}));
}

TEST(Views, CannotBeTakenOutOfATemporaryResult) {
  EXPECT_THROW(unpack<Named>(pack(Named{"alice"})).value(), std::logic_error);
  EXPECT_THROW(*unpack<std::string_view>(pack("alice")), std::logic_error);
  EXPECT_THROW((void)unpack<std::string_view>(pack("alice")).value_or(""), std::logic_error);
  EXPECT_THROW(unpack<Directory>(pack(Directory{{{1, {Named{"alice"}}}}})).value(),
               std::logic_error);
  EXPECT_THROW(unpack<msgpack::object>(pack("alice")).value(), std::logic_error);
}

TEST(Views, ValuesThatOwnTheirDataCanBeTakenOut) {
  const Tree tree = unpack<Tree>(pack(Tree{"root", {{"leaf", {}}}})).value();
  EXPECT_EQ(tree.children.at(0).label, "leaf");
  EXPECT_EQ(*unpack<std::string>(pack("alice")), "alice");
  EXPECT_EQ(unpack<msgpack::object>(pack(3)).value().as<int>(), 3);
  EXPECT_EQ(*unpack<Boxed>(pack("alice")).value().text, "alice");
}

TEST(Views, OfANestedTypeStayValid) {
  const Outer outer{unpack<Outer::Inner>(pack(Named{"alice"}))};
  EXPECT_EQ(unpack<Outer::Inner>(pack(Named{"bobby"}))->name, "bobby");
  EXPECT_EQ((*outer.last)->name, "alice");
}

// Decodes something else before it reads its view, which would reuse memory that was freed.
struct Greeter {
  std::string name;
  void handle(const Named& message) { load(message); }
  [[nodiscard]] Named save() const { return {name}; }
  void load(const Named& state) {
    EXPECT_EQ(unpack<Named>(pack(Named{"bobby"}))->name, "bobby");
    name = state.name;
  }
};

TEST(Views, StayValidDuringAHandlerAndDuringLoad) {
  Context context(nullptr, "greeter", "id", "node");
  const auto entity = entity_type<Greeter>("greeter", {}, on<Named>("set")).create(context);
  const std::string alice(pack(Named{"alice"}));
  const std::string carol(pack(Named{"carol"}));
  const std::weak_ptr<Messenger> nobody;
  Delivery delivery{"set", alice, {nobody, nullptr, {}}, &context};
  entity->handle(delivery);
  std::string state;
  ASSERT_TRUE(entity->save(state));
  EXPECT_EQ(state, alice);
  ASSERT_TRUE(entity->load(carol).ok());
  ASSERT_TRUE(entity->save(state));
  EXPECT_EQ(state, carol);
}

}  // namespace
}  // namespace shardbus
