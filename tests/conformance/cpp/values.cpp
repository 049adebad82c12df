#include "entities.hpp"
#include "shardbus/decimal.hpp"
#include "shardbus/uuid.hpp"

namespace conformance {
namespace values {

using namespace std::chrono_literals;

enum class Stage { open, paid };
SHARDBUS_ENUM_NAMES(Stage, {Stage::open, "OPEN"}, {Stage::paid, "PAID"})
enum class Level { low = 1, high };

struct Line {
  int qty = 0;
  MSGPACK_DEFINE_MAP(qty)
  bool operator==(const Line&) const = default;
};
struct Card {
  std::string last4;
  MSGPACK_DEFINE_MAP(last4)
  bool operator==(const Card&) const = default;
};
struct Cash {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount)
  bool operator==(const Cash&) const = default;
};

struct Everything {
  std::int64_t smallest = 0;
  std::uint64_t largest = 0;
  double ratio = 0, whole = 0;
  bool flag = false;
  std::string text;
  std::vector<unsigned char> blob;
  std::chrono::system_clock::time_point at;
  std::chrono::year_month_day day = 1970y / 1 / 1;
  std::chrono::milliseconds wait{};
  shardbus::Decimal price;
  shardbus::Uuid key;
  Stage stage = Stage::open;
  Level level = Level::low;
  std::set<std::string> seats;
  std::tuple<int, std::string> pair;
  std::map<int, Line> lines;
  std::optional<std::string> note, coupon;
  std::vector<std::variant<Card, Cash>> payments;
  MSGPACK_DEFINE_MAP(smallest, largest, ratio, whole, flag, text, blob, at, day, wait, price, key,
                     stage, level, seats, pair, lines, note, coupon, payments)
  bool operator==(const Everything&) const = default;
};

Everything sample() {
  return {INT64_MIN,     UINT64_MAX,
          2.5,           2.0,
          true,          "größer",
          {0x00, 0xff},  std::chrono::sys_days(2027y / 3 / 1) + 18h + 30min + 123ms,
          2027y / 3 / 1, 90500ms,
          {1250, 2},     shardbus::Uuid::parse("123e4567-e89b-12d3-a456-426614174000").value(),
          Stage::paid,   Level::high,
          {"A1", "B2"},  {7, "x"},
          {{3, {7}}},    {},
          "c",           {Card{"4242"}, Cash{5}}};
}

struct Fill {};
struct Check {};
struct Get {};

struct Showcase {
  void handle(const Fill& /*message*/) { state = sample(); }
  void handle(const Everything& value) { state = value; }
  [[nodiscard]] Everything handle(const Get& /*message*/) const { return state; }
  [[nodiscard]] std::vector<std::string> handle(const Check& /*message*/) const {
    if (state == sample()) return {};
    return {"state"};
  }
  Everything state;
};

struct Deposited : Cash {};
struct Withdrawn : Cash {};
template <class Event>
struct Booking {
  void msgpack_unpack(const msgpack::object& amount) { amount.convert(event.amount); }
  Event event;
};

struct Account {
  using StoredEvent = Deposited;
  void apply(const Deposited& event) { state += event.amount; }
  void apply(const Withdrawn& event) { state -= event.amount; }
  template <class Event>
  int handle(const Booking<Event>& booking, shardbus::Context& context) {
    context.emit(booking.event);
    return state;
  }
  [[nodiscard]] int handle(const Get& /*message*/) const { return state; }
  int state = 0;
};

}  // namespace values

std::vector<shardbus::EntityType> value_types() {
  using shardbus::on;
  const auto get = on<values::Get>("get").read_only();
  return {
      shardbus::entity_type<values::Showcase>(
          "showcase", {.shard_count = 16, .persistence = shardbus::Persistence::state}, get,
          on<values::Fill>("fill"), on<values::Everything>("put"),
          on<values::Check>("check").read_only()),
      shardbus::entity_type<values::Account>("account",
                                             {.shard_count = 16,
                                              .persistence = shardbus::Persistence::events,
                                              .durability = {.snapshot_every = 0}},
                                             get, on<values::Booking<values::Deposited>>("deposit"),
                                             on<values::Booking<values::Withdrawn>>("withdraw"))};
}

}  // namespace conformance
