// What threads leave for the next pass of a reactor, in the order in which it came: messages of
// callers, and work of any other kind.
//
// Threads: any may leave something; whoever is in the pass takes all of it at once. A burst of
// messages allocates nothing: their bytes stand behind each other in memory that is used again.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "shardbus/function.hpp"
#include "shardbus/message.hpp"

namespace shardbus::transport {

class Inbox {
 public:
  using Work = UniqueFunction<void()>;
  static constexpr std::size_t kMax = 65536;
  static constexpr std::size_t kBytesMax = 64U << 20;

  // Both say whether it was empty before: then whoever takes has to hear of it.
  bool leave(Work work, std::size_t bytes = 0);
  bool leave(const Outgoing& message, milliseconds timeout, ReplyCallback done);

  // True while there is as much as callers may leave. The library's own work is never refused.
  [[nodiscard]] bool crowded() const { return depth_.load() >= kMax || bytes_.load() >= kBytesMax; }
  [[nodiscard]] std::size_t depth() const { return depth_.load(); }

  // Runs the work that is here, and hands each message to
  // `take(const Outgoing&, milliseconds, ReplyCallback)`. What comes meanwhile is left for the next
  // time: to run after it would fight with whoever leaves it for the lock, message by message.
  template <class Take>
  void empty(Take take) {
    if (depth() == 0) return;
    swap();
    const char* at = taken_.texts.data();
    for (Item& item : taken_.items) {
      if (auto* work = std::get_if<Work>(&item)) {
        (*work)();
      } else {
        Call& call = std::get<Call>(item);
        take(view(call, at), call.timeout, std::move(call.done));
      }
    }
    forget();
  }

 private:
  struct Call {
    ReplyCallback done;  // none: a tell
    milliseconds timeout{};
    std::uint32_t type = 0, id = 0, method = 0, payload = 0;  // bytes of each in Batch::texts
    std::string large;  // the payload, if it is too long to be copied under the lock
    std::uint32_t headers = 0;
    bool from_entity = false;
  };
  using Item = std::variant<Work, Call>;
  struct Batch {
    std::vector<Item> items;
    std::string texts;
  };
  static Outgoing view(const Call& call, const char*& at);
  void swap();
  void forget();

  std::mutex mutex_;
  Batch open_;                         // guarded by mutex_
  Batch taken_;                        // of the pass
  std::atomic<std::size_t> depth_{0};  // written under mutex_, as is bytes_
  std::atomic<std::size_t> bytes_{0};
};

}  // namespace shardbus::transport
