#include "runtime/durable/followers.hpp"

#include "core/journal/paging.hpp"
#include "runtime/durable/checked_asker.hpp"
#include "runtime/durable/journal_read.hpp"
#include "runtime/durable/position_rows.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kFollowerSweep = milliseconds(200);
// A follower that has not asked for one or two of these no longer holds back any trimming.
constexpr Duration kFollowerPeriod = std::chrono::seconds(10);

const Record* loaded_record(const DurableShard& shard, std::string_view id) {
  const auto found = shard.records.find(id);
  return found != shard.records.end() && found->second->loaded ? found->second.get() : nullptr;
}

}  // namespace

Status Followers::on_ask(DurableShard& shard, const wire::Message& ask) {
  if (Status checked = require_checked_asker(context_, links_, ask.correlation.node, "follow");
      !checked)
    return checked;
  const auto watch = wire::parse_watch_request(ask.payload);
  if (!watch || !watch->reads_events()) return {Errc::no_such_method, std::string(ask.method)};
  const Result<wire::EventsRequest> request = wire::parse_events_request(*watch, ask.id);
  if (!request) return request.error();
  if (dynamic_cast<JournalReader*>(link_.database(shard.database).get()) == nullptr)
    return {Errc::config_mismatch, "a custom store cannot be followed; read it with Store::events"};
  auto found = entities_.find({shard.entities.key(), ask.id});
  if (open_ >= kOpenMax || (found == entities_.end() && entities_.size() >= kOpenMax))
    return {Errc::overloaded, "this node has 262144 readers of events; close some, or add nodes"};
  if (found == entities_.end()) {
    const auto added = std::make_shared<Followed>(Followed{shard, std::string(ask.id)});
    found = entities_.emplace(Key{shard.entities.key(), added->id}, added).first;
  }
  Followed& entity = *found->second;
  // The writes that are on their way have trimmed without regard to this follower.
  const Record* const record = loaded_record(shard, ask.id);
  const bool settles = request->follows && !request->from.has_revision() && record != nullptr;
  const std::uint64_t awaited = settles ? record->stored.revision : 0;
  const bool from_now = request->from.kind == wire::EventPosition::Kind::now;
  if (request->follows)
    entity.lowest[0] = std::min(entity.lowest[0], from_now ? awaited : request->from.revision);
  // Any other has to see the commits before its own arrival, and a read may have begun.
  auto same = std::ranges::find_if(entity.readers, [&request](const auto& one) {
    return request->waits && one->request == *request;
  });
  if (same == entity.readers.end()) {
    same = entity.readers.insert(
        same, std::make_shared<Reader>(Reader{found->second, *request, {}, kNever, awaited}));
    if (request->waits && entity.end == request->from) (*same)->stage = Reader::Stage::waiting;
  }
  Reader& reader = **same;
  reader.callers.push_back({ask.correlation.node.value, ask.correlation.slot});
  reader.until = std::min(reader.until, context_.now + milliseconds(ask.time_left_ms) * 3 / 4);
  ++open_;
  queue_due(entity);
  return {};
}

void Followers::wake(const Record& record) {
  const auto found = entities_.find({record.shard.entities.key(), record.id});
  if (found == entities_.end()) return;
  Followed& entity = *found->second;
  if (entity.end && entity.end->revision == record.committed_revision) return;
  ++entity.commits;
  entity.end.reset();
  for (const auto& reader : entity.readers) {
    if (reader->stage == Reader::Stage::waiting) reader->stage = Reader::Stage::due;
  }
  queue_due(entity);
}

// A cursor's own event stays too, because the next read compares it.
std::uint64_t Followers::trim_limit(const Record& record, std::uint64_t wanted) const {
  const auto found = entities_.find({record.shard.entities.key(), record.id});
  std::uint64_t needed = publisher_ ? publisher_->first_needed(record) : UINT64_MAX;
  if (found != entities_.end())
    needed = std::clamp<std::uint64_t>(std::ranges::min(found->second->lowest), 1, needed);
  return std::clamp(needed - 1, wanted - std::min(wanted, kSparedMax), wanted);
}

bool Followers::has_lost_lease(const Followed& entity) {
  const DurableShard& shard = entity.shard;
  return entity.epoch != 0 && (entity.has_left || !shard.serves() || shard.epoch != entity.epoch ||
                               shard.database != entity.database);
}

void Followers::queue_due(Followed& entity) {
  if (entity.epoch == 0) {
    if (!entity.shard.serves()) return;
    entity.epoch = entity.shard.epoch;
    entity.database = entity.shard.database;
    const EntityShard& asked = entity.shard.entities;
    entity.has_left = asked.kind.info->find_shard(entity.id) != asked.id;
  }
  if (has_lost_lease(entity)) return (void)(next_sweep_ = context_.now);
  for (const auto& reader : entity.readers) {
    if (reader->stage != Reader::Stage::due) continue;
    reader->stage = Reader::Stage::queued;
    queues_[entity.database].readers.push_back(reader);
  }
}

bool Followers::has_work() const {
  const bool may_read = std::ranges::any_of(
      queues_, [](const auto& one) { return !one.second.busy && !one.second.readers.empty(); });
  return may_read || swept_leases_ != lease_counts();
}

void Followers::advance() {
  if (next_sweep_ <= context_.now || swept_leases_ != lease_counts()) sweep();
  for (const auto& [database, queue] : queues_) {
    if (!queue.busy) send_reads(database);
  }
}

// It answers last, because a caller in this process may ask again at once.
void Followers::sweep() {
  next_sweep_ = context_.now + kFollowerSweep;
  swept_leases_ = lease_counts();
  const bool ends_period = next_period_ <= context_.now;
  if (ends_period) next_period_ = context_.now + kFollowerPeriod;
  std::vector<std::shared_ptr<Reader>> dismissed, unleased;
  std::erase_if(entities_, [&](const auto& entry) {
    Followed& entity = *entry.second;
    if (ends_period) entity.lowest = {UINT64_MAX, entity.lowest[0]};
    const bool lost = has_lost_lease(entity);
    if (!lost) queue_due(entity);
    for (const auto& reader : entity.readers) {
      // One ask may wait for longer than two periods, and an idle entity may trim meanwhile.
      if (reader->request.waits)
        entity.lowest[0] = std::min(entity.lowest[0], reader->request.from.revision);
      const bool late = reader->until <= context_.now;
      if (entity.epoch == 0 && (late || !entity.shard.wanted)) {
        unleased.push_back(reader);
      } else if (lost || late) {
        dismissed.push_back(reader);
      }
    }
    return lost || (entity.readers.empty() && std::ranges::min(entity.lowest) == UINT64_MAX);
  });
  for (const auto& reader : dismissed) answer(*reader, wire::packed_repeat(reader->request));
  for (const auto& reader : unleased)
    answer(*reader, Status(Errc::store_unavailable, "the store has not granted the shard's lease"));
}

bool Followers::may_go_on(Reader& reader) {
  const std::shared_ptr<Followed> entity = reader.entity.lock();
  if (entity == nullptr || has_lost_lease(*entity))
    answer(reader, wire::packed_repeat(reader.request));
  return reader.stage != Reader::Stage::answered;
}

// One call at a time leaves the other connections to commits and loads.
void Followers::send_reads(std::uint32_t database) {
  constexpr std::size_t kReadsPerCall = 32;
  Queue& queue = queues_[database];
  std::vector<Read> reads;
  JournalRead journals;
  for (; !queue.readers.empty() && reads.size() < kReadsPerCall; queue.readers.pop_front()) {
    const std::shared_ptr<Reader> reader = queue.readers.front().lock();
    if (reader == nullptr || !may_go_on(*reader)) continue;
    const std::shared_ptr<Followed> entity = reader->entity.lock();
    const DurableShard& shard = entity->shard;
    const Record* const record = loaded_record(shard, entity->id);
    const std::uint64_t committed =
        record != nullptr ? record->committed_revision : kMaxWireInteger;
    if (committed < reader->awaited) {
      reader->stage = Reader::Stage::waiting;
      continue;
    }
    reads.push_back({reader, committed, entity->commits});
    JournalRange range = core::range_for(reader->request, committed);
    range.entity = {shard.type(), entity->id, shard.number};
    journals.add(std::move(range), record != nullptr ? record->tail.get() : nullptr);
  }
  if (reads.empty()) return;
  queue.busy = true;
  auto done = [this, &queue, reads = std::move(reads)](Result<std::vector<JournalSlice>> slices) {
    queue.busy = false;
    for (std::size_t i = 0; i < reads.size(); ++i) {
      if (!may_go_on(*reads[i].reader)) continue;
      slices ? on_slice(reads[i], std::move(slices->at(i)))
             : answer(*reads[i].reader, slices.error());
    }
  };
  std::move(journals).send(link_, database, std::move(done));
}

void Followers::on_slice(const Read& read, JournalSlice slice) {
  Reader& reader = *read.reader;
  const wire::EventsRequest& request = reader.request;
  const std::shared_ptr<Followed> entity = reader.entity.lock();
  // An entity that was loaded during the read may have a commit that is not acknowledged yet.
  const Record* const record = loaded_record(entity->shard, entity->id);
  if (read.committed == kMaxWireInteger && record != nullptr &&
      record->committed_revision < slice.revision)
    return read_again(reader);
  const std::uint64_t last = std::min(slice.revision, read.committed);
  const Result<wire::EventsPage> page = core::page_for(request, read.committed, std::move(slice));
  if (!page) return answer_if_leased(read.reader, page.error());
  if (page->next.lacks_event() && page->next.time_ms == 0 && !request.from.has_revision())
    return anchor(read.reader, page->next.revision);
  const bool is_current = read.commits == entity->commits;
  if (request.follows && is_current && page->next.revision == last) entity->end = page->next;
  if (!request.waits) return answer_if_leased(read.reader, wire::packed(*page, request.entity));
  if (!page->events.empty()) return answer(reader, wire::packed(*page, request.entity));
  if (!is_current) return read_again(reader);
  reader.stage = Reader::Stage::waiting;
}

void Followers::anchor(const std::shared_ptr<Reader>& reader, std::uint64_t revision) {
  const std::shared_ptr<Followed> entity = reader->entity.lock();
  Record& record = DurableTable::record(entity->shard, entity->id);
  loader_.load(record, [this, reader, revision, &record](const Status& loaded) {
    if (!may_go_on(*reader)) return;
    if (loaded) return answer_with_anchor(reader, record, revision);
    if (loaded.code() == Errc::store_unavailable) return answer(*reader, loaded);
    answer_if_leased(reader, loaded);
  });
}

// The check of the lease also waits for the commit of the anchor.
void Followers::answer_with_anchor(const std::shared_ptr<Reader>& reader, Record& record,
                                   std::uint64_t revision) {
  const std::uint64_t anchored = record.anchor == nullptr ? 0 : record.anchor->revision;
  if (revision < anchored && anchored <= record.stored.revision)  // the read is outdated
    return answer_if_leased(reader, wire::packed_repeat(reader->request));
  std::optional<std::weak_ptr<Record>> written;
  if (anchored != revision) {
    record.anchor = std::make_unique<core::Anchor>(revision, link_.store_time(context_.app_now()));
    put_row(table_, record, record.anchor->row());
    written = record.weak_from_this();
  }
  const wire::EventsPage page{record.anchor->cursor()};
  answer_if_leased(reader, wire::packed(page, reader->request.entity), std::move(written));
}

void Followers::read_again(Reader& reader) {
  reader.stage = Reader::Stage::due;
  queue_due(*reader.entity.lock());
}

// A refused row fails the check for the whole shard, but ends only its own record. That reader gets
// an error, so that it pauses before it has the same row written again.
void Followers::answer_if_leased(const std::shared_ptr<Reader>& reader, Result<std::string> outcome,
                                 std::optional<std::weak_ptr<Record>> written) {
  const std::size_t bytes = outcome ? outcome->size() : 0;
  Send send = [this, reader, held = std::move(outcome), own = std::move(written)](bool leased) {
    if (!may_go_on(*reader)) return;
    if (leased) return answer(*reader, held);
    if (!own || !own->expired()) return answer(*reader, wire::packed_repeat(reader->request));
    answer(*reader,
           Status(Errc::store_unavailable,
                  "the reader's anchor was not stored; see the node's log, and try again"));
  };
  table_.check_lease(reader->entity.lock()->shard, bytes, std::move(send));
}

// The caller keeps the reader alive.
void Followers::answer(Reader& reader, const Result<std::string>& outcome) {
  reader.stage = Reader::Stage::answered;
  if (const std::shared_ptr<Followed> entity = reader.entity.lock())
    std::erase_if(entity->readers, [&reader](const auto& one) { return one.get() == &reader; });
  open_ -= reader.callers.size();
  for (const ReplyAddress& to : std::exchange(reader.callers, {}))
    calls_.answer(to, outcome ? ReplyView{Errc::ok, {}, *outcome} : ReplyView::of(outcome.error()));
}

}  // namespace shardbus::runtime
