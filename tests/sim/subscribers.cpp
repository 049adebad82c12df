#include "sim/subscribers.hpp"

#include "core/release/subscriptions.hpp"
#include "core/subscription/positions.hpp"
#include "shardbus/subscription.hpp"

namespace shardbus::sim {
namespace {

// Only its events matter.
class Stateless : public Entity {
 public:
  bool save(std::string& state) override {
    state = pack(0);
    return true;
  }
  Status load(std::string_view /*state*/) override { return {}; }
  Status apply_stored_event(std::string_view /*event*/) override { return {}; }
};

class Diary final : public Stateless {
 public:
  explicit Diary(std::uint64_t& entries) : entries_(entries) {}

  void handle(Delivery& delivery) override {
    for (int left = unpack<int>(delivery.payload).value(); left > 0; --left)
      delivery.context->emit(++entries_);
    if (delivery.method == "burn") delivery.context->erase();
    (void)delivery.port.answer({Errc::ok, {}, pack_nothing()});
  }

 private:
  std::uint64_t& entries_;
};

// Its methods are named after their sources.
class Mirror final : public Stateless {
 public:
  explicit Mirror(Random& random) : random_(random) {}

  void handle(Delivery& delivery) override {
    const Mirrored seen = read(delivery);
    if (random_.chance(0.01)) return (void)delivery.port.fail(Errc::invalid_argument, "not now");
    delivery.context->emit(seen);
    if (random_.chance(0.01) || is_poison(seen.event)) throw std::runtime_error("it fails");
    if (random_.chance(0.05)) delivery.context->passivate();
    (void)delivery.port.answer({Errc::ok, {}, pack(seen.revision)});
  }

 private:
  static Mirrored read(const Delivery& delivery) {
    const std::string type(delivery.method.substr(0, delivery.method.find('_')));
    if (type != delivery.method) {
      const auto notice = unpack<SubscriptionNotice>(delivery.payload).value();
      return {type, notice.source, notice.revision, {}, notice.kind};
    }
    std::string source;
    const RawEvent event = detail::unpack_delivery(delivery.payload, source).value();
    return {type, source, event.revision, event.event, {}};
  }

  Random& random_;
};

TypeOptions draw_journal_options(Random& random) {
  TypeOptions options;
  options.shard_count = static_cast<std::uint32_t>(random.between(1, 4));
  options.persistence = Persistence::events;
  options.durability.snapshot_every = 1U << random.below(5);
  if (random.chance(0.5)) options.lifecycle.idle_timeout = milliseconds(random.between(20, 500));
  return options;
}

}  // namespace

Subscribers::Subscribers(World& world, Branch& branch) : world_(world), branch_(branch) {
  world.add_entity_type(draw_diary());
  world.after(milliseconds(random_.chance(0.3) ? 0 : random_.below(8000)),
              [this] { world_.add_entity_type(draw_mirror()); });
  write_later();
  operate_later();
}

EntityType Subscribers::draw_diary() {
  TypeOptions options = draw_journal_options(random_);
  options.durability.keep_events = static_cast<std::int64_t>(random_.below(3)) - 1;
  return {kDiary, options, [this](const Context&) { return std::make_unique<Diary>(entries_); }};
}

EntityType Subscribers::draw_mirror() {
  detail::DescribedFactory factory;
  factory.create = [this](const Context&) { return std::make_unique<Mirror>(random_); };
  release::Description description;
  for (const std::string source : kMirroredTypes) {
    description.subscriptions[source] = {.method = source,
                                         .after = after_,
                                         .buckets = random_.chance(0.3) ? 2U : 0U,
                                         .on_notice = notices_ ? source + "_notice" : ""};
    factory.methods.insert(factory.methods.end(), {source, source + "_notice"});
  }
  wire::Writer out(factory.description);
  out.map(1);
  out.str("subscriptions");
  release::write_subscriptions(out, description);
  return {kMirror, draw_journal_options(random_), factory};
}

// Most diaries are written rarely, so that only a sweep or their mark can find their events.
void Subscribers::write_later() {
  world_.after(milliseconds(random_.below(120)), [this] {
    if (branch_.quiet) return;
    world_.call_from(random_.next(), [this](Caller& via) {
      const std::string id = "d" + std::to_string(random_.below(random_.chance(0.5) ? 3 : 60));
      const std::string count(pack(random_.below(random_.chance(0.02) ? 80 : 4)));
      via.ask({kDiary, id, random_.chance(0.1) ? "burn" : "write", count}, milliseconds(1000),
              [](const ReplyView& /*reply*/) {});
    });
    write_later();
  });
}

void Subscribers::operate_later() {
  world_.after(milliseconds(random_.between(100, 900)), [this] {
    for (const subscription::Subscription& one : std::vector(audit_.registry().all())) {
      skip_poison(one);
      if (one.paused && (branch_.quiet || random_.chance(0.3))) command(one.source, "resume");
      if (branch_.quiet) continue;
      if (random_.chance(0.05)) command(one.source, "pause");
      if (random_.chance(0.01)) command(one.source, "recheck");
      if (notices_ && random_.chance(0.02)) command(one.source, "replay");
    }
    operate_later();
  });
}

void Subscribers::skip_poison(const subscription::Subscription& subscription) {
  using subscription::Mark;
  store::MemoryDatabase& data = world_.database().data();
  for (const BacklogRow& row :
       data.backlog(Mark::query(subscription.source, subscription.number))) {
    const auto failure = Mark::decode(row.due_ms, row.payload).value().failure;
    if (!failure) continue;
    const auto& events = data.types().at(subscription.source).entities.at(row.id).events;
    const auto event = events.find(failure->revision);
    if (event != events.end() && is_poison(event->second.data))
      command(subscription.source, "skip", row.id, failure->revision);
  }
}

void Subscribers::command(const std::string& source, const char* action, const std::string& id,
                          std::uint64_t revision) {
  std::string request;
  wire::Writer out(request);
  out.map(id.empty() ? 3 : 5);
  for (const char* text : {"receiver", kMirror, "source", source.c_str(), "action", action})
    out.str(text);
  if (!id.empty()) {
    for (const char* text : {"id", id.c_str(), "revision"}) out.str(text);
    out.uint(revision);
  }
  world_.call_from(random_.next(), [this, request, action](Caller& via) {
    via.ask({"$node", "", "change_subscription", request}, milliseconds(3000),
            [this, action](const ReplyView& reply) {
              if (reply.ok()) branch_.ledger.count(std::string("subscription_") + action);
            });
  });
}

}  // namespace shardbus::sim
