#include "runtime/driver/downing_lease.hpp"

#include <algorithm>
#include <mutex>
#include <optional>
#include <utility>

#include "base/hash.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::runtime {
namespace {

using AnswerKind = downing::Arbiter::Answer::Kind;
using StoredRecord = std::pair<std::vector<std::uint64_t>, std::vector<std::uint64_t>>;

constexpr Duration kAnswerPoll = std::chrono::milliseconds(10);
constexpr Duration kFailureReports = std::chrono::seconds(30);
constexpr Duration kDowningLeaseMax = std::chrono::seconds(5);

std::string encode_record(const downing::Record& record) {
  StoredRecord stored;
  for (const NodeKey key : record.losers) stored.first.push_back(key.value);
  for (const NodeKey key : record.winners) stored.second.push_back(key.value);
  return std::string(pack(stored));
}

Result<downing::Record> decode_record(const store::StoredEntity& entity) {
  if (!entity.fault.ok()) return entity.fault;
  downing::Record record;
  if (entity.state.data == nullptr) return record;
  if (entity.state.version != DowningLease::kVersion) {
    return Status(Errc::version_mismatch, "the $downing record has version " +
                                              std::to_string(entity.state.version) +
                                              "; upgrade this node");
  }
  const auto stored = unpack<StoredRecord>(*entity.state.data);
  if (!stored) {
    return Status(Errc::store_corrupt,
                  "the $downing record is unreadable; stop all nodes, then start them again");
  }
  for (const std::uint64_t key : stored->first) record.losers.push_back(NodeKey{key});
  for (const std::uint64_t key : stored->second) insert(record.winners, NodeKey{key});
  return record;
}

}  // namespace

struct DowningLease::Reply {
  downing::Arbiter::Answer answer{};
  std::uint64_t number = 0;  // the revision of a record, or the epoch of a grant
  Status failure{};
};

class DowningLease::Slot {
 public:
  void put(Reply reply) {
    const std::lock_guard lock(mutex_);
    reply_ = std::move(reply);
  }
  std::optional<Reply> take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(reply_, std::nullopt);
  }

 private:
  std::mutex mutex_;
  std::optional<Reply> reply_;
};

// The data plane numbers its own commits under the node's key, so this writer needs another.
DowningLease::DowningLease(Store& store, const NodeInfo& self, std::uint64_t cluster_id)
    : store_(store),
      owner_{node_key(kType + self.name, self.incarnation).value, self.name, self.incarnation},
      id_(std::to_string(cluster_id)),
      arbiter_(self.key) {}

DowningLease::Outcome DowningLease::step(Time now, const MemberSet& set,
                                         const downing::Side& side) {
  using Call = downing::Arbiter::Call;
  Outcome outcome;
  std::optional<downing::Arbiter::Answer> answer;
  if (std::optional<Reply> reply = slot_ == nullptr ? std::nullopt : slot_->take()) {
    slot_.reset();
    if (reply->answer.kind == AnswerKind::record) revision_ = reply->number;
    if (reply->answer.kind == AnswerKind::granted) epoch_ = reply->number;
    if (!reply->failure.ok() && now >= next_report_) {
      next_report_ = now + kFailureReports;
      outcome.failure = reply->failure;
    }
    answer = std::move(reply->answer);
  }
  downing::Arbiter::Actions actions = arbiter_.step(now, set, side, answer);
  if (actions.call != Call::none) slot_ = std::make_shared<Slot>();
  if (actions.call == Call::read) read();
  if (actions.call == Call::acquire) acquire(side.patience);
  if (actions.call == Call::release) release(actions.write);
  deadline_ = std::min(arbiter_.next_deadline(), slot_ == nullptr ? kNever : now + kAnswerPoll);
  outcome.exclusions = std::move(actions.exclusions);
  return outcome;
}

void DowningLease::read() {
  store_.load({{kType, id_}}, [slot = slot_](Result<std::vector<store::StoredEntity>> loaded) {
    if (!loaded) return slot->put({.failure = loaded.error()});
    Result<downing::Record> record = decode_record(loaded->front());
    if (!record) return slot->put({.failure = record.error()});
    slot->put({{AnswerKind::record, std::move(*record)}, loaded->front().revision});
  });
}

// The lease ends before this node's patience, so no write lands after it has given up.
void DowningLease::acquire(Duration patience) {
  const auto time = std::chrono::duration_cast<milliseconds>(std::min(patience, kDowningLeaseMax));
  store_.acquire(owner_, time, {{.type = kType, .layout = "1"}},
                 [slot = slot_](Result<Store::Timed<store::Lease>> leases) {
                   if (!leases) return slot->put({.failure = leases.error()});
                   const store::Lease& lease = leases->results.front();
                   const auto kind = lease.granted ? AnswerKind::granted : AnswerKind::refused;
                   slot->put({{kind}, lease.epoch});
                 });
}

void DowningLease::release(const std::optional<downing::Record>& record) {
  store::ShardCommit shard{.fence = {kType, 0, epoch_}, .release = true};
  if (record) {
    const auto data = std::make_shared<const std::string>(encode_record(*record));
    shard.writes.push_back(
        {id_, revision_, revision_ + 1, store::State{revision_ + 1, kVersion, data}});
  }
  store::Commit commit{owner_.key, ++commits_, {std::move(shard)}};
  store_.commit(std::make_shared<const store::Commit>(std::move(commit)),
                [slot = slot_](Result<std::vector<store::Outcome>> outcomes) {
                  if (!outcomes) return slot->put({.failure = outcomes.error()});
                  const bool done = outcomes->front() == store::Outcome::committed;
                  slot->put({{done ? AnswerKind::released : AnswerKind::refused}});
                });
}

}  // namespace shardbus::runtime
