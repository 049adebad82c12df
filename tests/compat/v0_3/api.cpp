// A program written against the C++ API of shardbus 0.3.0. Frozen: see ../README.md.
#include <atomic>
#include <cstdlib>
#include <iostream>

#include "names.inc"

namespace sb = shardbus;

void frozen::expect(bool holds, const char* file, int line) {
  if (holds) return;
  std::cerr << file << ":" << line << ": this held in shardbus 0.3.0 and no longer does\n";
  std::_Exit(1);
}

namespace {

using namespace std::chrono_literals;
using frozen::expect;

constexpr sb::milliseconds kPatience = 60s;
std::atomic<int> attempts{0};

struct ShowState {
  sb::Map<int, sb::Decimal> seats;
  std::string given_up;
  MSGPACK_DEFINE_MAP(seats, given_up)
};

struct Summary {
  std::size_t sold = 0;
  std::string given_up;
  MSGPACK_DEFINE_MAP(sold, given_up)
};

struct Show {
  ShowState state;

  int handle(const int& seat, sb::Context& context) {
    if (state.seats.contains(seat)) throw sb::Rejected("seat_taken", seat);
    state.seats[seat] = sb::Decimal(1250, 2);
    context.entity("bank", "b").tell("charge", -1).check();
    return seat;
  }
  void handle(const sb::UndeliveredMessage& letter) { state.given_up = letter.method; }
  Summary handle(const Summary&) const { return view(); }
  Summary view() const { return {state.seats.size(), state.given_up}; }
};

struct Charged {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};

struct Refunded {
  static constexpr std::string_view kTypeName = "Returned";
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};

struct Bank {
  using StoredEvent = std::variant<Charged, Refunded>;
  int state = 0;

  void apply(const Charged& event) { state += event.amount; }
  void apply(const Refunded& event) { state -= event.amount; }
  int handle(const int& amount, sb::Context& context) {
    if (amount < 0) {
      attempts += context.caller().value().id == "rock" && !context.message_id().empty();
      throw std::runtime_error("the bank is closed");
    }
    context.emit(Charged{amount});
    context.emit(Refunded{1});
    return state;
  }
};

void host_types(sb::TestCluster& cluster) {
  sb::TypeOptions shows{.shard_count = 2, .persistence = sb::Persistence::state, .view = true};
  shows.lifecycle.max_concurrency = 8;
  shows.lifecycle.on_dead_letter = "give_up";
  cluster.host<Show>("show", shows, sb::on<int>("sell").cancellable(),
                     sb::on<sb::UndeliveredMessage>("give_up"),
                     sb::on<Summary>("get").read_only().coalesced());
  sb::TypeOptions banks{
      .shard_count = 2, .persistence = sb::Persistence::events, .strict_state = true};
  banks.lifecycle.redelivery = {{.max_attempts = 2}};
  cluster.host<Bank>("bank", banks, sb::on<int>("charge"));
}

}  // namespace

int main() {
  frozen::check_structs();
  sb::TestCluster cluster({.timeout = kPatience});
  host_types(cluster);
  const sb::EntityRef rock = cluster.entity("show", "rock"), bank = cluster.entity("bank", "b");

  auto watch = rock.watch<Summary>("get", Summary{});
  expect(watch.next(kPatience).value().sold == 0);
  expect(rock.ask<int>("sell", 7, kPatience).value() == 7);
  expect(watch.next(kPatience).value().sold == 1);
  watch.close();
  expect(bank.ask<int>("charge", 5, kPatience).value() == 4);
  const auto began = cluster.now();
  cluster.advance(24h);
  cluster.crash();
  expect(cluster.now() == began + 24h && attempts == 2 && cluster.dead_letters().size() == 1);
  expect(bank.ask<int>("charge", 5, kPatience).value() == 8);
  try {
    (void)rock.ask<int>("sell", 7, kPatience).value();
    expect(false);
  } catch (const sb::Rejected& rejected) {
    expect(rejected.reason() == "seat_taken" && rejected.details<int>().value() == 7);
  }
  std::string rows;
  for (const auto& row : cluster.node().query("show", {.where = {{"sold", ">", 0}}}))
    rows += row.value().id + " " + row->as<Summary>().value().given_up;
  expect(rows == "rock charge");
  const auto gateway = sb::Gateway::start(cluster.node(), {.listen = "127.0.0.1:0"});
  expect(gateway.value().url().starts_with("http://127.0.0.1:"));
}
