// Values come back equal or are refused, and have the forms of lib/docs/entities/values.md.
#include <random>

#include "entities.hpp"
#include "shardbus/decimal.hpp"
#include "shardbus/uuid.hpp"

namespace shardbus::stored_test {

using Time = std::chrono::system_clock::time_point;
enum class Stage { open, paid, unnamed };
SHARDBUS_ENUM_NAMES(Stage, {Stage::open, "OPEN"}, {Stage::paid, "PAID"})
enum class Level : std::uint8_t {};

struct Animal {
  virtual ~Animal() = default;
  MSGPACK_DEFINE_MAP()
};
struct Dog : Animal {};
struct Pet {
  std::shared_ptr<Animal> animal = std::make_shared<Animal>();
  MSGPACK_DEFINE(animal)
  bool operator==(const Pet& other) const {
    const Animal &mine = *animal, &theirs = *other.animal;
    return typeid(mine) == typeid(theirs);
  }
};

struct Value {
  std::variant<std::monostate, std::int64_t, std::uint64_t, double, std::string, Time, Line, Pet>
      any;
  std::tuple<std::chrono::duration<double>, std::chrono::year_month_day, Decimal, Uuid> parts;
  Stage stage{};
  Level level{};
  std::optional<std::optional<int>> maybe;
  std::vector<bool> flags{true};
  std::unordered_set<int> numbers;
  std::map<Time, std::vector<Value>> children;
  MSGPACK_DEFINE_MAP(any, parts, stage, level, maybe, flags, numbers, children)
  bool operator==(const Value&) const = default;
};

class Values {
 public:
  explicit Values(unsigned seed) : random_(seed) {}

  Value make(int depth) {
    const std::array<decltype(Value::any), 8> choices{
        std::monostate(),         number(), random_() | 1UL << 63, below(9) / 2.0,
        std::to_string(number()), time(),   Line{below(9)},        Pet{}};
    Value value;
    value.any = choices[random_() % choices.size()];
    const auto byte = static_cast<std::uint8_t>(random_());
    value.parts = {below(1 << 20) * 0.25s, std::chrono::floor<std::chrono::days>(time()),
                   Decimal(number(), byte), Uuid{{byte, 0xab}}};
    value.stage = static_cast<Stage>(below(2));
    value.level = Level{byte};
    if (below(2) == 0) value.maybe = below(9);
    value.flags.assign(random_() % 3, false);
    for (int i = below(5); i > 0; --i) value.numbers.insert(below(99));
    for (int i = below(depth + 1); i > 0; --i) value.children[time()].push_back(make(depth - 1));
    if (unsupported()) value.any = std::uint64_t{5};
    if (unsupported()) value.any = Pet{std::make_shared<Dog>()};
    if (unsupported()) value.maybe.emplace();
    if (unsupported()) value.stage = Stage::unnamed;
    if (unsupported()) std::get<0>(value.parts) = 1.0s / 3;
    if (unsupported()) std::get<0>(value.parts) = 1e10s;
    if (unsupported()) std::get<1>(value.parts) = 2027y / 2 / 30;
    return value;
  }

  bool supported = true;

 private:
  int below(int limit) { return static_cast<int>(random_() % static_cast<unsigned>(limit)); }
  std::int64_t number() { return static_cast<std::int64_t>(random_()) >> below(64); }
  Time time() { return Time(Time::duration(number() / 2)); }
  bool unsupported() {
    const bool chosen = below(50) == 0;
    supported = supported && !chosen;
    return chosen;
  }

  std::mt19937_64 random_;
};

TEST(ValueModel, ARandomValueIsRecoveredEqualOrRefused) {
  const auto first = static_cast<unsigned>(testing::UnitTest::GetInstance()->random_seed());
  int refused = 0;
  for (unsigned seed = first; seed < first + 500; ++seed) {
    SCOPED_TRACE("--gtest_random_seed=" + std::to_string(first));
    Values values(seed);
    const Value value = values.make(3);
    const Result<std::string> bytes = stored(value);
    ASSERT_TRUE(bytes || !values.supported) << problem(bytes);
    ASSERT_TRUE(!bytes || recovered<Value>(*bytes, detail::Fit::strict).value() == value);
    refused += bytes ? 0 : 1;
  }
  EXPECT_GT(refused, 50);
  EXPECT_LT(refused, 450);
}

struct Chain {
  std::shared_ptr<Chain> next;
  MSGPACK_DEFINE_MAP(next)
};

TEST(ValueModel, ARefusalNamesTheField) {
  EXPECT_THAT(problem(stored(Value())), HasSubstr("cannot store parts[1]: 0000-00-00 is no date"));
  const auto chain = std::make_shared<Chain>();
  chain->next = chain;
  EXPECT_THAT(problem(stored(*chain)), HasSubstr("next.next: its pointers form a cycle"));
  chain->next.reset();
}

struct Tree {
  std::variant<int, std::vector<Tree>> v;
  MSGPACK_DEFINE_MAP(v)
};

TEST(ValueModel, ADeepRecursiveVariantIsReadOrRefused) {
  std::string levels;
  for (int i = 0; i < 60; ++i) levels += "\x81\xa1v\x91";
  EXPECT_TRUE(recovered<Tree>(levels + "\x81\xa1v\x01"));
  EXPECT_FALSE(recovered<Tree>(levels + "\x81\xa1v\xc3"));
}

TEST(ValueModel, ATimeInAMessageMayBeTextAndIsCutToTheReceiversPrecision) {
  const Time time = std::chrono::sys_days(2027y / 3 / 1) + 18h + 30min + 123ms;
  EXPECT_EQ(pack(time), std::string("\xd7\xff\x1d\x53\x53\x00\x6b\x85\xb9\x28", 10));
  EXPECT_EQ(unpack<Time>(pack("2027-03-01T19:30:00.123+01:00")).value(), time);
  EXPECT_EQ(unpack<std::chrono::sys_seconds>(pack(time)).value(), time - 123ms);
  EXPECT_THAT(misfit<std::chrono::sys_seconds>(time), HasSubstr("more precise"));
  for (const char* text : {"", "2027-03-01", "2027-03-01T19:30:00", "2027-02-30T19:30:00Z",
                           "2027-03-01T19:30:00.Z", "9999-03-01T19:30:00Z"})
    EXPECT_FALSE(unpack<Time>(pack(text))) << text;
  EXPECT_EQ(misfit<Time>(Time::min()) + misfit<Time>(Time::max()), "");
}

TEST(ValueModel, AnUnorderedSetIsSentSorted) {
  const std::string sent(pack(std::unordered_set{300, -1, 2, -200}));
  EXPECT_EQ(sent, pack(std::vector{-200, -1, 2, 300}));
}

TEST(ValueModel, DecimalsAndUuidsKeepEveryDigit) {
  EXPECT_EQ(Decimal(-5, 2).text(), "-0.05");
  EXPECT_EQ(Decimal(INT64_MIN, 3).units(3).value(), INT64_MIN);
  EXPECT_EQ(Decimal::parse("1.50E+3")->units(1).value(), 15000);
  EXPECT_FALSE(Decimal(1255, 3).units(2));
  EXPECT_FALSE(Decimal::parse("1e19")->units(0));
  for (const char* text : {"", ".", "1,5", "1e", "1.2.3", "NaN", "--1"})
    EXPECT_FALSE(Decimal::parse(text)) << text;
  EXPECT_EQ(Uuid::parse("123E4567-e89b-12d3-a456-426614174000")->text(),
            "123e4567-e89b-12d3-a456-426614174000");
  EXPECT_FALSE(Uuid::parse("123e4567-e89b-12d3-a456-42661417400g"));
}

}  // namespace shardbus::stored_test
