#include "runtime/durable/outbox.hpp"

#include "wire/error_codec.hpp"
#include "wire/headers.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::runtime {

namespace {

// A reminder that is waiting for its next attempt may be cancelled, and then holds up nothing.
constexpr milliseconds kLongestSleep{1000};

wire::Tries tries_of(const store::OutboxMessage& message) {
  return wire::parse_headers(message.headers).tries.value_or(wire::Tries{});
}

}  // namespace

bool Outbox::has_room(const Record& sender, bool drains) const {
  const auto within = [share = drains ? 1U : 2U](const Usage& used, const Usage& limit) {
    return used.items < limit.items / share && used.bytes < limit.bytes / share;
  };
  return within(table_.outbox(), kNodeLimit) &&
         (sender.mail == nullptr || within(sender.mail->usage.own(), kEntityLimit));
}

void Outbox::add(Record& sender, store::OutboxMessage message) {
  message.sequence = ++table_.mail(sender).last_sequence;
  message.created_ms = link_.store_time(context_.app_now());
  const std::string operation =
      "$" + std::to_string(context_.self().value) + "." + std::to_string(++operations_);
  message.headers = wire::with_operation(message.headers, operation);
  if (sender.shard.has_queues()) gate_.mark(sender, message);
  table_.write(sender, bytes_of(message)).outbox.push_back(message);
  insert(sender, std::move(message));
}

const Outbox::Lane& Outbox::insert(Record& sender, store::OutboxMessage message) {
  Mail& mail = *sender.mail;
  Lane& lane = mail.lanes[{message.type, message.id}];
  if (lane == nullptr) lane = std::make_shared<OutboxLane>(OutboxLane{sender});
  if (message.type == sender.shard.type() && message.id == sender.id) {
    if (const auto reminder = wire::parse_headers(message.headers).reminder)
      mail.ticks[std::string(*reminder)] = message.sequence;
  }
  mail.usage.add(1, bytes_of(message));
  lane->payload_bytes += message.payload.size();
  const std::uint64_t sequence = message.sequence;
  lane->messages.emplace_hint(lane->messages.end(), sequence, std::move(message));
  return lane;
}

void Outbox::restore(Record& sender, std::vector<store::OutboxMessage> messages) {
  if (messages.empty()) return;
  Mail& mail = table_.mail(sender);
  mail.last_sequence = mail.committed_sequence = mail.restored_sequence = messages.back().sequence;
  for (store::OutboxMessage& message : messages) {
    const Lane& lane = insert(sender, std::move(message));
    if (sender.shard.has_queues()) QueueGate::on_restored(*lane);
    queue(lane);
  }
}

void Outbox::on_committed(Record& sender, const std::vector<store::OutboxMessage>& messages) {
  for (const store::OutboxMessage& message : messages) {
    const bool is_new = message.sequence > sender.mail->committed_sequence;
    sender.mail->committed_sequence = std::max(sender.mail->committed_sequence, message.sequence);
    const auto lane = sender.mail->lanes.find({message.type, message.id});
    if (lane == sender.mail->lanes.end()) continue;
    if (sender.shard.has_queues()) {
      QueueGate::on_committed(*lane->second, message);
      if (is_new && context_.config.test == nullptr) pacer_.on_stored(context_.now);
      pacer_.on_grown(lane->second);
    }
    queue(lane->second);
  }
}

void Outbox::withdraw_tick(Record& sender, std::string_view name) {
  const auto tick = sender.mail->ticks.find(name);
  if (tick == sender.mail->ticks.end()) return;
  const Lane lane = sender.mail->lanes.at({sender.shard.type(), sender.id});
  remove(lane, tick->second);
  if (context_.config.test != nullptr) queue(lane);  // it may have been postponed for that tick
}

void Outbox::give_up_waiting(Record& queue, const std::string& type, Usage limit, Usage& taken) {
  if (queue.mail == nullptr) return;
  const auto found = queue.mail->lanes.find({type, queue.id});
  if (found == queue.mail->lanes.end()) return;
  const Lane lane = found->second;
  if (lane->in_flight > 0 || lane->unreadable) return;
  const std::string why = "an operator gave it up while the type " + type + " had no worker";
  while (!lane->messages.empty() && taken.items < limit.items && taken.bytes < limit.bytes) {
    const auto& [sequence, message] = *lane->messages.begin();
    taken = {taken.items + 1, taken.bytes + bytes_of(message)};
    if (sequence <= lane->last_in_doubt) {
      give_up(lane, sequence, Errc::timeout, why + "; it may or may not have been applied");
    } else {
      give_up(lane, sequence, Errc::no_such_type, why);
    }
  }
}

void Outbox::queue(const Lane& lane) {
  constexpr std::uint32_t kDoublingsMax = 7;
  if (lane->in_flight > 0 || lane->messages.empty() || std::exchange(lane->queued, true)) return;
  Duration wait = wait_for(lane->messages.begin()->second);
  if (wait > Duration::zero() && context_.config.test != nullptr) {
    const store::OutboxMessage& first = lane->messages.begin()->second;
    const std::string operation(wire::parse_headers(first.headers).operation.value_or(""));
    postponed_[{link_.local_time(tries_of(first).due_ms), operation}] = lane;
    lane->queued = false;
    return;
  }
  if (lane->failures > 0) wait += milliseconds(10 << std::min(lane->failures, kDoublingsMax));
  if (wait > Duration::zero()) return (void)backing_off_.emplace(context_.now + wait, lane);
  const store::OutboxMessage& first = lane->messages.begin()->second;
  if (lane->sender.shard.has_queues() && catalog_.is_durable(first.type)) {
    const milliseconds age(link_.store_time(context_.app_now()) - first.created_ms);
    if (pacer_.delay(lane, age, context_.now)) return;
  }
  ready_.push_back(lane);
}

Duration Outbox::wait_for(const store::OutboxMessage& message) const {
  const milliseconds left(tries_of(message).due_ms - link_.store_time(context_.app_now()));
  return std::clamp(left, milliseconds(0), kLongestSleep);
}

std::optional<milliseconds> Outbox::oldest() const {
  if (table_.outbox().items + table_.enqueued().items == 0) return std::nullopt;
  const std::int64_t now = link_.store_time(context_.app_now());
  std::int64_t first = now;
  for (const DurableShard& shard : table_.shards()) {
    for (const auto& [id, record] : shard.records) {
      if (record->mail == nullptr) continue;
      for (const auto& [to, lane] : record->mail->lanes)
        first = std::min(first, lane->messages.begin()->second.created_ms);
    }
  }
  return milliseconds(now - first);
}

// First attempts go first, so that receivers which fail do not hold up the others.
void Outbox::send() {
  while (!postponed_.empty() && next_due() <= context_.app_now()) {
    if (const Lane lane = postponed_.extract(postponed_.begin()).mapped().lock()) queue(lane);
  }
  if (gate_.has_waiting()) {
    for (const Lane& lane : gate_.take_woken()) queue(lane);
  }
  while (pacer_.next_deadline() <= context_.now) ready_.push_back(pacer_.take());
  constexpr std::size_t kPerPass = 8192;
  for (std::size_t left = kPerPass; left > 0 && windows_.has_next(); --left) {
    const auto [receiver, lane] = windows_.next();
    if (lane != nullptr) send_round(lane, *receiver);
    windows_.settle(*receiver);
  }
  for (std::size_t left = std::min(ready_.size(), kPerPass); left > 0; --left) {
    const Lane lane = ready_.front().lock();
    ready_.pop_front();
    offer(lane);
  }
  while (!backing_off_.empty() && backing_off_.begin()->first <= context_.now)
    offer(backing_off_.extract(backing_off_.begin()).mapped().lock());
}

bool Outbox::settle() {
  settling_ = true;
  std::erase_if(backing_off_, [](const auto& one) {
    const Lane lane = one.second.lock();
    return lane == nullptr || !lane->timed_out;
  });
  if (is_busy()) return false;
  if (std::exchange(settled_, true)) return true;
  for (DurableShard& shard : table_.shards()) {
    if (!shard.has_queues() || !shard.serves()) continue;
    for (const auto& [id, record] : shard.records) {
      if (record->mail == nullptr) continue;
      for (const auto& [to, lane] : record->mail->lanes) {
        if (!lane->unreadable) gate_.take_back_releases(*lane);
      }
    }
  }
  return true;
}

void Outbox::offer(const Lane& lane) {
  if (lane == nullptr || lane->messages.empty()) return;
  ReceiverWindows::Receiver* const receiver = windows_.admit(lane);
  if (receiver == nullptr) return;
  send_round(lane, *receiver);
  windows_.settle(*receiver);
}

// A message that waits for an absent release has nothing to do until the hosts change.
bool Outbox::is_busy() const {
  return !windows_.empty() || std::ranges::any_of(backing_off_, [this](const auto& one) {
    const Lane lane = one.second.lock();
    return lane == nullptr || lane->messages.empty() ||
           lane->lacked_release != generation_of_receiver(*lane);
  });
}

std::uint64_t Outbox::generation_of_receiver(const OutboxLane& lane) const {
  const TypeInfo* const type = catalog_.find(lane.messages.begin()->second.type);
  return type == nullptr ? UINT64_MAX : type->releases->generation();
}

Time Outbox::next_deadline() const {
  if (!ready_.empty() || windows_.has_next()) return context_.now;
  return std::min(pacer_.next_deadline(),
                  backing_off_.empty() ? kNever : backing_off_.begin()->first);
}

bool Outbox::open_queue(const Lane& lane, std::int64_t oldest_ms) {
  while (!lane->messages.empty()) {
    const Status first = gate_.check_first(*lane, oldest_ms);
    if (first) return gate_.open(lane, oldest_ms);
    give_up(lane, lane->messages.begin()->first, first.code(), first.text());
  }
  return false;
}

// Only a durable receiver can check that the message before was applied, so only that gets several.
void Outbox::send_round(const Lane& lane, ReceiverWindows::Receiver& receiver) {
  constexpr std::uint32_t kDoublingsMax = 6;
  lane->queued = false;
  if (!lane->sender.shard.serves() || lane->messages.empty()) return;
  if (settling_ && !lane->timed_out) return;
  if (wait_for(lane->messages.begin()->second) > Duration::zero()) return queue(lane);
  // The last tenth leaves time for a delivery to arrive while its first attempt is still on record.
  const milliseconds retention = context_.config.store.operation_retention;
  const std::int64_t oldest = link_.store_time(context_.app_now() - retention * 9 / 10);
  const milliseconds timeout =
      std::min(kDefaultAskTimeout * (1 << std::min(lane->timeouts, kDoublingsMax)), retention / 10);
  const bool enqueued = lane->sender.shard.has_queues();
  if (enqueued && !open_queue(lane, oldest)) return;
  std::string previous;
  ++lane->in_flight;  // a reply may come during the call
  for (auto at = lane->messages.begin(); at != lane->messages.end();) {
    if (at->first > (enqueued ? lane->last_sendable : lane->sender.mail->committed_sequence)) break;
    const store::OutboxMessage message = (at++)->second;
    if (!enqueued && message.created_ms < oldest) {
      give_up(lane, message.sequence, Errc::timeout, kNotAcknowledged);
      continue;
    }
    const wire::Headers stored = wire::parse_headers(message.headers);
    const bool is_suspect = stored.tries && stored.tries->deaths.count > 0;
    const bool alone =
        is_suspect || message.method.starts_with('$') || !catalog_.is_durable(message.type);
    if ((alone || stored.tries) && !previous.empty()) break;
    std::string headers = wire::with_outbox(message.headers, previous);
    if (!stored.tries) headers = wire::with_tries(headers, {});
    if (const store::Timeline& from = lane->sender.shard.timeline; from.number != 0)
      headers = wire::with_timeline(headers, from.database, from.number);
    // An older message may be from a release that this node has not heard of since it started.
    const bool fresh = !stored.reminder && message.sequence > lane->sender.mail->restored_sequence;
    if (fresh && catalog_.is_undeclared(message.type, message.method))
      headers = wire::with_text_header(headers, "$undeclared", {});
    if (!stored.reminder && !enqueued)
      headers = wire::with_from(headers, lane->sender.shard.type(), lane->sender.id,
                                wire::kHeadersBytesMax);
    previous = stored.operation.value_or("");
    const std::size_t bytes = bytes_of(message);
    ReceiverWindows::on_sent(receiver, bytes);
    ++lane->in_flight;
    ask_({message.type, message.id, message.method, message.payload, headers}, timeout,
         [this, &receiver, weak = std::weak_ptr(lane), sequence = message.sequence,
          bytes](const ReplyView& reply) {
           windows_.on_answered(receiver, bytes);
           if (const Lane alive = weak.lock()) on_reply(alive, sequence, reply);
         });
    if (alone || lane->failures > 0 || lane->in_flight > lane->round_limit ||
        !windows_.has_room(receiver))
      break;
  }
  --lane->in_flight;
  if (!previous.empty()) queue(lane);
}

void Outbox::on_reply(const Lane& lane, std::uint64_t sequence, const ReplyView& reply) {
  --lane->in_flight;
  if (!lane->sender.shard.serves()) return;
  if (!lane->messages.contains(sequence)) return queue(lane);
  if (!reply.ok() && error_info(reply.error).may_have_happened)
    lane->last_in_doubt = std::max(lane->last_in_doubt, sequence);
  const Errc code = reply.error;
  if (sequence == lane->messages.begin()->first) {
    lane->timed_out = code == Errc::timeout;
    const bool lacks = !reply.ok() && reply.cause() == kCauseNoRelease;
    if (lacks) renew(*lane);
    if (!lacks && lane->lacked_release != 0) lane->failures = 0;
    lane->lacked_release = lacks ? generation_of_receiver(*lane) : 0;
    if (lacks && let_others_pass(lane)) return queue(lane);
  }
  if (reply.ok() || code == Errc::no_reply || code == Errc::reply_evicted) {
    lane->round_limit = std::min(lane->round_limit + 2, OutboxLane::kRoundMax);
    remove(lane, sequence);
  } else if (!is_passing(code)) {
    give_up(lane, sequence, code, reply.text);
  } else if (reply.cause() == wire::kCauseWorkerDied) {
    on_death(lane, sequence, wire::lost_session(reply));
  } else if (const auto delay = wire::redelivery_delay(reply)) {
    postpone(*lane, sequence, {tries_of(lane->messages.at(sequence)).failures + 1}, *delay);
  } else if (sequence == lane->messages.begin()->first) {
    constexpr std::uint32_t kFirstWarning = 3, kWarningEvery = 100;
    if (++lane->failures % kWarningEvery == kFirstWarning)
      log("outbox.stalled", *lane, sequence, {code, std::string(reply.text)});
    if (code == Errc::timeout) ++lane->timeouts;
    if (TestMode* const test = context_.config.test) {
      const store::OutboxMessage& message = lane->messages.begin()->second;
      test->last_undelivered = "type=" + message.type + " id=" + message.id +
                               " method=" + message.method + " error=" + reply.status().message();
    }
  }
  queue(lane);
}

// A durable receiver has found no record of the first message, so it has applied none of the lane.
// Their ages may count from that attempt, and so they outlast a rollback of any length.
void Outbox::renew(OutboxLane& lane) {
  const milliseconds retention = context_.config.store.operation_retention;
  const std::int64_t due = link_.store_time(context_.app_now() - retention / 4);
  const std::int64_t proven = link_.store_time(context_.app_now() - retention / 10);
  const store::OutboxMessage& first = lane.messages.begin()->second;
  if (!catalog_.is_durable(first.type)) return;
  if (lane.sender.shard.has_queues()) return gate_.renew_releases(lane, due, proven);
  if (first.created_ms >= due) return;
  lane.renewed = true;
  const auto end = std::ranges::find_if(
      lane.messages, [proven](const auto& one) { return one.second.created_ms >= proven; });
  for (auto at = lane.messages.begin(); at != end; ++at) unwrite(lane, at->second);
  for (auto at = lane.messages.begin(); at != end; ++at) {
    at->second.created_ms = proven;
    table_.write(lane.sender, bytes_of(at->second)).outbox.push_back(at->second);
  }
}

// A reminder that waits for an absent release goes to the back, so that it stops neither the other
// reminders nor the entity's tells to itself. It gets a new operation id, so no earlier attempt may
// still be running.
bool Outbox::let_others_pass(const Lane& lane) {
  const store::OutboxMessage& first = lane->messages.begin()->second;
  const auto reminder = wire::parse_headers(first.headers).reminder;
  constexpr std::uint32_t kTriesInFront = 12;  // the release of a later one may have returned
  if (lane->failures >= kTriesInFront) lane->yielded.clear();
  if (!reminder || first.sequence <= lane->last_in_doubt ||
      lane->messages.size() == std::max<std::size_t>(lane->yielded.size(), 1))
    return false;
  store::OutboxMessage again{
      0, first.type, first.id, first.method, wire::with_reminder({}, *reminder), first.payload};
  again.headers = wire::with_tries(again.headers, tries_of(first));
  remove(lane, first.sequence);
  add(lane->sender, std::move(again));
  lane->yielded.insert(lane->sender.mail->last_sequence);
  lane->lacked_release = 0;
  return true;
}

// From its second death, a message runs apart from others like it. So the later ones are its own.
void Outbox::on_death(const Lane& lane, std::uint64_t sequence, WorkerTag lost) {
  const store::OutboxMessage& message = lane->messages.at(sequence);
  wire::Tries tries = tries_of(message);
  tries.deaths.add(lost, context_.worker_returns);
  if (tries.deaths.count < WorkerDeaths::kMax)
    return postpone(*lane, sequence, tries, milliseconds(50 << (2 * tries.deaths.count)));
  std::string text =
      std::to_string(WorkerDeaths::kMax) + " workers died while it ran; fix its handler";
  if (const auto reminder = wire::parse_headers(message.headers).reminder) {
    end_reminder_(lane->sender, std::string(*reminder));
    text += ", and set the reminder again";
  }
  give_up(lane, sequence, Errc::handler_failed, text);
}

void Outbox::postpone(OutboxLane& lane, std::uint64_t sequence, wire::Tries tries, Duration delay) {
  store::OutboxMessage& message = lane.messages.at(sequence);
  UsageShare& usage = lane.sender.mail->usage;
  unwrite(lane, message);
  usage.remove(0, bytes_of(message));
  tries.due_ms = link_.due_time(context_.app_now() + delay);
  message.headers = wire::with_tries(message.headers, tries);
  usage.add(0, bytes_of(message));
  table_.write(lane.sender, bytes_of(message)).outbox.push_back(message);
  lane.failures = 0;
  lane.round_limit = std::max(lane.round_limit / 2, 1U);
}

void Outbox::unwrite(OutboxLane& lane, const store::OutboxMessage& message) {
  Record& sender = lane.sender;
  const std::uint64_t settled =
      sender.shard.has_queues() ? lane.last_sendable : sender.mail->committed_sequence;
  table_.unwrite(sender, message.sequence,
                 message.sequence > settled || lane.renewed || tries_of(message).due_ms != 0);
}

void Outbox::log(std::string_view event, const OutboxLane& lane, std::uint64_t sequence,
                 const Status& error) {
  const store::OutboxMessage& message = lane.messages.at(sequence);
  context_.listener->log(LogLevel::warn, event,
                         "type=" + lane.sender.shard.type() + " id=" + lane.sender.id +
                             " to_type=" + message.type + " to_id=" + message.id +
                             " method=" + message.method + " error=" + error.message());
}

void Outbox::give_up(const Lane& lane, std::uint64_t sequence, Errc code, std::string_view text) {
  const store::OutboxMessage& message = lane->messages.at(sequence);
  Record& sender = lane->sender;
  count_dead_letter();
  log("outbox.dead_letter", *lane, sequence, {code, std::string(text)});
  table_.write(sender, bytes_of(message))
      .dead_letters.push_back({message, code, std::string(text)});
  const std::string& hook = sender.shard.entities.kind.options().on_dead_letter;
  const bool is_report =
      message.method == hook && message.id == sender.id && message.type == sender.shard.type();
  if (!hook.empty() && !is_report)
    add(sender, {0,
                 sender.shard.type(),
                 sender.id,
                 hook,
                 {},
                 wire::encode_dead_letter(message, code, text)});
  remove(lane, sequence);
}

// `lane` must not refer to the sender's own pointer, which this may erase.
void Outbox::remove(const Lane& lane, std::uint64_t sequence) {
  Mail& mail = *lane->sender.mail;
  const store::OutboxMessage message = std::move(lane->messages.extract(sequence).mapped());
  unwrite(*lane, message);
  mail.usage.remove(1, bytes_of(message));
  lane->payload_bytes -= message.payload.size();
  if (!mail.ticks.empty()) {
    if (const auto reminder = wire::parse_headers(message.headers).reminder)
      mail.ticks.erase(std::string(*reminder));
  }
  lane->yielded.erase(sequence);
  lane->failures = lane->timeouts = 0;
  if (lane->messages.empty()) mail.lanes.erase({message.type, message.id});
}

}  // namespace shardbus::runtime
