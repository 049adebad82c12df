#include "ctl/bench/durable/load.hpp"

#include "ctl/bench/durable/interrupt.hpp"

namespace shardbusctl::bench {

CounterLoad::CounterLoad(shardbus::Client client, std::uint32_t entities, bool operation_ids)
    : operation_ids_(operation_ids), accounts_(entities), client_(std::move(client)) {}

void CounterLoad::write_each_once() {
  times_ = nullptr;
  next_key_ = 0;
  run(4096);
}

void CounterLoad::write_for(std::chrono::nanoseconds duration, std::uint32_t in_flight,
                            WriteTimes& times) {
  const Time start = WriteTimes::Clock::now();
  times_ = &times;
  end_ = start + duration;
  run(in_flight);
  times.wall += WriteTimes::Clock::now() - start;
}

void CounterLoad::enqueue_for(std::chrono::nanoseconds duration, std::uint32_t in_flight,
                              WriteTimes& times) {
  enqueues_ = true;
  write_for(duration, in_flight, times);
  enqueues_ = false;
}

void CounterLoad::retry_for(std::chrono::nanoseconds duration, std::uint32_t in_flight,
                            WriteTimes& times) {
  retries_ = true;
  write_for(duration, in_flight, times);
  retries_ = false;
}

void CounterLoad::run(std::uint32_t in_flight) {
  for (std::uint32_t i = 0; i < in_flight; ++i)
    send_next(std::unique_lock(mutex_), WriteTimes::Clock::now());
  std::unique_lock lock(mutex_);
  while (open_ > 0 && !interrupted) idle_.wait_for(lock, milliseconds(100));
  lock.unlock();
  if (interrupted) client_.stop();
}

void CounterLoad::send_next(std::unique_lock<std::mutex> lock, Time now) {
  constexpr std::string_view kAddOne = "\x81\246amount\x01";
  const bool over = times_ != nullptr ? now >= end_ : next_key_ == accounts_.size();
  if (over || errors_ > 0 || interrupted) {
    if (open_ == 0) idle_.notify_one();
    return;
  }
  const auto key =
      times_ != nullptr ? static_cast<std::uint32_t>(random_() % accounts_.size()) : next_key_++;
  // As random as the ids of applications; ascending ones would spare the database's index.
  const std::array<std::uint64_t, 2> operation{random_(), random_()};
  ++accounts_[key].sent;
  ++open_;
  lock.unlock();
  shardbus::EntityRef counter = client_.entity("counter", std::to_string(key));
  if (retries_) counter = counter.with_retry({});
  if (operation_ids_)
    counter =
        counter.with_operation({reinterpret_cast<const char*>(operation.data()), sizeof operation});
  const auto via =
      enqueues_ ? shardbus::detail::enqueuing(counter.messenger()) : counter.messenger();
  via->ask({counter.type(), counter.id(), "add", kAddOne}, std::chrono::seconds(30),
           [this, key, now](const shardbus::ReplyView& reply) { on_reply(key, now, reply); });
}

void CounterLoad::on_reply(std::uint32_t key, Time sent, const shardbus::ReplyView& reply) {
  const Time now = WriteTimes::Clock::now();
  std::unique_lock lock(mutex_);
  --open_;
  if (reply.ok()) {
    ++accounts_[key].acknowledged;
    if (times_ != nullptr) times_->add(now - sent);
  } else if (errors_++ == 0) {
    first_error_ = {reply.error, std::string(reply.text)};
  }
  send_next(std::move(lock), now);
}

}  // namespace shardbusctl::bench
