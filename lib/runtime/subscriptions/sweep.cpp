#include "runtime/subscriptions/sweep.hpp"

#include <bit>

namespace shardbus::subscription {
namespace {

constexpr std::uint32_t kQuietSetbacks = 8;

}  // namespace

void Sweep::step() {
  constexpr std::size_t kFailedMax = 1000;
  constexpr Duration kSaveEvery = std::chrono::seconds(10);
  if (next_deadline() > parts_.context.now) return;
  if (stage_ == Stage::reach_databases) return reach_databases();
  if (stage_ == Stage::confirm_sources)
    return take_census(LeaseCensus::Of::sources, subscription_.source, Stage::list_sources);
  if ((stage_ == Stage::listed && failed_.empty()) || saved_ + kSaveEvery <= parts_.context.now)
    return save();
  if (failed_.size() < kFailedMax) {
    if (stage_ == Stage::list_sources) return read_page(sources_, &Sweep::on_sources);
    if (stage_ == Stage::list_cursors) return read_page(cursors_, &Sweep::on_cursors);
  }
  // The receivers may be away for long, and sources need their marks meanwhile.
  for (const std::string& id : std::exchange(failed_, {})) mark(id);
  if (stage_ != Stage::confirm_receivers) return back_off();
  take_census(LeaseCensus::Of::receivers, subscription_.receiver, Stage::list_cursors);
}

void Sweep::back_off() {
  constexpr std::uint32_t kDoublingsMax = 8;
  not_before_ = parts_.context.now + milliseconds(10 << std::min(setbacks_++, kDoublingsMax));
}

// Most setbacks pass within seconds, and some last for as long as a type has no host.
void Sweep::stall(const std::string& why) {
  back_off();
  if (setbacks_ < kQuietSetbacks || !std::has_single_bit(setbacks_)) return;
  parts_.context.listener->log(LogLevel::warn, "subscription.stalled",
                               subscription_.label() + " error=" + why);
}

void Sweep::reach_databases() {
  ++open_;
  keeper_.reach_databases(subscription_.source, [self = shared_from_this()](const Status& reached) {
    --self->open_;
    if (!reached) return self->stall(reached.message());
    self->stage_ = Stage::confirm_sources;
  });
}

void Sweep::take_census(LeaseCensus::Of role, const std::string& type, Stage next) {
  ++open_;
  census_.take(parts_, role, type, [self = shared_from_this(), next](const Status& complete) {
    --self->open_;
    if (!complete) return self->stall(complete.text());
    self->stage_ = next;
  });
}

void Sweep::read_page(BacklogQuery& query, void (Sweep::*take)(const Page&)) {
  constexpr std::size_t kPage = 500;
  ++open_;
  query.limit = static_cast<std::uint32_t>(std::min(kPage, parts_.window()));
  auto read = [this, alive = weak_from_this(), take](const Result<Page>& page) {
    if (alive.expired()) return;
    --open_;
    if (!page) return stall(page.error().message());
    setbacks_ = 0;
    (this->*take)(*page);
  };
  dynamic_cast<BacklogReader&>(parts_.link.store())
      .read_backlog(query, parts_.link.completions()->into_pass(std::move(read)));
}

void Sweep::on_sources(const Page& page) {
  if (!sources_.continue_after(page))
    stage_ = parts_.servers().empty() ? Stage::list_cursors : Stage::confirm_receivers;
  for (const BacklogRow& row : page) mark(row.id);
}

void Sweep::on_cursors(const Page& page) {
  if (!cursors_.continue_after(page)) stage_ = Stage::listed;
  const std::string prefix = cursor_name(subscription_.source, "");
  for (const BacklogRow& row : page) {
    if (!row.name.starts_with(prefix)) continue;
    const std::string id = row.name.substr(prefix.size());
    const Cursor cursor = Cursor::decode(row.payload).value_or(Cursor());
    if (cursor.furthest().revision > 0 && subscription_.receiver_of(id) == row.id)
      mark(id, Delivery::Kind::mark_if_missing);
  }
}

void Sweep::mark(const std::string& id, Delivery::Kind kind) {
  ++open_;
  auto answered = [this, alive = weak_from_this(), id](const ReplyView& reply) {
    if (alive.expired()) return;
    --open_;
    if (reply.ok()) return;
    failed_.insert(id);
    if (failed_.size() > 1 || setbacks_ < kQuietSetbacks) return;
    parts_.context.listener->log(
        LogLevel::warn, "subscription.stalled",
        subscription_.label() + " id=" + id + " error=" + reply.status().message());
  };
  const Delivery command{kind, subscription_.receiver};
  parts_.ask({subscription_.source, id, kControlMethod, {}, command.headers()}, kDefaultAskTimeout,
             std::move(answered));
}

void Sweep::save() {
  saved_ = parts_.context.now;
  ++open_;
  const auto self = shared_from_this();
  // A successor lists the sources from there on, and then all cursors.
  std::optional<std::string> left;
  if (stage_ != Stage::listed) left = sources_.from_id;
  if (!failed_.empty()) left = std::min(sources_.from_id, *failed_.begin());
  auto note = [self, left](Registry& registry, std::int64_t /*now_ms*/) {
    const Subscription& own = self->subscription_;
    Subscription* const stored = registry.find_live(own.receiver, own.source);
    if (stored == nullptr || !stored->sweep_from || !self->is_for(*stored)) return Status();
    left ? (void)(stored->sweep_from = left) : stored->end_sweep();
    return Status();
  };
  keeper_.change(std::move(note), [self](const Status& outcome) {
    --self->open_;
    if (!outcome) self->stall(outcome.message());
  });
}

}  // namespace shardbus::subscription
