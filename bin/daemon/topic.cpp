#include "daemon/topic.hpp"

#include <algorithm>
#include <shardbus/values/patch_format.hpp>
#include <utility>

#include "common/controls.hpp"

namespace shardbusd {
namespace {

using shardbus::Context;
using shardbus::Delivery;
using shardbus::Errc;
using shardbus::Status;
using std::chrono::milliseconds;

// `extension` begins with its type. MessagePack reserves the negative ones, and -1 is a timestamp.
bool is_valid_extension(std::string_view extension) {
  constexpr std::uint32_t kNanosecondsMax = 999'999'999;
  const auto type = static_cast<std::int8_t>(extension.front());
  const std::string_view data = extension.substr(1);
  if (type != -1) return type >= 0;
  if (data.size() != 8 && data.size() != 12) return data.size() == 4;
  std::uint32_t head = 0;
  for (const char byte : data.substr(0, 4)) head = head << 8 | static_cast<std::uint8_t>(byte);
  return (data.size() == 8 ? head >> 2 : head) <= kNanosecondsMax;
}

// It stops at the first part that some readers would refuse.
struct MessageChecker : msgpack::null_visitor {
  static constexpr int kDepthMax = 32;

  bool visit_str(const char* text, std::uint32_t size) {
    is_utf8 = shardbus_tools::is_utf8({text, size});
    return is_utf8;
  }
  static bool visit_ext(const char* extension, std::uint32_t size) {
    return is_valid_extension({extension, size});
  }
  bool start_array(std::uint32_t /*items*/) { return ++depth <= kDepthMax; }
  bool start_map(std::uint32_t /*pairs*/) { return ++depth <= kDepthMax; }
  bool end_array() { return depth-- > 0; }
  bool end_map() { return depth-- > 0; }

  bool is_utf8 = true;
  int depth = 0;
};

// One message that a follower cannot read would stop them all. A handler's `too_large` would reach
// its caller as a failure that may have had an effect.
Status check_message(std::string_view message) {
  constexpr std::size_t kBytesMax = 1'043'712;  // of a page; see lib/wire/EVENTS.md
  if (message.size() > kBytesMax) {
    return {Errc::invalid_argument, "the message has " + std::to_string(message.size()) +
                                        " bytes; publish at most " + std::to_string(kBytesMax)};
  }
  if (message.starts_with(shardbus::detail::kPatchMarker))
    return {Errc::invalid_argument, "an array that begins with \"$patch\" is reserved; wrap it"};
  MessageChecker checker;
  std::size_t end = 0;
  if (msgpack::parse(message.data(), message.size(), end, checker) && end == message.size())
    return {};
  if (checker.depth > MessageChecker::kDepthMax)
    return {Errc::invalid_argument, "the message has more than 32 levels; pack it as bytes"};
  if (!checker.is_utf8)
    return {Errc::decode_failed, "a text in the message is not UTF-8; pack it as bytes"};
  return {Errc::decode_failed, "the message is not one valid MessagePack value; pack it first"};
}

// The events after a revision, up to those of the next period, were published before `end_ms`.
struct Period {
  std::uint64_t after = 0;
  std::int64_t end_ms = 0;
  MSGPACK_DEFINE_ARRAY(after, end_ms)
};

struct TopicState {
  std::uint64_t trimmed = 0;
  std::vector<Period> periods;  // oldest first; about kPeriods at most
  std::int64_t age_ms = 0;      // the retention for which their ends were chosen
  MSGPACK_DEFINE_MAP(trimmed, periods, age_ms)
};

// It keeps no messages in memory, and each turn has a snapshot, so an activation reads none.
class Topic final : public shardbus::Entity {
 public:
  explicit Topic(TopicRetention retention) : retention_(retention) {}

  shardbus::Task<> run_task(shardbus::Deliveries publishes) override {
    const Context& context = *publishes.front()->context;
    const std::uint64_t before = context.revision();
    std::uint64_t revision = before;
    for (Delivery* const one : publishes) {
      const auto message = one->payload.empty() ? shardbus::pack_nothing() : one->payload;
      if (const Status valid = check_message(message); !valid) {
        (void)one->port.fail(valid.code(), valid.text());
        continue;
      }
      context.emit_bytes(std::string(message));
      ++revision;
      if (one->port.valid()) (void)one->port.answer({Errc::ok, {}, shardbus::pack(revision)});
    }
    if (revision > before) on_published(context, before);
    co_return;
  }

  void handle(Delivery& delivery) override {
    const Context& context = *delivery.context;
    if (delivery.method == "trim") {
      const auto repeats = shardbus::unpack<std::uint32_t>(delivery.payload);
      if (is_stored_) trim(context, repeats ? *repeats : 0);
    } else if (delivery.method != "revision") {
      return (void)delivery.port.fail(Errc::no_such_method, delivery.method);
    }
    if (delivery.port.valid())
      (void)delivery.port.answer({Errc::ok, {}, shardbus::pack(context.revision())});
  }

  Status apply_stored_event(std::string_view /*event*/) override { return {}; }
  bool save(std::string& state) override {
    state = shardbus::pack(state_);
    return true;
  }
  Status load(std::string_view state) override {
    auto loaded = shardbus::unpack<TopicState>(state);
    if (!loaded) return loaded.error();
    state_ = std::move(*loaded);
    is_stored_ = true;
    return {};
  }

 private:
  // A message outlives either limit by up to this fraction, so that few commits have to delete.
  static constexpr int kPeriods = 16;
  static constexpr std::uint64_t kStepMax = 4096;
  static constexpr std::uint64_t kDeletesMax = 32768;  // in one turn, so that no commit stalls
  static constexpr milliseconds kFirstRepeat{30'000};
  static constexpr std::uint32_t kRepeats = 8;

  static std::int64_t now_ms(const Context& context) {
    return std::chrono::floor<milliseconds>(context.now().time_since_epoch()).count();
  }

  [[nodiscard]] std::uint64_t beyond_count(std::uint64_t revision) const {
    if (retention_.events < 0) return 0;
    return revision - std::min(revision, static_cast<std::uint64_t>(retention_.events));
  }

  [[nodiscard]] std::int64_t period_end(std::int64_t now) const {
    return now + 1 + retention_.age.count() / kPeriods;
  }

  // The stored periods may be from another age, or be missing because there was none. Returns
  // whether the state has changed. A late end alone says nothing, since the clock may be behind.
  bool fit_periods(std::uint64_t revision, std::int64_t now) {
    const std::int64_t age = retention_.age.count();
    if (age == 0) return false;
    std::vector<Period>& periods = state_.periods;
    const std::int64_t former = std::exchange(state_.age_ms, age);
    if (periods.empty() && revision > state_.trimmed) {
      periods.push_back({state_.trimmed, period_end(now)});
      return true;
    }
    if (age < former) {
      for (Period& one : periods) one.end_ms = std::min(one.end_ms, period_end(now));
    }
    return age != former;
  }

  void on_published(const Context& context, std::uint64_t before) {
    is_stored_ = true;
    const std::int64_t now = now_ms(context);
    if (fit_periods(before, now)) remind_of_age(context);
    if (retention_.age.count() == 0) {
      state_.periods.clear();
    } else if (state_.periods.empty() || state_.periods.back().end_ms <= now) {
      state_.periods.push_back({before, period_end(now)});
      remind_of_age(context);
    }
    const std::uint64_t wanted = beyond_count(context.revision());
    if (wanted <= state_.trimmed) return context.snapshot();
    if (repeat_due_ms_ <= now) repeat_later(context, 0);
    const auto step = std::min(static_cast<std::uint64_t>(retention_.events / kPeriods), kStepMax);
    wanted - state_.trimmed < step ? context.snapshot() : trim_towards(context, wanted);
  }

  void trim(const Context& context, std::uint32_t repeats) {
    std::vector<Period>& periods = state_.periods;
    const std::int64_t now = now_ms(context);
    if (fit_periods(context.revision(), now)) context.snapshot();
    const auto kept = std::ranges::find_if(periods, [&](const Period& one) {
      return retention_.age.count() == 0 || one.end_ms + retention_.age.count() > now;
    });
    std::uint64_t wanted = std::max(state_.trimmed, beyond_count(context.revision()));
    if (kept != periods.begin())
      wanted = std::max(wanted, kept == periods.end() ? context.revision() : kept->after);
    if (wanted > 0) {
      repeat_later(context, wanted > state_.trimmed ? 0 : repeats);
      trim_towards(context, wanted);
      if (state_.trimmed < wanted) return context.set_reminder("age", {}, "trim");
      periods.erase(periods.begin(), kept);
    }
    remind_of_age(context);
  }

  void trim_towards(const Context& context, std::uint64_t wanted) {
    state_.trimmed = std::min(wanted, state_.trimmed + kDeletesMax);
    context.snapshot(state_.trimmed);
  }

  void remind_of_age(const Context& context) const {
    if (state_.periods.empty() || retention_.age.count() == 0) return;
    const milliseconds to_end(state_.periods.front().end_ms - now_ms(context));
    context.set_reminder("age", to_end + retention_.age, "trim");
  }

  // The node spares what readers still need, and does not say so. An idle topic therefore trims
  // again, each time after four times as long.
  void repeat_later(const Context& context, std::uint32_t repeats) {
    if (repeats >= kRepeats) return;
    context.set_reminder("again", kFirstRepeat * (1U << (2 * repeats)), "trim", repeats + 1);
    repeat_due_ms_ = repeats == 0 ? now_ms(context) + kFirstRepeat.count() : 0;
  }

  const TopicRetention retention_;
  TopicState state_;
  bool is_stored_ = false;          // a purged topic has a revision, but nothing to trim
  std::int64_t repeat_due_ms_ = 0;  // only saves setting that reminder in every turn
};

}  // namespace

shardbus::EntityType topic_type(shardbus::TypeOptions options, TopicRetention retention) {
  options.persistence = shardbus::Persistence::events;
  options.durability = {.reads = options.durability.reads, .snapshot_every = 1};
  options.remember = false;
  options.mailbox_messages = 4096;
  return {"topic",
          std::move(options),
          [retention](const Context&) { return std::make_unique<Topic>(retention); },
          {{.name = "publish", .batch = 128, .waits = true},  // a turn may store 256 MiB
           {"revision", shardbus::MethodAccess::read_only}}};
}

}  // namespace shardbusd
