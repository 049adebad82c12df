// Raises the floor of epochs in the databases that have or are getting a type, and dates the older
// moves in them. The others may be down.
#include "store/databases/routed.hpp"
#include "store/databases/routing.hpp"
#include "store/postgresql/epoch_floor.hpp"
#include "store/postgresql/older_moves.hpp"

namespace shardbus::store::databases {
namespace {

// A move carries the floor along. One that ends before the raise reaches its source shows in the
// next look at the homes. An older tool does not carry it, so the targets are raised too.
class FloorRaise : public std::enable_shared_from_this<FloorRaise> {
 public:
  FloorRaise(std::shared_ptr<Routing> routing, std::string type, std::uint64_t at_least,
             Store::Done<std::uint64_t> done)
      : routing_(std::move(routing)),
        type_(std::move(type)),
        floor_(at_least),
        done_(std::move(done)) {}

  // The first database also has the leases of the type's former shard counts.
  void step() {
    homes_.insert(0);
    // Only a visit to each shows the highest epoch, so second visits come last.
    auto next = std::ranges::find_if(homes_, [this](auto home) { return !raised_.contains(home); });
    if (next == homes_.end())
      next = std::ranges::find_if(homes_, [this](auto home) { return raised_.at(home) < floor_; });
    if (next == homes_.end() && !is_located_) return locate();
    const auto unread =
        std::ranges::find_if(homes_, [this](auto home) { return !dated_.contains(home); });
    if (next == homes_.end() && unread == homes_.end()) return done_(floor_);
    if (--calls_left_ < 0) {
      return done_(
          Status(Errc::store_unavailable, "the shards of " + type_ + " keep moving; try again"));
    }
    next == homes_.end() ? read_moves(*unread) : raise(*next);
  }

 private:
  // A callback that passes a result on to `then`, or ends the raise with its error.
  template <class T, class Then>
  Store::Done<T> after(Then then) {
    return [self = shared_from_this(), then = std::move(then)](const Result<T>& result) {
      result ? then(*result) : self->done_(result.error());
    };
  }

  void raise(std::uint32_t home) {
    is_located_ = false;
    auto raised = [this, home](std::uint64_t epoch) {
      floor_ = raised_[home] = epoch;
      step();
    };
    routing_->pools().at(home)->raise_epoch_floor(type_, floor_, after<std::uint64_t>(raised));
  }

  void read_moves(std::uint32_t home) {
    auto read = [cluster = routing_->cluster(), type = type_, home,
                 roots = roots_in(places_, home)](Connection& db) {
      return postgresql::read_older_moves(db, survey(db, cluster, type).type, home != 0, roots);
    };
    auto found = [this, home](const OlderMoves& moves) {
      if (moves.has_traces()) return date(home, moves);
      dated_.insert(home);
      lapse_ = std::max(lapse_, moves.lapse);
      // One further round of raises then covers the lapses of all homes.
      if (std::ranges::includes(dated_, homes_)) floor_ = std::max(floor_, lapse_);
      step();
    };
    routing_->pools().run<OlderMoves>(home, CallKind::load, std::move(read),
                                      after<OlderMoves>(found));
  }

  // Another process may date them first, so the next step reads the lapse that counts.
  void date(std::uint32_t home, const OlderMoves& moves) {
    auto write = [this, home, moves](std::uint64_t floor) {
      auto work = [moves, floor](Connection& db) {
        postgresql::date_older_moves(db, moves, floor);
        return true;
      };
      routing_->pools().run<bool>(home, CallKind::repartition, std::move(work),
                                  after<bool>([this](bool /*written*/) { step(); }));
    };
    routing_->pools().run<std::uint64_t>(0, CallKind::load, &postgresql::read_epoch_floor,
                                         after<std::uint64_t>(std::move(write)));
  }

  void locate() {
    const std::uint32_t roots = routing_->roots(type_);
    std::vector<EntityKey> keys(std::max(roots, 1U), {type_, {}});
    for (std::uint32_t root = 0; root < keys.size(); ++root) keys[root].shard = root;
    auto found = [this, roots](const std::vector<std::uint32_t>& places) {
      places_ = places;
      homes_ = routing_->move_targets(type_);
      homes_.insert(places.begin(), places.end());
      is_located_ = routing_->roots(type_) == roots;
      step();
    };
    routing_->locate(std::move(keys), after<std::vector<std::uint32_t>>(found));
  }

  const std::shared_ptr<Routing> routing_;
  const std::string type_;
  std::uint64_t floor_, lapse_ = 0;
  Store::Done<std::uint64_t> done_;
  std::vector<std::uint32_t> places_;  // by root
  std::set<std::uint32_t> homes_, dated_;
  std::map<std::uint32_t, std::uint64_t> raised_;  // by database
  bool is_located_ = false;                        // since the last raise
  std::int64_t calls_left_ = 12 * std::ssize(routing_->pools().numbers());
};

}  // namespace

void raise_floor_in_homes(std::shared_ptr<Routing> routing, std::string type,
                          std::uint64_t at_least, Store::Done<std::uint64_t> done) {
  std::make_shared<FloorRaise>(std::move(routing), std::move(type), at_least, std::move(done))
      ->step();
}

}  // namespace shardbus::store::databases
