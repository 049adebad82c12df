#include "runtime/subscriptions/lag_survey.hpp"

#include "wire/writer.hpp"

namespace shardbus::subscription {
namespace {

struct Lag {
  static constexpr std::size_t kFailuresMax = 20, kSourcesMax = 100'000;

  void add(const BacklogRow& row, const std::string& receiver, bool lists_failures,
           bool is_hindered) {
    const std::optional<Mark> mark = Mark::decode(row.due_ms, row.payload);
    if (mark && mark->receiver != receiver) return;  // its number is from before a restore
    // A mark outlasts its last delivery for a moment, or until a pause ends.
    if (is_hindered && mark && !mark->failure && row.revision > 0 &&
        mark->acknowledged >= row.revision)
      return;
    ++sources;
    if (!mark) return;
    events += row.revision - std::min(row.revision, mark->acknowledged);
    oldest_ms = std::min(oldest_ms, mark->since_ms);
    if (mark->failure && ++parked <= kFailuresMax && lists_failures)
      failures.emplace_back(row.id, *mark->failure);
  }

  std::uint64_t sources = 0, events = 0, parked = 0;
  std::int64_t oldest_ms = INT64_MAX;
  std::vector<std::pair<std::string, Failure>> failures;
};

struct Survey {
  const Parts& parts;
  const RegistryKeeper& keeper;
  std::vector<Subscription> left;  // the last one is being read
  bool lists_failures;
  std::function<void(const Result<std::string>&)> done;
  std::string answer{};
  Lag lag{};
};

void write_lag(Survey& survey, bool more) {
  const Subscription& one = survey.left.back();
  const Lag& lag = survey.lag;
  const Parts& parts = survey.parts;
  const std::int64_t now_ms = parts.leases.held() > 0 ? parts.now_ms() : parts.catalog.wall_ms();
  std::string_view state = hindrance(parts, survey.keeper, one);
  if (state.empty()) state = one.sweep_from ? "starting" : "running";
  wire::Writer out(survey.answer);
  const auto entry = [&out](std::string_view key) -> wire::Writer& {
    out.str(key);
    return out;
  };
  out.map(11);
  entry("receiver").str(one.receiver);
  entry("source").str(one.source);
  entry("method").str(one.spec.method);
  entry("after").str(one.spec.after_name());
  entry("state").str(state);
  entry("sources").uint(lag.sources);
  entry("events").uint(lag.events);
  entry("lag_ms").uint(static_cast<std::uint64_t>(now_ms - std::min(now_ms, lag.oldest_ms)));
  entry("more").boolean(more);
  entry("parked").uint(lag.parked);
  entry("failures").array(lag.failures.size());
  for (const auto& [id, failure] : lag.failures) {
    out.map(6);
    entry("id").bin(id);
    entry("revision").uint(failure.revision);
    entry("attempts").uint(failure.attempts);
    entry("error").str(failure.error);
    entry("skipped").boolean(failure.skips);
    entry("notice").str(failure.notice);
  }
}

// Without a query, it begins the next subscription.
void continue_survey(const std::shared_ptr<Survey>& survey, std::optional<BacklogQuery> query) {
  if (survey->left.empty()) return survey->done(survey->answer);
  if (!query) query = Mark::query(survey->left.back().source, survey->left.back().number);
  auto read = [survey, next = *query](const Result<std::vector<BacklogRow>>& rows) mutable {
    if (!rows) return survey->done(rows.error());
    const Subscription& one = survey->left.back();
    const bool is_hindered = !hindrance(survey->parts, survey->keeper, one).empty();
    for (const BacklogRow& row : *rows)
      survey->lag.add(row, one.receiver, survey->lists_failures, is_hindered);
    const bool more = next.continue_after(*rows);
    if (more && survey->lag.sources < Lag::kSourcesMax) return continue_survey(survey, next);
    write_lag(*survey, more);
    survey->lag = {};
    survey->left.pop_back();
    continue_survey(survey, std::nullopt);
  };
  const runtime::StoreLink& link = survey->parts.link;
  dynamic_cast<BacklogReader&>(link.store())
      .read_backlog(*query, link.completions()->into_pass(std::move(read)));
}

}  // namespace

std::string_view hindrance(const Parts& parts, const RegistryKeeper& keeper,
                           const Subscription& subscription) {
  if (subscription.paused) return "paused";
  if (parts.context.has_member_before_0_4) return "older_member";
  const SubscriptionSpec* const declared = keeper.declared(subscription);
  if (declared == nullptr || *declared != subscription.spec) return "no_receiver";
  return parts.has_source(subscription.source) ? "" : "no_source";
}

void survey_lag(const Parts& parts, const RegistryKeeper& keeper, std::vector<Subscription> which,
                bool lists_failures, std::function<void(const Result<std::string>&)> done) {
  std::erase_if(which, [](const Subscription& one) { return one.removed; });
  std::ranges::reverse(which);
  const auto survey = std::make_shared<Survey>(
      Survey{parts, keeper, std::move(which), lists_failures, std::move(done)});
  wire::Writer(survey->answer).array(survey->left.size());
  continue_survey(survey, std::nullopt);
}

void read_backlog_page(const Parts& parts, const BacklogQuery& query, const std::string& receiver,
                       std::function<void(const Result<std::string>&)> done) {
  auto read = [next = query, receiver,
               done = std::move(done)](const Result<std::vector<BacklogRow>>& rows) mutable {
    if (!rows) return done(rows.error());
    const bool more = next.continue_after(*rows);
    std::vector<BacklogRow> own = *rows;
    std::erase_if(own, [&receiver](const BacklogRow& row) {
      const std::optional<Mark> mark = Mark::decode(row.due_ms, row.payload);
      return mark && mark->receiver != receiver;
    });
    std::string page;
    wire::Writer out(page);
    out.map(2);
    out.str("sources");
    out.array(own.size());
    for (const BacklogRow& row : own) {
      out.array(3);
      out.bin(row.id);
      out.uint(row.revision);
      out.uint(Mark::decode(row.due_ms, row.payload).value_or(Mark()).acknowledged);
    }
    out.str("next");
    if (more) {
      out.array(2);
      out.uint(static_cast<std::uint64_t>(next.from_due));
      out.bin(next.from_id);
    } else {
      out.nil();
    }
    done(page);
  };
  dynamic_cast<BacklogReader&>(parts.link.store())
      .read_backlog(query, parts.link.completions()->into_pass(std::move(read)));
}

}  // namespace shardbus::subscription
