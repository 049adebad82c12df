#include "runtime/data/view_backfill.hpp"

#include "wire/outgoing.hpp"

namespace shardbus::runtime {
namespace {

// These two allow 1,000 entities of a type per second.
constexpr Duration kBackfillPace = milliseconds(100);
constexpr std::uint32_t kBackfillPage = 100;
constexpr Duration kBackfillRetry = std::chrono::seconds(1);
constexpr Duration kBackfillSaveEvery = std::chrono::seconds(30);
constexpr std::size_t kBackfillFailedMax = 1000;

}  // namespace

// A test's entities run only for its own calls.
void ViewBackfill::look() {
  next_look_ = context_.config.test == nullptr ? context_.now + kBackfillPace : kNever;
  working_ = false;
  if (next_look_ == kNever) return;
  for (const Type& routes : parts_.shards.types()) {
    const TypeInfo& type = *routes.info;
    if (!type.hosted() || !type.releases->is_current() ||
        type.releases->history().releases().size() < 2 || !routes.shards.front().region.owns() ||
        !suits(parts_.entities.kind(type))) {
      types_.erase(type.index);
      continue;
    }
    OfType& state = types_[type.index];
    if (state.generation != type.releases->generation()) plan(type, state);
    working_ = working_ || state.job != nullptr;
    if (state.job && state.job->open == 0 && state.job->not_before <= context_.now)
      advance(type, state);
  }
}

void ViewBackfill::plan(const TypeInfo& type, OfType& state) const {
  state.generation = type.releases->generation();
  const release::BackfillPlan next =
      release::plan_backfill(type.releases->history(), type.releases->in_use());
  if (next.writers.empty()) return state.job.reset();
  if (state.job && state.job->plan.writers == next.writers &&
      state.job->plan.announced == next.announced)
    return;
  state.job = std::make_shared<Job>(Job{type.name, next, {next.from}});
  state.job->save_at = context_.now + kBackfillSaveEvery;
}

void ViewBackfill::advance(const TypeInfo& type, OfType& state) {
  const std::shared_ptr<Job> job = state.job;
  if (!type.releases->is_known_to_all()) return;
  if (!job->plan.announced) {
    // An earlier host that is still leaving another node takes each announcement back.
    if (context_.now < state.announce_at) return;
    state.announce_at = context_.now + 5 * kBackfillRetry;
    return save(job);
  }
  if (job->save_at <= context_.now || (job->scanned.done && job->failed.empty())) return save(job);
  if (!job->scanned.done && job->failed.size() < kBackfillFailedMax) return read_page(job);
  if (context_.now < job->retry_at) return;
  constexpr std::uint32_t kDoublingsMax = 8;
  job->retry_at = context_.now + kBackfillRetry * (1 << std::min(job->retries++, kDoublingsMax));
  for (const std::string& id : std::exchange(job->failed, {})) write_view(job, id);
}

void ViewBackfill::read_page(const std::shared_ptr<Job>& job) {
  ++job->open;
  auto read = [this, job](const Result<store::ScanPage>& page) {
    --job->open;
    if (!page) return (void)(job->not_before = context_.now + kBackfillRetry);
    job->scanned = {page->next, page->next.empty()};
    job->retries = 0;
    for (const store::ScanPage::Entry& entry : page->entries) write_view(job, entry.id);
  };
  context_.config.store.custom->scan({job->type, false, job->scanned.from, kBackfillPage},
                                     parts_.entities.completions()->into_pass(std::move(read)));
}

void ViewBackfill::write_view(const std::shared_ptr<Job>& job, const std::string& id) {
  auto answered = [this, job, id](const ReplyView& reply) {
    --job->open;
    // An entity that needs an absent release has had its view from that one.
    if (reply.ok() || reply.cause() == kCauseNoRelease) return;
    job->failed.insert(id);
    if (job->failed.size() > 1 || job->retries == 0) return;
    context_.listener->log(
        LogLevel::warn, "view.backfill_failed",
        "type=" + job->type + " id=" + id + " error=" + reply.status().message());
  };
  wire::Message ask = wire::message_of({job->type, id, kViewMethod, "\xc0"}, wire::Kind::ask, 0,
                                       static_cast<std::uint32_t>(kDefaultAskTimeout.count()));
  ++job->open;
  const std::uint64_t slot =
      parts_.router.submit_ask(ask, context_.now + kDefaultAskTimeout, std::move(answered));
  if (Asks::Ask* const open = parts_.asks.slots().find(slot)) open->origin.background = true;
}

void ViewBackfill::save(const std::shared_ptr<Job>& job) {
  const release::Backfill reached =
      job->failed.empty() ? job->scanned : release::Backfill{*job->failed.begin()};
  job->save_at = context_.now + kBackfillSaveEvery;
  if (job->plan.announced && !reached.done && reached.from == job->plan.from) return;
  ++job->open;
  const auto note = [job, reached](release::History& history, std::uint64_t /*revision*/) {
    for (const auto& [digest, revision] : job->plan.writers)
      history.note_backfill(digest, revision, reached);
  };
  parts_.keeper.change(job->type, note, [this, job, reached](const Status& outcome) {
    --job->open;
    job->not_before = context_.now + kBackfillRetry;
    if (outcome) job->plan.from = reached.from;
  });
}

}  // namespace shardbus::runtime
