#include "runtime/durable/reminders.hpp"

#include "wire/headers.hpp"

namespace shardbus::runtime {

bool Reminders::fit(const Record& record, const std::vector<Effect>& changes) {
  const Mail* const mail = record.mail.get();
  Usage after = mail == nullptr ? Usage{} : Usage{mail->reminders.size(), mail->reminder_bytes};
  std::map<std::string_view, const Effect*> last;
  for (const Effect& change : changes) last[change.timer.name] = &change;
  for (const auto& [name, change] : last) {
    if (mail != nullptr && mail->reminders.contains(change->timer.name)) {
      after = {after.items - 1,
               after.bytes - mail->reminders.at(change->timer.name).payload.size()};
    }
    if (change->kind == Effect::Kind::set_timer) {
      after = {after.items + 1, after.bytes + change->timer.payload.size()};
    }
  }
  return after.items <= kEntityLimit.items && after.bytes <= kEntityLimit.bytes;
}

void Reminders::apply(Record& record, Effect change, bool from_hook) {
  TimerSpec& timer = change.timer;
  if (record.mail != nullptr) {
    const bool renews = from_hook && change.kind == Effect::Kind::set_timer;
    const auto old = record.mail->reminders.find(timer.name);
    if (renews && old != record.mail->reminders.end() && old->second.period_ms > 0 &&
        milliseconds(old->second.period_ms) == timer.period && old->second.method == timer.method &&
        old->second.payload == timer.payload)
      return;
    remove(record, timer.name);
    if (!renews) outbox_.withdraw_tick(record, timer.name);
  }
  if (change.kind != Effect::Kind::set_timer) return;
  put(record, {std::move(timer.name),
               link_.due_time(context_.app_time(context_.config.clock()) + timer.delay),
               timer.period / milliseconds(1), std::move(timer.method), std::move(timer.payload)});
}

void Reminders::cancel_all(Record& record) {
  if (record.mail == nullptr) return;
  const Mail& mail = *record.mail;
  while (!mail.reminders.empty()) remove(record, std::string(mail.reminders.begin()->first));
  while (!mail.ticks.empty()) outbox_.withdraw_tick(record, mail.ticks.begin()->first);
}

void Reminders::put(Record& record, store::Reminder reminder) {
  Mail& mail = table_.mail(record);
  table_.write(record, sizeof reminder + reminder.payload.size()).reminders.push_back(reminder);
  mail.reminder_bytes += reminder.payload.size();
  schedule(record, reminder.due_ms);
  store::Reminder& kept = mail.reminders[reminder.name];
  kept = std::move(reminder);
}

void Reminders::remove(Record& record, const std::string& name) {
  const auto removed = record.mail->reminders.extract(name);
  if (removed.empty()) return;
  record.mail->reminder_bytes -= removed.mapped().payload.size();
  store::EntityWrite& write = table_.write(record, name.size());
  // If this write added it, any stored one is among its removals already.
  if (std::erase_if(write.reminders, [&](const auto& one) { return one.name == name; }) == 0) {
    write.remove_reminders.push_back(name);
  }
}

void Reminders::restore(Record& record, std::vector<store::Reminder> reminders) {
  for (store::Reminder& reminder : reminders) {
    Mail& mail = table_.mail(record);
    mail.reminder_bytes += reminder.payload.size();
    store::Reminder& kept = mail.reminders[reminder.name];
    kept = std::move(reminder);
  }
  watch(record);
}

void Reminders::watch(Record& record) {
  if (record.mail == nullptr) return;
  std::int64_t first = Mail::kNotDue;
  for (const auto& [name, reminder] : record.mail->reminders)
    first = std::min(first, reminder.due_ms);
  schedule(record, first);
}

void Reminders::schedule(Record& record, std::int64_t due_ms) {
  if (due_ms >= record.mail->due_ms || due_ms > horizon()) return;
  record.mail->due_ms = due_ms;
  due_.emplace(due_ms, record.weak_from_this());
}

void Reminders::fire() {
  constexpr int kPerPass = 1024;
  for (int i = 0; i < kPerPass && next_deadline() <= context_.now; ++i) {
    const auto first = due_.extract(due_.begin());
    const std::shared_ptr<Record> record = first.mapped().lock();
    if (record == nullptr || record->mail->due_ms != first.key() || !record->shard.serves())
      continue;
    record->mail->due_ms = Mail::kNotDue;
    table_.may_evict(*record);
    // A stuck receiver may be waiting for a reminder, so those use the reserve too.
    if (!outbox_.has_room(*record, true) || table_.full(record->shard.database))
      continue;  // the next scan finds it again
    fire_due(*record, link_.store_time(context_.app_now()));
    watch(*record);
  }
}

void Reminders::fire_due(Record& record, std::int64_t now_ms) {
  std::vector<store::Reminder> due;
  for (const auto& [name, reminder] : record.mail->reminders) {
    if (reminder.due_ms <= now_ms) due.push_back(reminder);
  }
  std::ranges::stable_sort(due, {}, &store::Reminder::due_ms);
  for (const store::Reminder& reminder : due) remove(record, reminder.name);
  for (store::Reminder& reminder : due) {
    if (!record.mail->ticks.contains(reminder.name)) {  // missed ticks are not made up
      context_.count(Count::reminders_fired);
      outbox_.add(record, {0, record.shard.type(), record.id, reminder.method,
                           wire::with_reminder({}, reminder.name), reminder.payload});
    } else if (reminder.period_ms <= 0) {  // a hook set it while its last tick was on the way
      constexpr std::int64_t kPostponeMs = 100;
      reminder.due_ms = now_ms + kPostponeMs;
      put(record, reminder);
    }
    if (reminder.period_ms <= 0) continue;
    reminder.due_ms += ((now_ms - reminder.due_ms) / reminder.period_ms + 1) * reminder.period_ms;
    put(record, std::move(reminder));
  }
}

Time Reminders::next_due() const {
  return due_.empty() || table_.all_full() ? kNever : link_.local_time(due_.begin()->first);
}

}  // namespace shardbus::runtime
