// Raises the floor of epochs in the databases that have or are getting a type. The others may be
// down.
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
    if (next == homes_.end()) return is_located_ ? done_(RaisedFloor{floor_, moves_}) : locate();
    if (--calls_left_ < 0) {
      return done_(
          Status(Errc::store_unavailable, "the shards of " + type_ + " keep moving; try again"));
    }
    is_located_ = false;
    auto raised = [self = shared_from_this(), home = *next](const Result<RaisedFloor>& floor) {
      if (!floor) return self->done_(floor.error());
      self->floor_ = self->raised_[home] = floor->epoch;
      self->moves_.erase(home);
      for (const auto& [own_number, digest] : floor->older_moves) self->moves_[home] = digest;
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

  const std::shared_ptr<Routing> routing_;
  const std::string type_;
  std::uint64_t floor_;
  Store::Done<RaisedFloor> done_;
  OlderMoves moves_;
  std::set<std::uint32_t> homes_;
  std::map<std::uint32_t, std::uint64_t> raised_;  // by database
  bool is_located_ = false;                        // since the last raise
  std::int64_t calls_left_ = 8 * std::ssize(routing_->pools().numbers());
};

}  // namespace

void raise_floor_in_homes(std::shared_ptr<Routing> routing, std::string type,
                          std::uint64_t at_least, Store::Done<RaisedFloor> done) {
  std::make_shared<FloorRaise>(std::move(routing), std::move(type), at_least, std::move(done))
      ->step();
}

}  // namespace shardbus::store::databases
