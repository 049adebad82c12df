// One page of a scan over several databases. It takes each shard's rows from the database that had
// the shard both before and after the reading, and starts again if a shard has moved in between.
#include "base/hash.hpp"
#include "store/databases/routed.hpp"
#include "store/databases/routing.hpp"

namespace shardbus::store::databases {
namespace {

class MergedScan : public std::enable_shared_from_this<MergedScan> {
 public:
  MergedScan(std::shared_ptr<Routing> routing, Scan range, Store::Done<ScanPage> done)
      : routing_(std::move(routing)), range_(std::move(range)), done_(std::move(done)) {}

  void start() {
    roots_ = routing_->roots(range_.type);
    roots_ == 0 ? read({0}) : locate(&MergedScan::read);
  }

 private:
  using Homes = std::vector<std::uint32_t>;  // by root

  void locate(void (MergedScan::*then)(const Homes&)) {
    std::vector<EntityKey> keys(std::max(roots_, 1U), {range_.type, {}});
    for (std::uint32_t root = 0; root < keys.size(); ++root) keys[root].shard = root;
    const auto found = [self = shared_from_this(), then](const Result<Homes>& homes) {
      homes ? (*self.*then)(*homes) : self->done_(homes.error());
    };
    routing_->locate(std::move(keys), found, CallKind::scan);
  }

  void read(const Homes& homes) {
    homes_ = homes;
    unread_.insert(homes.begin(), homes.end());
    page_ = {};
    read_next();
  }

  void read_next() {
    if (unread_.empty()) return locate(&MergedScan::finish);
    const std::uint32_t database = unread_.extract(unread_.begin()).value();
    routing_->pools().at(database)->scan(
        range_, [self = shared_from_this(), database](Result<ScanPage> part) {
          if (!part) return self->done_(part.error());
          self->merge(database, *part);
          self->read_next();
        });
  }

  // The page ends where the first of the databases' pages does.
  void merge(std::uint32_t database, ScanPage& part) {
    std::vector<ScanPage::Entry>& all = page_.entries;
    const auto earlier = std::ssize(all);
    for (ScanPage::Entry& entry : part.entries) {
      if (roots_ == 0 || homes_[shard_of(entry.id, roots_).value] == database)
        all.push_back(std::move(entry));
    }
    std::ranges::inplace_merge(all, all.begin() + earlier, {}, &ScanPage::Entry::id);
    if (!part.next.empty() && (page_.next.empty() || part.next < page_.next))
      page_.next = part.next;
    while (!page_.next.empty() && !all.empty() && all.back().id >= page_.next) all.pop_back();
  }

  void finish(const Homes& homes) {
    if (homes == homes_ && routing_->roots(range_.type) == roots_) return done_(std::move(page_));
    if (--attempts_ > 0) return start();
    done_(Status(Errc::store_unavailable,
                 "the shards of " + range_.type + " keep moving; try again"));
  }

  const std::shared_ptr<Routing> routing_;
  const Scan range_;
  Store::Done<ScanPage> done_;
  int attempts_ = 8;
  std::uint32_t roots_ = 0;
  Homes homes_;
  std::set<std::uint32_t> unread_;
  ScanPage page_;
};

}  // namespace

void scan_all(std::shared_ptr<Routing> routing, Scan range, Store::Done<ScanPage> done) {
  std::make_shared<MergedScan>(std::move(routing), std::move(range), std::move(done))->start();
}

}  // namespace shardbus::store::databases
