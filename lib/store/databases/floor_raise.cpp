// Raises the floor of epochs in all databases. Only those that have or are getting the type must
// answer.
#include "store/databases/routed.hpp"
#include "store/databases/routing.hpp"

namespace shardbus::store::databases {
namespace {

// A move carries the floor along. One that ends before the raise reaches its source shows in the
// next look at the homes. An older tool does not carry it, so the targets are raised too.
class FloorRaise : public std::enable_shared_from_this<FloorRaise> {
 public:
  FloorRaise(std::shared_ptr<Routing> routing, std::string type, std::uint64_t at_least,
             Store::Done<RaisedFloor> done)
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
    if (next == homes_.end()) return is_located_ ? raise_others() : locate();
    if (--calls_left_ < 0) {
      return done_(
          Status(Errc::store_unavailable, "the shards of " + type_ + " keep moving; try again"));
    }
    is_located_ = false;
    auto raised = [self = shared_from_this(), home = *next](const Result<RaisedFloor>& floor) {
      if (!floor) return self->done_(floor.error());
      self->floor_ = self->raised_[home] = floor->epoch;
      self->step();
    };
    routing_->pools().at(*next)->raise_epoch_floor(type_, floor_, std::move(raised));
  }

 private:
  void locate() {
    const std::uint32_t roots = routing_->roots(type_);
    std::vector<EntityKey> keys(std::max(roots, 1U), {type_, {}});
    for (std::uint32_t root = 0; root < keys.size(); ++root) keys[root].shard = root;
    auto found = [self = shared_from_this(),
                  roots](const Result<std::vector<std::uint32_t>>& homes) {
      if (!homes) return self->done_(homes.error());
      self->homes_ = self->routing_->move_targets(self->type_);
      self->homes_.insert(homes->begin(), homes->end());
      self->is_located_ = self->routing_->roots(self->type_) == roots;
      self->step();
    };
    routing_->locate(std::move(keys), std::move(found));
  }

  // In parallel, so that several silent databases cost only one timeout. The directory is read
  // after the first database was raised, so `store add` has either listed its own or will raise it.
  void raise_others() {
    routing_->refresh([self = shared_from_this()](const Result<bool>& refreshed) {
      for (const std::uint32_t number : self->routing_->pools().numbers()) {
        if (!self->homes_.contains(number)) self->raise_other(number);
      }
      self->end_call(static_cast<bool>(refreshed));
    });
  }

  void raise_other(std::uint32_t number) {
    ++open_calls_;
    const std::shared_ptr<SessionStore> pool = routing_->pools().at(number);
    if (!pool->health().available) return end_call(false);
    pool->raise_epoch_floor(type_, floor_,
                            [self = shared_from_this()](const Result<RaisedFloor>& floor) {
                              self->end_call(static_cast<bool>(floor));
                            });
  }

  void end_call(bool succeeded) {
    if (!succeeded) is_everywhere_ = false;
    if (--open_calls_ == 0) done_(RaisedFloor{floor_, is_everywhere_});
  }

  const std::shared_ptr<Routing> routing_;
  const std::string type_;
  std::uint64_t floor_;
  Store::Done<RaisedFloor> done_;
  std::set<std::uint32_t> homes_;
  std::map<std::uint32_t, std::uint64_t> raised_;  // by database
  bool is_located_ = false;                        // since the last raise
  std::atomic<std::uint32_t> open_calls_{1};       // for the directory and the other databases
  std::atomic<bool> is_everywhere_{true};
  std::int64_t calls_left_ = 8 * std::ssize(routing_->pools().numbers());
};

}  // namespace

void raise_floor_in_all(std::shared_ptr<Routing> routing, std::string type, std::uint64_t at_least,
                        Store::Done<RaisedFloor> done) {
  std::make_shared<FloorRaise>(std::move(routing), std::move(type), at_least, std::move(done))
      ->step();
}

}  // namespace shardbus::store::databases
