#include "runtime/data/test_controls.hpp"

#include "base/raised.hpp"
#include "runtime/data/unfinished_work.hpp"
#include "runtime/subscriptions/subscriptions.hpp"
#include "wire/cursor.hpp"
#include "wire/workforce_codec.hpp"
#include "wire/writer.hpp"

namespace shardbus::runtime {

namespace {

// The start of 2160. With the longest reminder, a time still fits 64 bits of nanoseconds.
constexpr Time kEndOfTestTime{std::chrono::seconds(5'995'814'400)};
constexpr std::string_view kCrashedByTest = "the test crashed the node";

void crash_shard(EntityRuntime& entities, EntityShard& shard) {
  if (shard.watched != nullptr) shard.watched->on_lost(shard);
  entities.moves.interrupt(shard, kCrashedByTest);
  (void)entities.activations.timers().take_shard(shard.key(), {});
  (void)shard.kind.history->take(shard.id);
}

}  // namespace

void TestControls::on_ask(const wire::Message& ask, std::uint64_t slot) {
  if (ask.method == "test_advance") return queue_advance(ask, slot);
  if (ask.method == "test_start_at") return start_at(ask, slot);
  if (ask.method == "test_crash") return crashes_.push_back(slot);
  if (ask.method == "test_dead_letter") return read_dead_letter(ask, slot);
  if (ask.method == "test_flushed") {
    flushing_.erase(wire::Cursor(ask.payload).uint());
  } else if (ask.method != "test_now") {
    return answer(slot, {Errc::no_such_method,
                         "the controls are test_now, test_start_at, test_advance, test_crash and "
                         "test_dead_letter"});
  }
  answer(slot, {});
}

void TestControls::queue_advance(const wire::Message& ask, std::uint64_t slot) {
  Advance advance{slot};
  wire::Cursor in(ask.payload);
  for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
    const std::string_view key = in.bytes(wire::kTextBytesMax);
    if (key != "ms" && key != "timeout_ms") in.fail();
    (key == "ms" ? advance.left : advance.timeout) = milliseconds(in.uint());
  }
  if (!in.ok() || advance.timeout.count() == 0 || advance.timeout.count() > wire::kTimeLeftMsMax) {
    return answer(slot, {Errc::invalid_argument,
                         "test_advance takes a map of whole numbers: `ms`, 0 or more, and "
                         "optionally `timeout_ms`, 1 to 86400000"});
  }
  const Time now = parts_.context.now;
  advance.answer_by = now + (parts_.asks.slots().at(slot).deadline - now) / 10 * 9;
  advances_.push_back(advance);
}

// Later, timers and stored times would already refer to the old clock.
void TestControls::start_at(const wire::Message& ask, std::uint64_t slot) {
  wire::Cursor in(ask.payload);
  const bool named = in.map() == 1 && in.bytes(wire::kTextBytesMax) == "ms";
  const auto latest =
      static_cast<std::uint64_t>(kEndOfTestTime.time_since_epoch() / milliseconds(1));
  const std::uint64_t ms = in.uint(latest - 1);
  if (!named || !in.ok()) {
    return answer(slot,
                  {Errc::invalid_argument,
                   "test_start_at takes a map with `ms`, a Unix time in the years 1970 to 2159"});
  }
  if (parts_.catalog.size() > 0) {
    return answer(slot, {Errc::invalid_argument,
                         "the clock has been in use; set the start time before hosting a type"});
  }
  mode_.unix_ms = static_cast<std::int64_t>(ms);
  send_clock(false);
  answer(slot, {});
}

void TestControls::read_dead_letter(const wire::Message& ask, std::uint64_t slot) {
  wire::Cursor in(ask.payload);
  const std::uint64_t after = in.uint();
  if (!in.ok()) {
    return answer(slot, {Errc::invalid_argument,
                         "test_dead_letter takes the number of the last one read, or 0"});
  }
  const auto done = [this, slot](const Result<std::vector<store::DeadLetter>>& letters) {
    if (!letters) return answer(slot, letters.error());
    std::string reply;
    wire::Writer out(reply);
    letters->empty() ? out.nil() : out.array(2);
    for (const store::DeadLetter& letter : *letters) {
      out.uint(letter.number);
      out.raw(wire::encode_dead_letter(letter.message, letter.code, letter.text));
    }
    parts_.asks.answer(parts_.context.self(), slot, {Errc::ok, {}, reply});
  };
  parts_.context.config.store.custom->dead_letters(
      after, 1, parts_.entities.table.completions()->into_pass(done));
}

bool TestControls::step() {
  if (parts_.abandoned) return false;
  const Raised queue_only(parts_.context.in_user_code);
  if (!crashes_.empty()) {
    crash();
    for (const std::uint64_t slot : std::exchange(crashes_, {})) answer(slot, {});
    return true;
  }
  std::erase_if(advances_, [this](const Advance& advance) {  // it was cancelled
    return parts_.asks.slots().find(advance.slot) == nullptr;
  });
  return !advances_.empty() && proceed(advances_.front());
}

void TestControls::crash() {
  EntityRuntime& entities = parts_.entities;
  // First, so that no outbox counts what follows as a failed attempt.
  parts_.storage->durable().leases().drop_all(kCrashedByTest);
  for (EntityShard* const shard : entities.table.shards()) crash_shard(entities, *shard);
  for (std::size_t i = 0; i < entities.table.works().size(); ++i) {  // callbacks may add to it
    Work& work = *entities.table.works()[i];
    if (work.cell == nullptr) continue;
    work.state.drop_saved();
    entities.turns.refuse_queued(work, Turns::Which::all, Errc::unknown_outcome, kCrashedByTest);
  }
  parts_.held.drop_tells_for_unknown_types();
}

// The clock moves only while nothing runs, and only to the next time at which something is due.
bool TestControls::proceed(Advance& advance) {
  const Time real = parts_.context.now;
  if (advance.instant_began == Time{}) {
    advance.instant_began = real;
    mode_.last_undelivered.clear();
  }
  if (advance.left > std::chrono::floor<milliseconds>(kEndOfTestTime - mode_.now())) {
    return finish({Errc::invalid_argument, "advancing by " + std::to_string(advance.left.count()) +
                                               " ms would pass the year 2159; advance less"});
  }
  if (const Status hosted = check_receivers(parts_, false); !hosted) return finish(hosted);
  if (!advance.placed) {
    if (unplaced_type(parts_) != nullptr) return wait(advance);
    advance.placed = true;
    parts_.regions.claim_stored_shards();
    return true;
  }
  parts_.regions.keep_singletons_alive();
  std::erase_if(flushing_, [this](std::uint64_t one) { return !parts_.sessions.find(one); });
  if (!flushing_.empty() || has_unfinished_work(parts_)) return wait(advance);
  if (std::exchange(mode_.workers_may_hold_tells, false)) {
    send_clock(true);
    return true;
  }
  Activations& activations = parts_.entities.activations;
  if (activations.next_idle() <= mode_.now()) {
    activations.expire_idle();
    return true;
  }
  if (advance.left.count() == 0) return finish({});
  if (real >= advance.answer_by) return wait(advance);
  const Time next = std::min({mode_.now() + advance.left, activations.timers().next_deadline(),
                              activations.next_idle(), parts_.storage->durable().next_due(),
                              parts_.storage->subscriptions()->next_due()});
  const auto stride = std::chrono::ceil<milliseconds>(next - mode_.now());
  mode_.unix_ms += stride.count();
  advance.left -= stride;
  advance.instant_began = {};
  send_clock(false);
  return true;
}

// A node with a store has a pass several times a second, so these limits need no wake-up.
bool TestControls::wait(const Advance& advance) {
  const Time real = parts_.context.now;
  const auto waited = std::chrono::floor<milliseconds>(real - advance.instant_began);
  if (waited < advance.timeout && real < advance.answer_by)
    return !parts_.entities.table.ready().empty();
  if (waited >= std::min(advance.timeout, milliseconds(1000)) || advance.left.count() == 0)
    return finish(explain_unfinished_work(parts_, waited));
  return finish({Errc::timeout, "too much came due, and " + std::to_string(advance.left.count()) +
                                    " ms are still to advance; use a longer period, advance less "
                                    "or raise the timeout. " +
                                    mode_.last_handler});
}

bool TestControls::finish(const Status& outcome) {
  const std::uint64_t slot = advances_.front().slot;
  advances_.pop_front();
  answer(slot, outcome);
  return true;
}

void TestControls::send_clock(bool flush) {
  for (const auto& [number, session] : parts_.sessions.all()) {
    if (!session->clock) continue;
    if (flush) flushing_.insert(number);
    parts_.sessions.send_clock(*session, flush);
  }
}

void TestControls::answer(std::uint64_t slot, const Status& outcome) {
  std::string now;
  wire::Writer(now).uint(static_cast<std::uint64_t>(mode_.unix_ms.load()));
  parts_.asks.answer(parts_.context.self(), slot,
                     outcome ? ReplyView{Errc::ok, {}, now} : ReplyView::of(outcome));
}

}  // namespace shardbus::runtime
