#include "runtime/data/view_backfill.hpp"

#include "wire/outgoing.hpp"

namespace shardbus::runtime {
namespace {

// These two allow 1,000 entities of a type per second.
constexpr Duration kBackfillPace = milliseconds(100);
constexpr std::uint32_t kBackfillPage = 100;
constexpr Duration kBackfillRetry = std::chrono::seconds(1);
constexpr Duration kBackfillSaveEvery = std::chrono::seconds(30);

// Otherwise the same entity is asked again.
bool ends_backfill_of_entity(const ReplyView& error) {
  using enum Errc;
  constexpr std::array kOwn{handler_failed, recovery_failed, too_large, rejected, invalid_argument};
  return std::ranges::count(kOwn, error.error) > 0 || error.cause() == kCauseNoRelease;
}

}  // namespace

// A test's entities run only for its own calls. A remembered entity would stay active for good.
void ViewBackfill::look() {
  next_look_ = context_.config.test == nullptr ? context_.now + kBackfillPace : kNever;
  working_ = false;
  if (next_look_ == kNever) return;
  for (const Type& routes : parts_.shards.types()) {
    const TypeInfo& type = *routes.info;
    if (!type.hosted() || !type.releases->is_current() ||
        type.releases->history().releases().size() < 2 || !routes.shards.front().region.owns() ||
        parts_.entities.kind(type).behaviour.remember) {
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
  if (state.job && state.job->plan == next) return;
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
  if (!job->ids.empty()) return write_views(job);
  job->reached.done || job->save_at <= context_.now ? save(job) : read_page(job);
}

void ViewBackfill::read_page(const std::shared_ptr<Job>& job) {
  ++job->open;
  auto read = [this, job](Result<store::ScanPage> page) {
    --job->open;
    if (!page) return (void)(job->not_before = context_.now + kBackfillRetry);
    for (store::ScanPage::Entry& entry : page->entries) job->ids.push_back(std::move(entry.id));
    job->reached = {page->next, page->next.empty()};
    write_views(job);
  };
  context_.config.store.custom->scan({job->type, false, job->reached.from, kBackfillPage},
                                     parts_.entities.completions()->into_pass(std::move(read)));
}

void ViewBackfill::write_views(const std::shared_ptr<Job>& job) {
  for (const std::string& id : std::exchange(job->ids, {})) {
    auto answered = [this, job, id](const ReplyView& reply) {
      --job->open;
      if (reply.ok()) return;
      if (ends_backfill_of_entity(reply)) {
        return context_.listener->log(
            LogLevel::warn, "view.backfill_failed",
            "type=" + job->type + " id=" + id + " error=" + reply.status().message());
      }
      job->ids.push_back(id);
      job->not_before = context_.now + kBackfillRetry;
    };
    wire::Message ask = wire::message_of({job->type, id, kViewMethod, "\xc0"}, wire::Kind::ask, 0,
                                         static_cast<std::uint32_t>(kDefaultAskTimeout.count()));
    ++job->open;
    const std::uint64_t slot =
        parts_.router.submit_ask(ask, context_.now + kDefaultAskTimeout, std::move(answered));
    if (Asks::Ask* const open = parts_.asks.slots().find(slot)) open->origin.background = true;
  }
}

void ViewBackfill::save(const std::shared_ptr<Job>& job) {
  ++job->open;
  const auto note = [job](release::History& history, std::uint64_t /*revision*/) {
    for (const auto& [digest, revision] : job->plan.writers)
      history.note_backfill(digest, revision, job->reached);
  };
  parts_.keeper.change(job->type, note, [this, job](const Status& /*outcome*/) {
    --job->open;  // a success changes the plan, and so ends this job
    job->not_before = context_.now + kBackfillRetry;
    job->save_at = context_.now + kBackfillSaveEvery;
  });
}

}  // namespace shardbus::runtime
