// What a C++ type tells its node about itself (lib/wire/RELEASES.md).
#include <gtest/gtest.h>

#include <shardbus/decimal.hpp>
#include <shardbus/define.hpp>
#include <shardbus/shardbus.hpp>
#include <shardbus/uuid.hpp>

#include "api/describe/type_description.hpp"
#include "core/release/description.hpp"

namespace description_test {

struct OnlyRead {
  int number = 0;
};
struct OnlyWritten {
  int number = 0;
};

}  // namespace description_test

template <>
struct msgpack::adaptor::convert<description_test::OnlyRead> {
  const msgpack::object& operator()(const msgpack::object& from,
                                    description_test::OnlyRead& to) const {
    to.number = from.as<int>();
    return from;
  }
};
template <>
struct msgpack::adaptor::pack<description_test::OnlyWritten> {
  auto& operator()(auto& to, const description_test::OnlyWritten& from) const {
    return to.pack(from.number);
  }
};

namespace description_test {

using namespace shardbus;

// The JSON between the keys `from` and `to`, once the node's reader has accepted the whole.
std::string part_of(const EntityType& type, const std::string& from, const std::string& to) {
  const auto read = release::read_description(detail::packed_description(type));
  EXPECT_TRUE(read) << read;
  const std::string json = describe_as_json({type});
  const std::size_t begin = json.find('"' + from + "\": ") + from.size() + 4;
  return json.substr(begin, json.find(", \"" + to + "\": ", begin) - begin);
}

std::string shape_of(detail::OutlineOf outline, bool is_member) {
  const detail::TypeOutline state{.state = outline, .state_is_member = is_member};
  return part_of({"t", {}, detail::DescribedFactory{{}, {}, {}, state}}, "state", "events");
}
template <class T>
std::string shape(bool is_member = false) {
  return shape_of(detail::outline_of_whole<T>(), is_member);
}

enum class Stage { open, paid };
SHARDBUS_ENUM_NAMES(Stage, {Stage::open, "OPEN"}, {Stage::paid, "PAID"})
enum class Level { low };

struct Item {
  int count = 0;
  MSGPACK_DEFINE_MAP(count)
};
struct Point {
  int x = 0;
  MSGPACK_DEFINE_ARRAY(x)
};
struct Nothing {};
constexpr std::string_view kItem = R"(["record", "Item", [["count", "int", true, 0]]])";
constexpr std::string_view kItemWithoutDefault = R"(["record", "Item", [["count", "int", true]]])";

TEST(Description, NamesTheKindsOfTheModel) {
  using namespace std::chrono;
  EXPECT_EQ(
      (shape<std::tuple<bool, char, float, std::string, std::vector<char>, Level, Stage>>()),
      R"(["tuple", "bool", "int", "float", "str", "bytes", "int", ["enum", "OPEN", "PAID"]])");
  EXPECT_EQ((shape<std::tuple<sys_seconds, year_month_day, seconds, Decimal, Uuid>>()),
            R"(["tuple", "time", "date", "duration", "decimal", "uuid"])");
  EXPECT_EQ((shape<Map<int, std::optional<std::set<int>>>>()),
            R"(["map", "int", ["optional", ["set", "int"]]])");
  EXPECT_EQ((shape<std::pair<std::multiset<int>, Point>>()),
            R"(["tuple", ["list", "int"], ["tuple", "int"]])");
  EXPECT_EQ((shape<std::variant<std::monostate, Nothing, Point>>()),
            R"(["union", "nil", ["record", "Nothing", []], )"
            R"(["record", "Point", [["$value", ["tuple", "int"], false]]]])");
}

struct Defaults {
  double zero = 0, minus = -0.0;
  std::string empty, text = "a";
  Stage stage{};
  std::optional<int> none, some = 0;
  Item same, other{1};
  MSGPACK_DEFINE_MAP(zero, minus, empty, text, stage, none, some, same, other)
};

TEST(Description, GivesADefaultOnlyWhereANewRecordHasZero) {
  EXPECT_EQ(shape<Defaults>(),
            R"(["record", "Defaults", [["zero", "float", true, 0], ["minus", "float", true], )"
            R"(["empty", "str", true, ""], ["text", "str", true], )"
            R"(["stage", ["enum", "OPEN", "PAID"], true, "OPEN"], )"
            R"(["none", ["optional", "int"], true, null], ["some", ["optional", "int"], true], )"
            R"(["same", )" +
                std::string(kItem) + R"(, true, {"count": 0}], ["other", )" +
                std::string(kItemWithoutDefault) + ", true]]]");
}

struct Holder {
  std::pair<int, Item> pair{0, {1}};
  std::vector<Item> list{{1}};
  MSGPACK_DEFINE_MAP(pair, list)
};

TEST(Description, GivesNoDefaultThatAnotherInitialiserMayReplace) {
  EXPECT_EQ(shape<Item>(true), kItemWithoutDefault);
  const std::string holder = R"(["record", "Holder", [["pair", ["tuple", "int", )" +
                             std::string(kItemWithoutDefault) + R"(], true], ["list", ["list", )" +
                             std::string(kItem) + "], true]]]";
  EXPECT_EQ(shape<Holder>(), holder);
  EXPECT_EQ(shape<Holder>(true), holder);
}

struct Numbered {
  static inline int next = 0;
  int id = next++;
  MSGPACK_DEFINE_MAP(id)
};
struct Unset {
  Unset() {}  // NOLINT(modernize-use-equals-default): it leaves the member unset
  int id;
  MSGPACK_DEFINE_MAP(id)
};

TEST(Description, IsTheSameEveryTime) {
  Numbered::next = 0;
  EXPECT_EQ(shape<Numbered>(), R"(["record", "Numbered", [["id", "int", true]]])");
  EXPECT_EQ(shape<Unset>(), R"(["record", "Unset", [["id", "int", true]]])");
}

struct Tree {
  std::vector<Tree> children;
  MSGPACK_DEFINE_MAP(children)
};
struct Chain {
  std::unique_ptr<Chain> next;
  MSGPACK_DEFINE_ARRAY(next)
};

void endless_list(detail::Outline& outline) {
  outline.kind = detail::Outline::Kind::list;
  outline.contain({&endless_list});
}

TEST(Description, EndsForRecursiveAndDeepTypes) {
  const std::string tree =
      R"(["record", "Tree", [["children", ["list", ["ref", "Tree"]], true, []]]])";
  EXPECT_EQ(shape<Tree>(), tree);
  EXPECT_EQ(shape<Tree>(true),
            R"(["record", "Tree", [["children", ["list", )" + tree + "], true]]]");
  EXPECT_EQ(shape<Chain>(), R"(["tuple", ["optional", "any"]])");
  EXPECT_PRED_FORMAT2(testing::IsSubstring, R"(["list", "any"]]])", shape_of(&endless_list, false));
}

struct Throwing {
  Throwing() { throw std::runtime_error("no"); }
  int id = 0;
  MSGPACK_DEFINE_MAP(id)
};
struct Twice {
  int id = 0;
  MSGPACK_DEFINE_MAP(id, id)
};

TEST(Description, SaysAnyForWhatIsUncertain) {
  EXPECT_EQ((shape<std::tuple<Throwing, Twice, OnlyRead, OnlyWritten, ReplyPort<int>>>()),
            R"(["tuple", "any", "any", "any", "any", "any"])");
}

struct Request {
  OnlyRead own;
  MSGPACK_DEFINE_MAP(own)
};
struct Ledger {
  using StoredEvent = Item;
  void apply(const Item& item) { state += item.count; }
  void apply(const Point& /*point*/) {}
  void apply(const Nothing& /*nothing*/) {}

  [[nodiscard]] static OnlyWritten handle(const Request& /*request*/) { return {}; }
  static Status handle(const std::optional<int>& /*message*/) { return {}; }
  static void handle(const Nothing& /*message*/, const ReplyPort<int>& /*port*/) {}
  static Task<std::vector<Result<bool>>> handle(std::span<const int> /*batch*/) { co_return {}; }
  [[nodiscard]] Item view() const { return {state}; }

  int state = 0;
};

// It is made before `main`, and so perhaps before the overloads of `apply` are noted.
const EntityType kLedger = entity_type<Ledger>(
    "ledger", {.persistence = Persistence::events, .durability = {.version = 3}, .view = true},
    on<Request>("own").coalesced(), on<std::optional<int>>("maybe"), on<Nothing>("later"),
    on_batch<int>("batch"));

struct Shown {
  static constexpr auto kDefinition = define("shown", method<Nothing, bool>("flag"));

  static bool handle(const Nothing& /*message*/) { return true; }
  [[nodiscard]] Item view() const { return {state}; }

  int state = 0;
};

TEST(Description, ADefinedTypeAlsoHasItsViewAndReplies) {
  const EntityType type = defined_type<Shown>({.view = true});
  EXPECT_EQ(part_of(type, "view", "methods"), kItem);
  EXPECT_NE(part_of(type, "methods", "none").find(R"("reply": "bool")"), std::string::npos);
}

TEST(Description, HasAllPartsOfAType) {
  EXPECT_EQ(part_of(kLedger, "ledger", "events"),
            R"({"version": 3, "persistence": "events", "defined": false, "open": false, )"
            R"("state": "int")");
  EXPECT_EQ(part_of(kLedger, "events", "view"),
            R"(["union", )" + std::string(kItem) +
                R"(, ["record", "Nothing", []], )"
                R"(["record", "Point", [["$value", ["tuple", "int"], false]]]])");
  EXPECT_EQ(part_of(kLedger, "view", "methods"), R"("any")");
  EXPECT_EQ(part_of(kLedger, "methods", "none"),
            R"({"batch": {"parameters": ["union", "nil", "int"], "reply": "any", )"
            R"("flags": ["batch"]}, )"
            R"("later": {"parameters": ["union", "nil", ["record", "", []]], "reply": "any", )"
            R"("flags": []}, )"
            R"("maybe": {"parameters": ["optional", "int"], "reply": "any", "flags": []}, )"
            R"("own": {"parameters": ["union", "nil", ["record", "", [["own", "any", true]]]], )"
            R"("reply": "any", "flags": ["coalesce", "read_only"]}}})"
            "\n}\n");
}

TEST(Description, OfAnOwnImplementationIsOpen) {
  EXPECT_EQ(describe_as_json({{"a\"\n", {}, {}}}),
            "{\n  "
            R"("a\"\u000a": {"version": 1, "persistence": "none", "defined": false, "open": true, )"
            R"("state": "any", "events": "any", "view": "any", "methods": {}})"
            "\n}\n");
}

}  // namespace description_test
