// The workload of `--layout topics`: one publisher, and one reader with a connection of its own.
#pragma once
#include <condition_variable>
#include <cstring>
#include <mutex>
#include <string_view>
#include <thread>

#include "load.hpp"

// One run, which ends when every message is both acknowledged and read. Threads: any.
class TopicLoad {
 public:
  explicit TopicLoad(Load& load) : load_(load) {}

  // The messages that may be published now. It waits for room; empty: all are acknowledged.
  std::vector<Message> next() {
    std::unique_lock lock(mutex_);
    std::vector<Message> messages;
    room_.wait(lock, [&] { return fill(messages) || load_.ended(); });
    return messages;
  }
  // The same without waiting.
  std::vector<Message> next_now() {
    const std::lock_guard lock(mutex_);
    std::vector<Message> messages;
    fill(messages);
    return messages;
  }
  // Acknowledgements come in order. `position` counts all messages of the topic, from 1.
  void acked(std::uint64_t position) {
    const std::lock_guard lock(mutex_);
    load_.acked({acked_++, 0, position});
    room_.notify_one();
  }

  // These two are for the reader's thread.
  void read(std::string_view bytes) {
    Message message;
    if (bytes.size() != sizeof message) fail("a message of another size");
    std::memcpy(&message, bytes.data(), sizeof message);
    if (message.ask != read_++) fail("the reader got a message twice, late or never");
  }
  [[nodiscard]] bool all_read() const { return read_ == load_.asks(); }

 private:
  bool fill(std::vector<Message>& messages) {
    for (Message one; load_.next(one);) messages.push_back(one);
    return !messages.empty();
  }

  Load& load_;
  std::mutex mutex_;
  std::condition_variable room_;
  std::uint32_t acked_ = 0, read_ = 0;
};

// For each run, calls `publish_all(load)` once, and on another thread `read_some(load)` as needed.
template <class PublishAll, class ReadSome>
void serve_topic(PublishAll publish_all, ReadSome read_some) {
  serve([&](Load& asks) {
    TopicLoad load(asks);
    std::thread reader([&] {
      while (!load.all_read()) read_some(load);
    });
    publish_all(load);
    reader.join();
    asks.end_now();
  });
}
