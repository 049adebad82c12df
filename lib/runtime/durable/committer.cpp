#include "runtime/durable/committer.hpp"

namespace shardbus::runtime {

namespace {

std::size_t writes_of(const store::Commit& commit) {
  std::size_t writes = 0;
  for (const store::ShardCommit& shard : commit.shards) writes += shard.writes.size();
  return writes;
}

bool has_erased_events(const Record& record) {
  return record.erased != nullptr && std::ranges::any_of(*record.erased, [](const auto& one) {
           return one.second.has_value();
         });
}

void take_back(Batch& batch, const store::ShardCommit& sent) {
  batch.writes.insert(batch.writes.begin(), sent.writes.begin(), sent.writes.end());
}

}  // namespace

void Committer::step() {
  if (next_deadline() > context_.now) return;
  if (commit_ == nullptr) gather();
  if (commit_ != nullptr) send();
}

void Committer::gather() {
  // A store recognises only a writer's last commit, so each lane is a writer.
  store::Commit commit{
      context_.self().value ^ static_cast<std::uint64_t>(lane_), ++numbers_, {}, true};
  commit.older_readers = context_.older_readers;
  resending_.empty() ? take_new(commit) : take_part(commit);
  if (!batches_.empty()) commit_ = std::make_shared<store::Commit>(std::move(commit));
  began_ = context_.now;
  sent_ = context_.exact_time();
  in_doubt_ = false;
  if (small_ != nullptr) small_busy_ = small_->busy_time();
  if (small_ != nullptr || commit_ == nullptr) return;
  parts_.dispatcher.commit_window(database_).on_sent();
  parts_.dispatcher.on_commits_changed();
}

void Committer::take_new(store::Commit& commit) {
  search_ = {};
  // Turns that were in progress may have gone far beyond the limit.
  const std::vector<DurableShard*> shards =
      parts_.table.take_batched(database_, lane_, context_.config.buffered_bytes);
  commit.shards.reserve(shards.size());
  for (DurableShard* const shard : shards) {
    std::unique_ptr<Batch> batch = take(*shard);
    if (batch == nullptr) continue;
    shard->sent = batch.get();
    if (!batch->traces.empty()) batch->sent = context_.exact_time();
    commit.shards.push_back({shard->fence(), std::move(batch->writes), batch->release});
    batches_.push_back(std::move(batch));
  }
}

// Entities are independent of each other, so even one shard's writes may be committed apart.
void Committer::take_part(store::Commit& commit) {
  for (std::size_t left = search_.limit(); left > 0 && !resending_.empty();) {
    auto [batch, fence] = std::move(resending_.front());
    resending_.pop_front();
    if (batch->shard.sent != batch.get()) {
      parts_.table.end(*batch, Errc::stale_owner, Leases::kEnded);
      continue;
    }
    std::vector<store::EntityWrite>& rest = batch->writes;
    const auto end = rest.begin() + static_cast<std::ptrdiff_t>(std::min(left, rest.size()));
    std::vector<store::EntityWrite> part(std::move_iterator(rest.begin()), std::move_iterator{end});
    rest.erase(rest.begin(), end);
    left -= part.size();
    commit.shards.push_back({std::move(fence), std::move(part), batch->release && rest.empty()});
    batches_.push_back(std::move(batch));
  }
  parts_.entities.unpause(Pause::no_credit);
}

// Both lanes share the database's log and processors. So the large one rests in proportion to the
// small commits that it has competed with.
void Committer::finish(std::uint64_t rows) {
  constexpr Duration kRestMax = std::chrono::seconds(1);
  busy_ = busy_time();
  batches_.clear();
  commit_.reset();
  if (small_ != nullptr) {
    rest_until_ = context_.now + std::min(2 * (small_->busy_time() - small_busy_), kRestMax);
    return;
  }
  parts_.dispatcher.commit_window(database_).on_ended(static_cast<std::int64_t>(rows),
                                                      context_.now - began_);
  parts_.dispatcher.on_commits_changed();
}

// A shard has one batch in flight, even while it changes its database.
std::unique_ptr<Batch> Committer::take(DurableShard& shard) {
  if (shard.database != database_ || (shard.open == nullptr && shard.bounced == nullptr)) return {};
  if (shard.lane() != lane_) return {};
  if (shard.following || shard.sent != nullptr) {
    shard.passed_over = true;
    return shard.following ? nullptr : std::move(shard.bounced);
  }
  // A former primary shows renewals that no standby has, so its own check is not enough.
  if (shard.confirmed_until <= context_.now && !shard.releasing) {
    shard.passed_over = true;
    return {};
  }
  for (const auto& record : shard.open->records) record.lock()->write = Record::kNoWrite;
  shard.open->release = shard.releasing;
  shard.last_writes = shard.open->writes.size();
  return std::move(shard.open);
}

bool Committer::has_readers(const Record& record, const store::EntityWrite& write) const {
  return !write.events.empty() &&
         ((record.positions && parts_.table.subscriptions().sends(record.shard.type())) ||
          parts_.followers.follows(record));
}

// Followers and subscriptions read the store anyway, but an erase does not wait for the PUB port.
TimeWanted Committer::time_wanted() const {
  TimeWanted wanted = TimeWanted::never;
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    const Batch& batch = *batches_[i];
    if (batch.shard.sent != &batch ||
        batch.shard.entities.kind.behaviour.persistence != Persistence::events)
      continue;
    const std::vector<store::EntityWrite>& writes = commit_->shards[i].writes;
    for (std::size_t at = 0; at < writes.size(); ++at) {
      const Record& record = *batch.records[at].lock();
      const bool has_events = !writes[at].events.empty() || has_erased_events(record);
      if (has_events && parts_.followers.publishes(record)) return TimeWanted::always;
      if (wanted == TimeWanted::never && has_readers(record, writes[at]))
        wanted = TimeWanted::if_cheap;
    }
  }
  return wanted;
}

// An event's cursor has the time of its commit, so only with that can it be served from memory.
void Committer::send() {
  retry_at_ = kNever;
  const auto done = [this](const auto& result) {
    if (!result) {
      on_failure(result.error());
    } else if constexpr (requires { result->now_ms; }) {
      on_outcomes(result->results, result->now_ms);
    } else {
      on_outcomes(*result, 0);
    }
    parts_.entities.unpause(Pause::no_credit);
  };
  const std::shared_ptr<Store> store = parts_.link.database(database_);
  auto then = parts_.link.after_commit(database_, done);
  const TimeWanted wanted = time_wanted();
  auto* const journal =
      wanted != TimeWanted::never ? dynamic_cast<JournalReader*>(store.get()) : nullptr;
  if (journal != nullptr) return journal->commit_with_time(commit_, wanted, std::move(then));
  store->commit(commit_, std::move(then));
}

// The store recognises a repeated commit, so a retry also finds out an unknown outcome.
void Committer::on_failure(const Status& error) {
  in_doubt_ = in_doubt_ || error_info(error.code()).may_have_happened;
  if (error.cause() == kCauseRowRefused) return on_refusal(error);
  const Time until =
      std::min(began_, parts_.link.failing_since(database_)) + context_.config.store.timeout;
  const bool damaged = error.code() == Errc::store_corrupt;
  if (!damaged && (in_doubt_ || !failing_) && context_.now + StoreLink::kRetryDelay < until) {
    context_.count(Count::commit_retries);
    retry_at_ = context_.now + StoreLink::kRetryDelay;
    return;
  }
  failing_ = true;
  context_.count(Count::commit_failures);
  const std::string why = "the commit failed: " + parts_.link.failure(database_);
  const Errc code = damaged ? Errc::store_corrupt : Errc::store_unavailable;
  for (const std::unique_ptr<Batch>& batch : batches_) {
    discard(*batch, in_doubt_ && !batch->records.empty() ? Errc::unknown_outcome : code, why);
  }
  finish(0);
  if (damaged) return;
  // These have waited as long, and their callers should hear the reason before their own timeouts.
  for (DurableShard* const shard : parts_.table.take_batched(database_, lane_)) {
    if (shard->database == database_ && (shard->open != nullptr || shard->bounced != nullptr))
      parts_.leases.lose(*shard, code, why);
  }
}

void Committer::on_refusal(const Status& error) {
  const std::size_t writes = writes_of(*commit_);
  const std::string why = "the commit failed: " + error.text();
  // An earlier attempt could still land between the parts, which only a new epoch prevents.
  if (in_doubt_ || writes == 0) {
    context_.count(Count::commit_failures);
    for (const auto& batch : batches_)
      discard(*batch, in_doubt_ ? Errc::unknown_outcome : Errc::store_unavailable, why);
    return finish(0);
  }
  const bool found = search_.on_refused(writes);
  for (std::size_t i = batches_.size(); i-- > 0;) {
    Batch& batch = *batches_[i];
    const store::ShardCommit& sent = commit_->shards[i];
    take_back(batch, sent);
    const bool blamed = found && !sent.writes.empty() && batch.shard.sent == &batch;
    if (blamed && !parts_.refusals.roll_back(batch, error)) {
      context_.count(Count::commit_failures);
      discard(batch, Errc::store_unavailable, why);
    } else {
      resending_.push_front({std::move(batches_[i]), sent.fence});
    }
  }
  finish(0);
}

void Committer::on_outcomes(const std::vector<store::Outcome>& outcomes, std::int64_t time_ms) {
  context_.count(Count::commits);
  context_.meters.commit.add(context_.exact_time() - sent_);
  const std::uint64_t writes = writes_of(*commit_);
  search_.on_committed(writes);
  context_.meters.count_batch(writes);
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    Batch& batch = *batches_[i];
    if (outcomes.at(i) == store::Outcome::committed) {
      failing_ = failing_ && batch.records.empty();
      release(batch, commit_->shards[i], time_ms);
      if (!batch.writes.empty())
        resending_.push_front({std::move(batches_[i]), commit_->shards[i].fence});
      continue;
    }
    if (outcomes[i] == store::Outcome::stale && batch.shard.sent == &batch &&
        parts_.link.databases() != nullptr) {
      bounce(std::move(batches_[i]), commit_->shards[i]);
      continue;
    }
    context_.count(Count::stale_commits);
    discard(batch, Errc::stale_owner,
            outcomes[i] == store::Outcome::stale ? Leases::kEnded
                                                 : "another writer changed an entity of the shard");
  }
  finish(writes);
}

// The lease may have been lost since; the replies are true all the same.
void Committer::release(Batch& batch, const store::ShardCommit& committed, std::int64_t time_ms) {
  const bool current = batch.shard.sent == &batch;
  const bool whole = batch.writes.empty();
  if (current && whole) batch.shard.sent = nullptr;
  if (current && whole && std::exchange(batch.shard.passed_over, false))
    parts_.table.queue(batch.shard);
  context_.count(Count::commit_writes, committed.writes.size());
  for (std::size_t i = 0; current && i < committed.writes.size(); ++i) {
    Record& record = *batch.records[i].lock();
    batch.shard.failures = 0;
    --record.uncommitted;
    const store::EntityWrite& write = committed.writes[i];
    record.committed_revision = write.revision;
    if (const bool keeps = time_ms != 0 && has_readers(record, write); keeps || record.tail)
      parts_.recent.on_committed(record.tail, write, committed.fence.epoch, keeps ? time_ms : 0);
    if (record.positions) parts_.table.subscriptions().on_committed(record);
    parts_.followers.on_committed(record, write, committed.fence.epoch, time_ms);
    parts_.outbox.on_committed(record, write.outbox);
    const Cell* const cell = batch.shard.entities.cells.find(record.id);
    if (cell == nullptr) {
      parts_.table.may_evict(record);
    } else if (cell->phase() == core::Phase::inactive ||
               ((context_.config.test != nullptr || record.isolated) && cell->work != nullptr)) {
      parts_.entities.schedule(*cell->work);  // it may be waiting to read these events
    }
  }
  if (!whole) {
    batch.records.erase(batch.records.begin(),
                        batch.records.begin() + std::ssize(committed.writes));
    return parts_.refusals.release(batch, committed.writes);
  }
  parts_.table.end(batch, Errc::ok);
  if (current && committed.release) parts_.leases.on_released(batch.shard);
}

// Nothing of it was stored. If the shard has moved, its lease went along and nobody need notice.
void Committer::bounce(std::unique_ptr<Batch> batch, const store::ShardCommit& refused) {
  DurableShard& shard = batch->shard;
  take_back(*batch, refused);
  shard.bounced = std::move(batch);
  const bool followed = shard.database != database_ || shard.epoch != refused.fence.epoch;
  followed ? parts_.table.queue(shard) : parts_.leases.on_stale(shard);
}

void Committer::discard(Batch& batch, Errc code, const std::string& why) {
  if (batch.shard.sent == &batch) {
    parts_.leases.lose(batch.shard, code == Errc::unknown_outcome ? Errc::store_unavailable : code,
                       why);
  }
  parts_.table.end(batch, code, why);
}

void Committer::abandon(std::string_view why) {
  for (const auto& batch : batches_) parts_.table.end(*batch, Errc::unknown_outcome, why);
  for (const Resend& one : resending_) parts_.table.end(*one.batch, Errc::not_ready, why);
  for (const DurableShard& shard : parts_.table.shards()) {
    for (Batch* const batch : {shard.bounced.get(), shard.open.get()}) {
      if (batch != nullptr && shard.database == database_)
        parts_.table.end(*batch, Errc::not_ready, why);
    }
  }
}

}  // namespace shardbus::runtime
