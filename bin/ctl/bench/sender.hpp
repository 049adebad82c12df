// What every sender of a benchmark does: it numbers its messages, checks that each ask ends in its
// own reply, in the order of its entity, and takes the time.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <shardbus/message.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "common/histogram.hpp"
#include "ctl/bench/entities.hpp"
#include "ctl/bench/stamp.hpp"

namespace shardbusctl::bench {

using std::chrono::steady_clock;

// A lost ask must show as an error of its own, not as a benchmark that hangs.
inline constexpr shardbus::milliseconds kAskTimeout{30'000};

struct SenderOptions {
  std::string type;
  std::uint16_t sender = 0;
  std::shared_ptr<const Entities> entities;
  std::uint32_t window = 0;  // messages in flight
  std::size_t payload = 0;   // bytes, at least those of Stamp
  bool counts = false;  // the entities are new counters that nobody else adds to, and no echoes
  // How many of its tells may wait for one entity. 0: the entities run inline, so none wait.
  std::uint32_t mailbox_share = 0;
};

// A paced sender's thread and its callbacks write at the same time. What both touch goes back and
// forth between their cores, so each has lines of its own, here and in Sender.
inline constexpr std::size_t kOwnLine = 64;

struct Tally {
  alignas(kOwnLine) std::uint64_t asks = 0;
  std::uint64_t tells = 0;
  shardbus_tools::Histogram late_ns;  // how long after it was due an ask left; of paced senders
  alignas(kOwnLine) std::uint64_t replies = 0;
  std::uint64_t errors = 0, duplicates = 0, out_of_order = 0;
  std::uint64_t lost = 0;  // tells
  std::string first_error;
  bool overloaded = false;  // the first error came from too many messages in flight
  shardbus_tools::Histogram latency_ns;

  void add(const Tally& other);
  // Every ask ended in its own reply, once, in order, and no tell was lost.
  [[nodiscard]] bool clean() const {
    return replies == asks && errors == 0 && duplicates == 0 && out_of_order == 0 && lost == 0;
  }
};

// Threads: start(), wait_until() and tally() from one; the rest belongs to whoever sends, which
// each kind of sender says for itself. Lifetime: until wait_until() has given true.
class Sender {
 public:
  virtual ~Sender() = default;
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

  // Starts `count` messages to entities as they are drawn; the tally begins anew, the sequence
  // numbers go on.
  void start(std::uint64_t count);
  // Starts one ask to each entity, in turn, without filling. What answers in order now has handled
  // all before.
  void start_with_each();
  // Whether all messages of the last start have ended, waiting so long for it.
  bool wait_until(steady_clock::time_point deadline);
  // How many have ended so far; from any thread.
  [[nodiscard]] std::uint64_t ended() const { return ended_.load(std::memory_order_relaxed); }
  // Once all have ended.
  [[nodiscard]] const Tally& tally() const { return tally_; }

 protected:
  // Who got which message.
  struct Sent {
    std::uint32_t ask = 0;
    std::uint32_t entity = 0;
    std::uint32_t sequence = 0;
  };

  Sender(std::shared_ptr<shardbus::Messenger> via, SenderOptions options);

  // Sends what start() planned, or makes that it is sent.
  virtual void begin() = 0;

  [[nodiscard]] shardbus::Messenger& via() const { return *via_; }
  [[nodiscard]] const SenderOptions& options() const { return options_; }
  [[nodiscard]] bool with_each() const { return with_each_; }
  // Of the messages planned. None after an error: the run has failed, and where nobody answers any
  // more, each message would take its whole time.
  [[nodiscard]] std::uint64_t left() const {
    return failed_.load(std::memory_order_relaxed) ? 0 : planned_ - started_;
  }
  // Draws the next entity and numbers its message, which message() gives until the next call.
  Sent next();
  Sent next_to(std::uint32_t entity);
  [[nodiscard]] shardbus::Outgoing message(const Sent& sent) const;
  void check(const Sent& sent, const shardbus::ReplyView& reply);
  void note_error(const std::string& text);
  void note_error(const shardbus::Status& error, const char* prefix = "");
  void note_ended(std::uint64_t messages);
  // Then finish() is due.
  [[nodiscard]] bool all_have_ended() const { return left() == 0 && ended() >= started_; }
  // Lets wait_until() go on. Nothing here may be touched any more.
  void finish();

  Tally tally_;

 private:
  void start(std::uint64_t count, bool with_each);
  void check_count(const Sent& sent, std::string_view payload);
  [[nodiscard]] std::size_t payload_size() const {
    return with_each_ && !options_.counts ? sizeof(Stamp) : options_.payload;
  }

  std::shared_ptr<shardbus::Messenger> via_;
  SenderOptions options_;
  std::vector<std::uint32_t> sent_, answered_;  // by entity
  bool with_each_ = false;
  std::uint64_t planned_ = 0;
  alignas(kOwnLine) std::uint64_t started_ = 0;
  Random random_;
  std::string payload_;
  alignas(kOwnLine) std::atomic<std::uint64_t> ended_{0};
  std::atomic<bool> failed_{false};

  std::mutex mutex_;
  std::condition_variable finished_;
  bool done_ = false;  // by mutex_
};

// The next message leaves from the callback of a reply. With `tells` each ask follows on half a
// window of tells, and two such bursts are under way; start_with_each() proves that all tells were
// handled. Threads: callbacks only, which come one at a time from the messenger.
std::unique_ptr<Sender> make_callback_sender(std::shared_ptr<shardbus::Messenger> via,
                                             SenderOptions options, bool tells);
// Waits for each reply before it sends the next ask, on a thread of its own.
std::unique_ptr<Sender> make_blocking_sender(std::shared_ptr<shardbus::Messenger> via,
                                             SenderOptions options);

struct Pace {
  double rate = 0;       // asks per second
  bool poisson = false;  // else with the same time between two
  // A sender that is later than this when its time is over cannot keep the rate, and gives up.
  std::chrono::milliseconds late_max{100};
};
// Sends each ask when it is due, on a thread of its own, whatever became of those before. Latencies
// count from when it was due. While 32,768 are in flight it waits, and their time runs on. What is
// late when the time for all is over does not leave any more.
std::unique_ptr<Sender> make_paced_sender(std::shared_ptr<shardbus::Messenger> via,
                                          SenderOptions options, Pace pace);

}  // namespace shardbusctl::bench
