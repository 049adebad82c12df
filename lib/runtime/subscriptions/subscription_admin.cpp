#include "runtime/subscriptions/subscription_admin.hpp"

#include "runtime/subscriptions/confirmations.hpp"
#include "runtime/subscriptions/lag_survey.hpp"
#include "runtime/subscriptions/lease_census.hpp"
#include "runtime/subscriptions/removal.hpp"
#include "wire/fields.hpp"

namespace shardbus::subscription {

struct SubscriptionAdmin::Request {
  static Result<Request> parse(std::string_view payload) {
    Request request;
    wire::Cursor in(payload);
    if (payload.empty() || in.take_nil()) return request;
    wire::read_map(in, [&](std::string_view key) {
      if (in.take_nil()) return true;
      if (key == "receiver" || key == "source") {
        (key == "source" ? request.source : request.receiver) = in.text(wire::kTypeBytesMax);
      } else if (key == "action") {
        request.action = in.text(wire::kTypeBytesMax);
      } else if (key == "id") {
        request.id = in.bytes(wire::kEntityIdBytesMax);
      } else if (key == "revision") {
        request.revision = in.uint();
      } else if (key == "notice") {
        request.notice = in.text(wire::kTypeBytesMax);
      } else if (key == "local") {
        request.local = in.boolean();
      } else if (key == "from") {
        wire::read_array(in, 2, [&] {
          request.from_due = static_cast<std::int64_t>(in.uint());
          request.from_id = in.bytes(wire::kEntityIdBytesMax + 1);
        });
      } else if (key == "timelines") {
        for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
          const std::uint64_t database = in.uint();
          request.timelines[database] = in.uint();
        }
      } else {
        return false;
      }
      return true;
    });
    if (in.ok()) return request;
    return Status(Errc::invalid_argument,
                  "give a map with the types `receiver` and `source`, an `action`, and for one "
                  "source its `id` and `revision`");
  }
  [[nodiscard]] Key key() const { return {receiver, source}; }
  [[nodiscard]] Status unknown() const { return unknown_subscription(key()); }

  std::string receiver, source, action, notice;
  std::optional<std::string> id;
  std::uint64_t revision = 0;
  std::int64_t from_due = 0;
  std::string from_id;
  bool local = false;
  TimelineFence::Timelines timelines;
};

void SubscriptionAdmin::on_call(std::string_view method, std::string_view payload,
                                const ReplyAddress& to) {
  constexpr std::size_t kCallersMax = 256;
  const Result<Request> request = Request::parse(payload);
  if (!request) return answer(to, request.error());
  if (method == kSyncMethod && request->action == kUnusedAction) {
    const bool unused = keeper_.registry().all().empty();
    return answer(to,
                  unused ? Status() : Status(Errc::not_ready, "read the list of subscriptions"));
  }
  const auto reply = [this, to](const Status& outcome) { answer(to, outcome); };
  if (method == kSyncMethod && request->action == kUnhostedAction)
    return confirm_unhosted(keeper_, request->key(), reply);
  if (method == kSyncMethod && request->action == kMarkingAction)
    return confirm_marking(keeper_, request->key(), reply);
  if (method == kSyncMethod) return sync(*request, to);
  if (method == "change_subscription") {
    const bool has_source = request->action == "skip" || request->action == "retry";
    return has_source ? unpark(*request, to) : change(*request, to);
  }
  if (method == "backlog") return list_backlog(*request, to);
  if (method == "confirm_subscription") {
    if (!parts_.has_first_shard(request->source)) return confirm(*request, to);
    return keeper_.reach_databases(request->source, [this, request, to](const Status& reached) {
      reached ? confirm(*request, to) : answer(to, reached);
    });
  }
  Listing& listing = method == "parked_sources" ? with_failures_ : plain_;
  if (listing.callers.size() >= kCallersMax)
    return answer(to, {Errc::busy, "too many calls wait for the lag; ask less often"});
  listing.callers.push_back(to);
  list(listing);
}

// A sweep that names an earlier timeline is outdated, unless that database was restored on a server
// with an earlier clock. Only the database can tell.
void SubscriptionAdmin::sync(const Request& request, const ReplyAddress& to) {
  bool names_earlier = false;
  for (const auto& [database, number] : request.timelines) {
    names_earlier = names_earlier || fence_.refuses(database, number);
    fence_.raise(database, number);
  }
  if (!names_earlier) return confirm_leases(request, to);
  auto compare = [this, request, to, before = fence_](const Status& reached) {
    if (!reached) return answer(to, reached);
    if (fence_ != before) return answer(to, {Errc::not_ready, "a database has changed; ask again"});
    for (const DatabaseServer& own : parts_.servers()) {
      const auto named = request.timelines.find(own.database);
      if (named != request.timelines.end() && named->second == own.timeline)
        fence_.reset(own.database, own.timeline);
    }
    confirm_leases(request, to);
  };
  keeper_.reach_databases(request.receiver.empty() ? request.source : request.receiver,
                          std::move(compare));
}

void SubscriptionAdmin::confirm_leases(const Request& request, const ReplyAddress& to) {
  keeper_.refresh([this, to, request](const Status& read) {
    if (!read) return answer(to, read);
    const std::vector<DurableShard*> shards = request.receiver.empty()
                                                  ? parts_.source_shards(request.source)
                                                  : parts_.served_shards(request.receiver);
    LeaseCensus::confirm(parts_, shards, to);
  });
}

void SubscriptionAdmin::list(Listing& listing) {
  if (listing.callers.empty() || std::exchange(listing.busy, true)) return;
  const auto done = [this, &listing, callers = std::exchange(listing.callers, {})](
                        const Result<std::string>& rows) {
    listing.busy = false;
    for (const ReplyAddress& to : callers)
      rows ? parts_.entities.calls.answer(to, {Errc::ok, {}, *rows}) : answer(to, rows.error());
    list(listing);
  };
  keeper_.refresh([this, &listing, done](const Status& read) {
    read ? survey_lag(parts_, keeper_, keeper_.registry().all(), listing.lists_failures, done)
         : done(read);
  });
}

void SubscriptionAdmin::list_backlog(const Request& request, const ReplyAddress& to) {
  constexpr std::size_t kOpenPagesMax = 64;
  const Subscription* const one = keeper_.registry().find(request.receiver, request.source);
  if (one == nullptr || one->removed) return answer(to, request.unknown());
  if (open_pages_ >= kOpenPagesMax)
    return answer(to, {Errc::busy, "64 calls are reading a backlog; ask less often"});
  BacklogQuery query = Mark::query(one->source, one->number);
  query.from_due = std::clamp(request.from_due, query.from_due, query.to_due);
  query.from_id = request.from_id;
  ++open_pages_;
  read_backlog_page(parts_, query, one->receiver, [this, to](const Result<std::string>& page) {
    --open_pages_;
    page ? parts_.entities.calls.answer(to, {Errc::ok, {}, *page}) : answer(to, page.error());
  });
}

// Only the owner of the first shard knows whether its lease still has to call for a sweep.
void SubscriptionAdmin::confirm(const Request& request, const ReplyAddress& to) {
  static constexpr std::string_view kYes = "\xc3", kNo = "\xc2";
  const Subscription* const one = keeper_.registry().find(request.receiver, request.source);
  const DurableShard* const first = parts_.first_shard(request.source);
  const auto noted = std::make_shared<bool>(one != nullptr && first != nullptr &&
                                            one->epoch >= first->epoch && !keeper_.has_news());
  const auto done = [this, to, noted] {
    parts_.entities.calls.answer(to, {Errc::ok, {}, *noted ? kYes : kNo});
  };
  if (request.local || *noted) return done();
  std::string forwarded;
  wire::Writer out(forwarded);
  out.map(3);
  out.str("receiver");
  out.str(request.receiver);
  out.str("source");
  out.str(request.source);
  out.str("local");
  out.boolean(true);
  parts_.ask_members(
      "confirm_subscription", forwarded,
      [noted](const std::string& /*name*/, const ReplyView& reply) {
        *noted |= reply.ok() && reply.payload == kYes;
      },
      done);
}

void SubscriptionAdmin::tick() {
  constexpr Duration kSurveyPeriod = std::chrono::seconds(5);
  constexpr int kRestPerWork = 20;
  if (parts_.context.now < next_survey_) return;
  std::vector<Subscription> own = keeper_.registry().all();
  std::erase_if(own, [this](const Subscription& one) {
    if (parts_.has_source(one.source)) return !parts_.has_first_shard(one.source);
    if (keeper_.declared(one) != nullptr) return !parts_.has_first_shard(one.receiver);
    return std::ranges::any_of(parts_.links.nodes(), [this](const NodeInfo& peer) {
      return peer.name < parts_.context.config.self.name;
    });
  });
  warn_of_missing_sources(own);
  next_survey_ = kNever;
  survey_lag(parts_, keeper_, std::move(own), false,
             [=, this, began = parts_.context.now](const Result<std::string>& rows) {
               if (rows) recent_lag_ = *rows;
               const Duration rest = (parts_.context.now - began) * (rows ? kRestPerWork : 1);
               next_survey_ = parts_.context.now + std::max(kSurveyPeriod, rest);
             });
}

// The hosts of two types may start in any order, so the first survey says nothing.
void SubscriptionAdmin::warn_of_missing_sources(const std::vector<Subscription>& own) {
  for (const Subscription& one : own) {
    std::uint64_t& surveys = sourceless_[one.number];
    surveys = hindrance(parts_, keeper_, one) == "no_source" ? surveys + 1 : 0;
    if (surveys != 2) continue;
    parts_.context.listener->log(
        LogLevel::warn, "subscription.stalled",
        one.label() + " error=no host has that source with events; start one, or correct the name");
  }
}

void SubscriptionAdmin::change(const Request& request, const ReplyAddress& to) {
  const auto done = [this, to](const Status& outcome) { answer(to, outcome); };
  if (request.action == "remove" && !request.id)
    return remove_subscription(parts_, keeper_, request.key(), done);
  auto edit = [request](Registry& registry, std::int64_t now_ms) -> Status {
    Subscription* const one = registry.find_live(request.receiver, request.source);
    const std::string& action = request.action;
    if (one == nullptr) return request.unknown();
    if (request.id)
      return {Errc::invalid_argument, "only `retry` and `skip` take an `id`; leave it out"};
    if (action == "pause" || action == "resume") {
      one->paused = action == "pause";
    } else if (action == "replay" || action == "recheck") {
      action == "replay" ? one->replay(now_ms) : one->begin_sweep();
    } else {
      return {Errc::invalid_argument,
              "`" + action +
                  "` is no action; use pause, resume, replay, recheck, remove, retry or skip"};
    }
    return {};
  };
  keeper_.change(std::move(edit), done);
}

void SubscriptionAdmin::unpark(const Request& request, const ReplyAddress& to) {
  if (!request.id) return answer(to, {Errc::invalid_argument, "give the `id` of a source"});
  keeper_.refresh([this, request, to](const Status& read) {
    const Subscription* const one = keeper_.registry().find(request.receiver, request.source);
    if (!read || one == nullptr || one->removed) return answer(to, read ? request.unknown() : read);
    const Delivery command{request.action == "skip" ? Delivery::Kind::skip : Delivery::Kind::retry,
                           request.receiver,
                           {},
                           {{.revision = request.revision}}};
    const std::string notice(pack(request.notice));
    parts_.ask({request.source, *request.id, kControlMethod, notice, command.headers()},
               kDefaultAskTimeout,
               [this, to](const ReplyView& reply) { answer(to, reply.status()); });
  });
}

void SubscriptionAdmin::answer(const ReplyAddress& to, const Status& outcome) {
  parts_.entities.calls.answer(
      to, outcome ? ReplyView{Errc::ok, {}, pack_nothing()} : ReplyView::of(outcome));
}

}  // namespace shardbus::subscription
