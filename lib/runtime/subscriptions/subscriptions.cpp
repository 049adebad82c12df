#include "runtime/subscriptions/subscriptions.hpp"

#include "base/raised.hpp"
#include "runtime/subscriptions/backlog_scan.hpp"
#include "runtime/subscriptions/confirmations.hpp"
#include "runtime/subscriptions/cursors.hpp"
#include "runtime/subscriptions/lag_survey.hpp"
#include "runtime/subscriptions/overdue_scan.hpp"
#include "runtime/subscriptions/subscription_admin.hpp"
#include "runtime/subscriptions/sweep.hpp"

namespace shardbus::subscription {
namespace {

using runtime::Letter;

// For a letter that `settles` or `continues_run` has let through.
Delivery delivery_of(const Letter& letter) {
  return Delivery::decode(wire::parse_headers(letter.message().headers).event).value();
}

// What this node does for one subscription.
struct Work {
  std::shared_ptr<Flow> flow;
  std::vector<std::shared_ptr<BacklogScan>> scans;  // by database
  std::shared_ptr<Sweep> sweep;
  std::shared_ptr<OverdueScan> overdue;
};

// Connects the classes of this folder, and starts and ends them as the registry says.
class NodeSubscriptions final : public runtime::Subscriptions {
 public:
  explicit NodeSubscriptions(Parts parts) : parts_(std::move(parts)) {}

  bool may_serve(DurableShard& shard) override {
    return !is_built_in_ || shard.entities.kind.behaviour.persistence != Persistence::events ||
           keeper_.may_serve(shard);
  }

  Status restore(Record& record, std::vector<store::Reminder>& reminders) override {
    for (const store::Reminder& row : reminders) {
      if (!is_position_row(row) || restore_row(EntityPositions::of(record), row)) continue;
      record.positions.reset();
      return {Errc::store_corrupt,
              "its position in a subscription is unreadable; upgrade this node, or restore it"};
    }
    if (std::erase_if(reminders, is_position_row) > 0) wake(record, false);
    return {};
  }

  void before_change(Record& record, bool erases) override { marks_.before_change(record, erases); }
  void before_state(Record& record, bool erases) override { marks_.before_state(record, erases); }
  [[nodiscard]] bool sends(const std::string& source) const override {
    return std::ranges::any_of(works_, [&source](const Work& work) {
      return work.flow && !work.flow->is_suspended() && work.flow->subscription().source == source;
    });
  }
  std::uint64_t trim_limit(Record& record, std::uint64_t wanted) override {
    return marks_.trim_limit(record, wanted);
  }
  void on_purged(Record& record) override { marks_.on_purged(record); }
  void on_committed(Record& record) override { wake(record, true); }

  bool continues_run(Record& record, const runtime::Work& work, const Letter& letter) override {
    const wire::Headers headers = wire::parse_headers(letter.message().headers);
    const std::optional<Delivery> delivery = Delivery::decode(headers.event);
    return receives_ && delivery && letter.message().method != kControlMethod && record.loaded &&
           !may_be_lost(record, headers) &&
           Cursors::continues(record, *delivery, work.turns.front()->number);
  }

  // The answer waits for the shard's next commit, so a cursor in it is committed and current.
  bool settles(Record& record, const Letter& letter) override {
    std::optional<OwnedReply> reply = answer_without_handler(record, letter);
    if (!reply) return false;
    const runtime::CallPtr call = runtime::late_reply(letter.caller().address, std::move(*reply));
    call->from_outbox = true;
    parts_.table.hold(record, call);
    return true;
  }
  void on_started(Record& record, const runtime::Turn& turn) override {
    Cursors::on_started(record, delivery_of(*turn.letters.front()), turn.number);
  }
  bool advance_cursor(Record& record, const Letter& letter) override {
    const wire::Headers headers = wire::parse_headers(letter.message().headers);
    return !may_be_lost(record, headers) &&
           cursors_.advance(record, Delivery::decode(headers.event).value());
  }

  runtime::HostVerdict admit_host(const std::string& type,
                                  const release::Description& description) override {
    if (is_built_in_) confirmations_.request(type, description);
    return judge_host(type, description);
  }
  [[nodiscard]] runtime::HostVerdict judge_host(
      const std::string& type, const release::Description& description) const override {
    return is_built_in_ ? confirmations_.judge(type, description) : runtime::HostVerdict();
  }

  void step() override {
    if (!is_built_in_) return;
    keeper_.step();
    if (!stopped_) confirmations_.step();
    if (keeper_.changes() == 0) return;
    const Raised queue_only(parts_.context.in_user_code);
    if (reviewed_ != keeper_.changes() || next_review_ <= parts_.context.now ||
        parts_.context.config.test != nullptr)
      review();
    for (Work& work : works_) {
      if (work.sweep) work.sweep->step();
      if (work.overdue) work.overdue->step();
      if (work.flow) step_flow(work);
    }
  }

  [[nodiscard]] Time next_deadline() const override {
    Time next = std::min(keeper_.next_deadline(), next_review_);
    if (!stopped_) next = std::min(next, confirmations_.next_deadline());
    for (const Work& work : works_) {
      if (work.sweep) next = std::min(next, work.sweep->next_deadline());
      if (work.overdue) next = std::min(next, work.overdue->next_deadline());
      if (work.flow) next = std::min(next, work.flow->next_deadline());
      for (const auto& scan : work.scans) next = std::min(next, scan->next_deadline());
    }
    return std::max(next, parts_.context.now);
  }

  void stop_sending() override {
    if (!std::exchange(stopped_, true) && !works_.empty()) next_review_ = {};
  }

  void stop_receiving() override { receives_ = false; }

  void succeed(const Subscriptions& former) override {
    keeper_.succeed(dynamic_cast<const NodeSubscriptions&>(former).keeper_);
  }

  [[nodiscard]] bool is_busy() const override {
    const auto awaits_sweep = [this](const Subscription& one) {
      return one.is_sweeping() && parts_.has_source(one.source);
    };
    const auto sends = [](const Work& work) {
      if (work.overdue && work.overdue->is_busy()) return true;
      return work.flow &&
             (work.flow->is_busy() || std::ranges::any_of(work.scans, &BacklogScan::is_busy));
    };
    return keeper_.is_busy() || confirmations_.is_busy() ||
           std::ranges::any_of(keeper_.registry().all(), awaits_sweep) ||
           std::ranges::any_of(works_, sends);
  }

  [[nodiscard]] Time next_due() const override {
    Time next = kNever;
    for (const Work& work : works_) next = std::min(next, work.flow ? work.flow->next_due() : next);
    return next;
  }

  void on_call(std::string_view method, std::string_view payload, const ReplyAddress& to) override {
    if (is_built_in_) return admin_.on_call(method, payload, to);
    parts_.entities.calls.answer(
        to, {Errc::config_mismatch, "a custom store has no subscriptions; use a built-in one", {}});
  }
  [[nodiscard]] const std::string& recent_lag() const override { return admin_.recent_lag(); }

 private:
  static bool restore_row(EntityPositions& positions, const store::Reminder& row) {
    if (is_cursor_row(row)) {
      const std::optional<Cursor> cursor = Cursor::decode(row.payload);
      if (cursor) positions.cursors[row.name] = {*cursor};
      return cursor.has_value();
    }
    if (is_origin_row(row)) {
      const std::optional<Origin> origin = Origin::decode(row);
      if (origin) positions.origins.push_back(*origin);
      return origin.has_value();
    }
    const std::optional<Mark> mark = Mark::decode(row.due_ms, row.payload);
    if (mark) positions.marks.push_back({*mark});
    return mark.has_value();
  }

  [[nodiscard]] bool may_be_lost(const Record& record, const wire::Headers& headers) const {
    const auto [database, number] = headers.timeline;
    return record.shard.diverges(headers) || fence_.refuses(database, number);
  }

  void wake(Record& record, bool was_written) {
    if (EntityPositions::of(record).marks.empty()) return;
    for (const Work& work : works_) {
      if (work.flow && work.flow->subscription().source == record.shard.type())
        work.flow->wake(record, was_written);
    }
  }

  std::optional<OwnedReply> answer_without_handler(Record& record, const Letter& letter) {
    const wire::Headers headers = wire::parse_headers(letter.message().headers);
    const std::optional<Delivery> delivery = Delivery::decode(headers.event);
    if (!delivery) return OwnedReply{Errc::malformed, "the header `$event` cannot be read"};
    if (may_be_lost(record, headers))
      return OwnedReply{Errc::store_unavailable, "the database has failed over"};
    const bool has_handler = letter.message().method != kControlMethod;
    if (has_handler && !receives_)
      return OwnedReply{Errc::stopped, "the receiver's node is stopping"};
    if (delivery->kind <= Delivery::Kind::probe)
      return cursors_.screen(record, *delivery, has_handler);
    if (delivery->kind == Delivery::Kind::trim) {
      if (!marks_.resume_trimming(record, delivery->name)) return OwnedReply{};
      return OwnedReply{Errc::ok, std::string(pack(true))};
    }
    if (delivery->kind == Delivery::Kind::mark_if_missing && record.committed_revision > 0)
      return OwnedReply{};
    const Subscription* const known = keeper_.registry().find(delivery->name, record.shard.type());
    if (delivery->kind == Delivery::Kind::retry || delivery->kind == Delivery::Kind::skip) {
      const auto notice = unpack<std::string>(letter.message().payload);
      const std::uint64_t generation = known != nullptr ? known->generation : 0;
      const Status outcome =
          notice ? marks_.unpark(record, *delivery, *notice, generation) : notice.error();
      return OwnedReply{outcome.code(), outcome.text()};
    }
    if (known == nullptr || known->removed)
      return OwnedReply{Errc::not_ready, "the source's node does not know the subscription"};
    marks_.doubt(record, *known);
    return OwnedReply{};
  }

  void review() {
    constexpr Duration kReviewPeriod = milliseconds(50);
    const std::vector<Subscription>& all = keeper_.registry().all();
    reviewed_ = keeper_.changes();
    next_review_ = stopped_ || all.empty() ? kNever : parts_.context.now + kReviewPeriod;
    works_.resize(std::max(works_.size(), all.size()));
    for (std::size_t i = 0; i < works_.size(); ++i) {
      const Subscription* const one = i < all.size() && !stopped_ ? &all[i] : nullptr;
      review_flow(works_[i], one);
      review_sweep(works_[i], one);
      review_overdue(works_[i], one);
    }
    if (next_review_ != kNever) admin_.tick();
  }

  void review_flow(Work& work, const Subscription* one) {
    const auto essence = [](const Subscription& any) {
      return std::tie(any.receiver, any.source, any.spec, any.since_ms, any.generation,
                      any.removed);
    };
    // The flow of a removed subscription removes its marks.
    const bool sends =
        one != nullptr && (one->removed ? !keeper_.marks({one->receiver, one->source})
                                        : hindrance(parts_, keeper_, *one).empty());
    if (work.flow && (one == nullptr || essence(work.flow->subscription()) != essence(*one))) {
      work.scans.clear();
      std::exchange(work.flow, nullptr)->close();
    }
    if (sends && !work.flow) work.flow = std::make_shared<Flow>(parts_, marks_, *one);
    if (work.flow) work.flow->set_suspended(!sends);
    if (!sends) work.scans.clear();
  }

  void review_sweep(Work& work, const Subscription* one) {
    const bool sweeps = one != nullptr && one->is_sweeping() &&
                        !parts_.context.has_member_before_0_4 && parts_.has_source(one->source) &&
                        parts_.has_first_shard(one->source);
    if (work.sweep && (!sweeps || !work.sweep->is_for(*one))) work.sweep.reset();
    if (sweeps && !work.sweep) work.sweep = std::make_shared<Sweep>(parts_, keeper_, *one);
  }

  void review_overdue(Work& work, const Subscription* one) {
    const bool scans = one != nullptr && !one->removed && !parts_.context.has_member_before_0_4 &&
                       parts_.has_first_shard(one->source);
    if (work.overdue && (!scans || !work.overdue->is_for(*one))) work.overdue.reset();
    if (scans && !work.overdue) work.overdue = std::make_shared<OverdueScan>(parts_, *one);
  }

  void step_flow(Work& work) {
    while (!work.flow->is_suspended() && work.scans.size() < parts_.table.databases()) {
      const auto database = static_cast<std::uint32_t>(work.scans.size());
      work.scans.push_back(std::make_shared<BacklogScan>(parts_, *work.flow, database));
    }
    work.flow->step();
    const bool missed = work.flow->take_missed();
    for (const auto& scan : work.scans) {
      if (missed) scan->hurry();
      scan->step();
    }
  }

  const Parts parts_;
  const bool is_built_in_ = dynamic_cast<BacklogReader*>(&parts_.link.store()) != nullptr;
  TimelineFence fence_;
  RegistryKeeper keeper_{parts_, fence_};
  Confirmations confirmations_{parts_, keeper_};
  Marks marks_{parts_, keeper_};
  Cursors cursors_{parts_.table};
  SubscriptionAdmin admin_{parts_, keeper_, fence_};
  std::vector<Work> works_;  // as in the registry
  std::uint64_t reviewed_ = 0;
  Time next_review_ = kNever;
  bool stopped_ = false, receives_ = true;
};

}  // namespace
}  // namespace shardbus::subscription

namespace shardbus::runtime {

std::unique_ptr<Subscriptions> Subscriptions::create(DurableRuntime& durable, Catalog& catalog,
                                                     Links& links, Outbox::Ask ask) {
  const Loader::Parts base = durable.read_parts();
  auto made = std::make_unique<subscription::NodeSubscriptions>(subscription::Parts{
      base, base.entities.context, catalog, links, durable.loader(), std::move(ask)});
  base.table.set_subscriptions(*made);
  return made;
}

}  // namespace shardbus::runtime
