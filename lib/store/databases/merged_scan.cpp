// One read of a type's views over several databases. It takes each shard's rows from the database
// that had the shard both before and after the reading, and starts again if one has moved.
#include "base/hash.hpp"
#include "store/databases/routed.hpp"
#include "store/databases/routing.hpp"

namespace shardbus::store::databases {
namespace {

using IsHome = std::function<bool(const std::string& id)>;

void read_part(SessionStore& store, const Scan& range, Store::Done<ScanPage> done) {
  store.scan(range, std::move(done));
}

void read_part(SessionStore& store, const IndexRead& read, Store::Done<IndexEntries> done) {
  store.read_index(read, std::move(done));
}

// The page ends where the first of the databases' pages does.
void merge_part(ScanPage& page, ScanPage& part, const IsHome& is_home) {
  std::vector<ScanPage::Entry>& all = page.entries;
  const auto earlier = std::ssize(all);
  for (ScanPage::Entry& entry : part.entries) {
    if (is_home(entry.id)) all.push_back(std::move(entry));
  }
  std::ranges::inplace_merge(all, all.begin() + earlier, {}, &ScanPage::Entry::id);
  if (!part.next.empty() && (page.next.empty() || part.next < page.next)) page.next = part.next;
  while (!page.next.empty() && !all.empty() && all.back().id >= page.next) all.pop_back();
}

void merge_part(IndexEntries& all, IndexEntries& part, const IsHome& is_home) {
  all.state = std::max(all.state, part.state);
  all.has_all_shards &= part.has_all_shards;
  for (IndexEntries::Entry& entry : part.entries) {
    entry.is_copy = !is_home(entry.id);
    if (!entry.is_copy || entry.is_last) all.entries.push_back(std::move(entry));
  }
}

template <class Request, class Page>
class MergedRead : public std::enable_shared_from_this<MergedRead<Request, Page>> {
 public:
  MergedRead(std::shared_ptr<Routing> routing, Request request, Store::Done<Page> done)
      : routing_(std::move(routing)), request_(std::move(request)), done_(std::move(done)) {}

  void start() {
    roots_ = routing_->roots(request_.type);
    roots_ == 0 ? read({0}) : locate(&MergedRead::read);
  }

 private:
  using Homes = std::vector<std::uint32_t>;  // by root

  void locate(void (MergedRead::*then)(const Homes&)) {
    std::vector<EntityKey> keys(std::max(roots_, 1U), {request_.type, {}});
    for (std::uint32_t root = 0; root < keys.size(); ++root) keys[root].shard = root;
    const auto found = [self = this->shared_from_this(), then](const Result<Homes>& homes) {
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
    if (unread_.empty()) return confirm();
    const std::uint32_t database = unread_.extract(unread_.begin()).value();
    read_part(*routing_->pools().at(database), request_,
              [this, self = this->shared_from_this(), database](Result<Page> part) {
                if (!part) return done_(part.error());
                merge_part(page_, *part, [this, database](const std::string& id) {
                  return roots_ == 0 || homes_[shard_of(id, roots_).value] == database;
                });
                read_next();
              });
  }

  void confirm() {
    if constexpr (std::is_same_v<Page, IndexEntries>) {
      if (roots_ == 0 && page_.has_all_shards) return done_(std::move(page_));
    }
    locate(&MergedRead::finish);
  }

  void finish(const Homes& homes) {
    if (homes == homes_ && routing_->roots(request_.type) == roots_) return done_(std::move(page_));
    if (--attempts_ > 0) return start();
    done_(Status(Errc::store_unavailable,
                 "the shards of " + request_.type + " keep moving; try again"));
  }

  const std::shared_ptr<Routing> routing_;
  const Request request_;
  Store::Done<Page> done_;
  int attempts_ = 8;
  std::uint32_t roots_ = 0;
  Homes homes_;
  std::set<std::uint32_t> unread_;
  Page page_;
};

}  // namespace

void scan_all(std::shared_ptr<Routing> routing, Scan range, Store::Done<ScanPage> done) {
  std::make_shared<MergedRead<Scan, ScanPage>>(std::move(routing), std::move(range),
                                               std::move(done))
      ->start();
}

void read_index_in_all(std::shared_ptr<Routing> routing, IndexRead read,
                       Store::Done<IndexEntries> done) {
  std::make_shared<MergedRead<IndexRead, IndexEntries>>(std::move(routing), std::move(read),
                                                        std::move(done))
      ->start();
}

}  // namespace shardbus::store::databases
