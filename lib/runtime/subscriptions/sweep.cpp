#include "runtime/subscriptions/sweep.hpp"

#include "wire/fields.hpp"

namespace shardbus::subscription {

Sweep::Sweep(const Parts& parts, RegistryKeeper& keeper, Subscription subscription)
    : parts_(parts), keeper_(keeper), subscription_(std::move(subscription)) {
  if (unlisted_ == "")
    cursors_ = {.type = subscription_.receiver, .from_due = kPositionRowsFrom, .from_name = ""};
}

void Sweep::confirm_shards(const Parts& parts, const std::string& source, const ReplyAddress& to) {
  const std::vector<DurableShard*> shards = parts.source_shards(source);
  runtime::Calls& calls = parts.entities.calls;
  if (shards.empty()) return calls.answer(to, {Errc::ok, {}, pack_nothing()});
  const auto answer = std::make_shared<std::string>();
  const auto left = std::make_shared<std::size_t>(shards.size());
  wire::Writer out(*answer);
  out.array(2);
  out.uint(parts.catalog.find(source)->map().version);
  out.array(shards.size());
  for (DurableShard* const shard : shards) {
    parts.table.check_lease(
        *shard, 0, [&calls, to, answer, left, id = shard->entities.id](bool leased) {
          leased ? wire::Writer(*answer).uint(id.value) : wire::Writer(*answer).nil();
          if (--*left == 0) calls.answer(to, {Errc::ok, {}, *answer});
        });
  }
}

void Sweep::step() {
  constexpr std::size_t kFailedMax = 1000;
  constexpr Duration kSaveEvery = std::chrono::seconds(10);
  if (next_deadline() > parts_.context.now) return;
  if (!all_confirmed_) return ask_owners();
  if ((!unlisted_ && failed_.empty()) || saved_ + kSaveEvery <= parts_.context.now) return save();
  if (cursors_ && failed_.size() < kFailedMax) return read_page(*cursors_, &Sweep::on_cursors);
  // An erased source may still owe its notice.
  if (unlisted_ && failed_.size() < kFailedMax) {
    return read_page({.type = subscription_.source, .from_id = *unlisted_, .every_entity = true},
                     &Sweep::on_sources);
  }
  back_off();
  for (const std::string& id : std::exchange(failed_, {})) mark(id);
}

void Sweep::back_off() {
  constexpr std::uint32_t kDoublingsMax = 8;
  not_before_ = parts_.context.now + milliseconds(10 << std::min(setbacks_++, kDoublingsMax));
}

void Sweep::ask_owners() {
  std::string request;
  wire::Writer out(request);
  out.map(1);
  out.str("source");
  out.str(subscription_.source);
  ++open_;
  const auto self = shared_from_this();
  // With several databases, any member may later serve a shard without reading the registry again.
  const auto unread = std::make_shared<bool>(false);
  parts_.ask_members(
      kSyncMethod, request,
      [self, unread](const ReplyView& reply) {
        const bool lacks_store = reply.error == Errc::config_mismatch;
        *unread |= !reply.ok() && !lacks_store && self->parts_.link.databases() != nullptr;
        if (reply.ok()) self->note_shards(reply.payload);
      },
      [self, unread] {
        --self->open_;
        self->all_confirmed_ &= !*unread;
        if (!self->all_confirmed_) self->back_off();
      });
}

// Shards cover all ids only if they are those of one map.
void Sweep::note_shards(std::string_view answer) {
  const runtime::TypeInfo& type = source();
  wire::Cursor in(answer);
  if (in.take_nil() || in.array() < 2 || in.uint() != type.map().version) return;
  confirmed_.erase(confirmed_.begin(), confirmed_.lower_bound(type.map().version));
  std::set<std::uint32_t>& shards = confirmed_[type.map().version];
  for (std::uint32_t left = in.array(); left > 0; --left) {
    if (in.take_nil()) continue;
    const ShardId shard{in.narrow<std::uint32_t>()};
    if (in.ok() && type.uses(shard)) shards.insert(shard.value);
  }
  all_confirmed_ = all_confirmed_ || shards.size() == type.shard_count + type.map().cuts.size();
}

void Sweep::read_page(BacklogQuery query, void (Sweep::*take)(BacklogQuery, const Page&)) {
  constexpr std::size_t kPage = 500;
  ++open_;
  query.limit = static_cast<std::uint32_t>(std::min(kPage, parts_.window()));
  auto read = [this, alive = weak_from_this(), query, take](const Result<Page>& page) {
    if (alive.expired()) return;
    --open_;
    if (!page) return back_off();
    setbacks_ = 0;
    (this->*take)(query, *page);
  };
  dynamic_cast<BacklogReader&>(parts_.link.store())
      .read_backlog(query, parts_.link.completions()->into_pass(std::move(read)));
}

void Sweep::on_cursors(BacklogQuery query, const Page& page) {
  cursors_ = query.continue_after(page) ? std::optional(std::move(query)) : std::nullopt;
  const std::string prefix = cursor_name(subscription_.source, "");
  for (const BacklogRow& row : page) {
    if (!row.name.starts_with(prefix)) continue;
    const std::string id = row.name.substr(prefix.size());
    const Cursor cursor = Cursor::decode(row.payload).value_or(Cursor());
    if (cursor.at.revision > 0 && subscription_.receiver_of(id) == row.id)
      mark(id, Delivery::Kind::mark_if_missing);
  }
}

void Sweep::on_sources(BacklogQuery query, const Page& page) {
  unlisted_ = query.continue_after(page) ? std::optional(query.from_id) : std::nullopt;
  for (const BacklogRow& row : page) mark(row.id);
}

void Sweep::mark(const std::string& id, Delivery::Kind kind) {
  constexpr std::uint32_t kQuietSetbacks = 8;
  ++open_;
  auto answered = [this, alive = weak_from_this(), id, kind](const ReplyView& reply) {
    if (alive.expired()) return;
    --open_;
    if (reply.ok()) return;
    failed_.insert(id);
    cursor_failed_ = cursor_failed_ || kind == Delivery::Kind::mark_if_missing;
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
  cursor_failed_ = cursor_failed_ && !failed_.empty();
  std::optional<std::string> left = failed_.empty() ? unlisted_ : *failed_.begin();
  if (cursor_failed_) left = "";
  auto note = [self, left](Registry& registry, std::int64_t /*now_ms*/) {
    const Subscription& own = self->subscription_;
    Subscription* const stored = registry.find_live(own.receiver, own.source);
    if (stored != nullptr && stored->sweep_from && self->is_for(*stored)) stored->sweep_from = left;
    return Status();
  };
  keeper_.change(std::move(note), [self](const Status& outcome) {
    --self->open_;
    if (!outcome) self->back_off();
  });
}

}  // namespace shardbus::subscription
