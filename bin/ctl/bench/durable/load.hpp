// A closed loop of `add` asks to the built-in counters, and its account for each of them.
#pragma once

#include <condition_variable>
#include <mutex>
#include <random>
#include <shardbus/client.hpp>
#include <string>
#include <vector>

#include "ctl/bench/durable/timing.hpp"

namespace shardbusctl::bench {

// Indexed by the counter's id, which is a decimal number.
struct CounterAccount {
  std::uint64_t sent = 0;
  std::uint64_t acknowledged = 0;
};

// Nothing is sent after the first error or an interrupt.
class CounterLoad {
 public:
  CounterLoad(shardbus::Client client, std::uint32_t entities, bool operation_ids);

  void write_each_once();
  // To counters chosen uniformly at random.
  void write_for(std::chrono::nanoseconds duration, std::uint32_t in_flight, WriteTimes& times);
  // The same with stored tells, which may not have been applied when this returns.
  void enqueue_for(std::chrono::nanoseconds duration, std::uint32_t in_flight, WriteTimes& times);
  // The same as `write_for`, under the default retry policy.
  void retry_for(std::chrono::nanoseconds duration, std::uint32_t in_flight, WriteTimes& times);

  [[nodiscard]] const std::vector<CounterAccount>& accounts() const { return accounts_; }
  [[nodiscard]] std::uint64_t errors() const { return errors_; }
  [[nodiscard]] const shardbus::Status& first_error() const { return first_error_; }

 private:
  using Time = WriteTimes::Clock::time_point;

  void run(std::uint32_t in_flight);
  void send_next(std::unique_lock<std::mutex> lock, Time now);
  void on_reply(std::uint32_t key, Time sent, const shardbus::ReplyView& reply);

  const bool operation_ids_;
  bool enqueues_ = false, retries_ = false;
  std::mutex mutex_;  // guards the rest during a run
  std::condition_variable idle_;
  std::vector<CounterAccount> accounts_;
  std::mt19937_64 random_;
  WriteTimes* times_ = nullptr;  // null while each counter is written once
  Time end_{};
  std::uint32_t next_key_ = 0;
  std::uint32_t open_ = 0;
  std::uint64_t errors_ = 0;
  shardbus::Status first_error_;
  shardbus::Client client_;  // last, as its end calls the callbacks of open asks
};

}  // namespace shardbusctl::bench
