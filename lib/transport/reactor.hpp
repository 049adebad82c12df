// One lock around some sockets and what is decided with them, and the thread that waits for input
// (the poller).
//
// Whoever holds the lock is in a *pass* and may use the sockets. The poller waits outside the lock,
// on descriptors: usually the reactor's own thread, but a thread that waits for a reply takes that
// over, since waking a second thread would cost more than all the rest of an ask. Other threads
// take the lock if it is free and do their work at once; else they leave it in the inbox of whoever
// holds it, so that a burst becomes one batch.
//
// The traps behind the details: a send takes the edge of a socket's descriptor, so a pass that sent
// looks at its sockets again; the eventfd is read whenever poll reports it; a bounded sleep is a
// net whose catches are counted, since under load they mean that an event was missed.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "shardbus/function.hpp"
#include "transport/dealers.hpp"
#include "transport/inbox.hpp"
#include "transport/now.hpp"
#include "transport/placement.hpp"
#include "transport/poll_set.hpp"
#include "transport/waiting.hpp"

namespace shardbus::transport {

// What a pass does. All calls come with the lock held.
class PassHooks {
 public:
  virtual ~PassHooks() = default;
  virtual void begin_pass(Time now) = 0;
  // A message that another thread left; without `done` it is a tell, and is taken whatever is full,
  // for its caller has gone on. False: something was.
  virtual bool take(const Outgoing& message, milliseconds timeout, ReplyCallback done) = 0;
  // Whether that is so still.
  virtual bool full() = 0;
  // Reads some input: of sockets that are ready, and of those that may have some all the same.
  virtual ReadOutcome read(const Ready& ready) = 0;
  // Runs what became ready, and sends.
  virtual void end_pass() = 0;
  // Whether sockets that were sent to have something to read.
  virtual bool input_left() = 0;
  virtual Time next_deadline() = 0;
};

class Reactor final : public DescriptorSet {
 public:
  using Work = Inbox::Work;
  static constexpr std::uint32_t kPassesMax = 2;

  // `follow_thread`: id of the I/O thread to keep on the poller's core; 0: none.
  Reactor(PassHooks& hooks, const char* thread_name, int follow_thread);
  ~Reactor() override;
  Reactor(const Reactor&) = delete;
  Reactor& operator=(const Reactor&) = delete;

  // Before `start`: until `stop`, only the reactor's own thread runs passes.
  void keep_callers_out() { callers_enter_ = false; }
  void start();
  // Ends the poller. Work may still be run, on the threads that bring it. Not from within a pass.
  void stop();

  // Holds the lock for one pass; ends the pass when it goes.
  class Pass {
   public:
    explicit Pass(Reactor& reactor) : reactor_(&reactor) {}
    Pass(Pass&& other) noexcept
        : reactor_(std::exchange(other.reactor_, nullptr)),
          lock_(std::move(other.lock_)),
          before_(other.before_) {}
    Pass& operator=(Pass&&) = delete;
    ~Pass() {
      if (reactor_ != nullptr && lock_.owns_lock()) reactor_->leave(*this);
    }

   private:
    friend class Reactor;
    Reactor* reactor_;
    std::unique_lock<std::mutex> lock_;  // empty: nested in a pass of this thread
    const Reactor* before_ = nullptr;
    bool polls_next_ = false;  // this thread is the poller once the pass has ended
  };
  // A pass right now. Nothing if another thread is in one, or if there were kPassesMax since the
  // poller's last turn: what comes faster than that is left to it, and goes out together.
  std::optional<Pass> try_pass();
  // Runs `work` within a pass right now, and says true; false: there is none, see try_pass. Mostly
  // this thread is in one, as what runs is a callback or a handler.
  template <class Call>
  bool try_run(Call work) {
    if (in_own_pass()) {
      work();
      return true;
    }
    const std::optional<Pass> pass = try_pass();
    if (pass) work();
    return pass.has_value();
  }
  // As try_run, and goes on trying for a moment: what the pass decides has to be known now. Only
  // for a moment, as whoever calls may hold a lock that a handler in the pass waits for.
  template <class Call>
  bool insist(Call work) {
    polls_.wake();  // after its turn there are passes again
    for (const Time end = now() + kMoment; now() < end; std::this_thread::yield()) {
      if (try_run(work)) return true;
    }
    return false;
  }
  // Runs `work` within a pass: now if the lock is free or held by this thread, else soon.
  void run(Work work);
  void wake() { polls_.wake(); }
  // The same as `run`, but never opens a pass on this thread, whose caller may hold locks.
  void post(Work work, std::size_t bytes = 0) {
    in_own_pass() ? work() : heed(inbox_.leave(std::move(work), bytes));
  }
  [[nodiscard]] bool inbox_crowded() const { return inbox_.crowded(); }
  // Leaves a message for the next pass, as there is none for this thread now: see PassHooks::take.
  // False: the inbox is full, or what tells would wait in behind it; `done` is as it was, and the
  // message is to be refused.
  bool leave_message(const Outgoing& message, milliseconds timeout, ReplyCallback& done);
  // For a tell that `leave_message` refused, where callers are kept out. What was full may have
  // room again: `has_room` is asked under the lock, if that can be had within a moment.
  bool leave_if_room(const Outgoing& tell, UniqueFunction<bool()> has_room);
  [[nodiscard]] std::size_t inbox_depth() const { return inbox_.depth(); }
  // Runs `work` within a pass and waits for it. Not from within a pass.
  void run_and_wait(Work work);
  // Runs `start` within a pass if that can be had at once, and waits until `waiting` has ended; is
  // the poller meanwhile if no other waiting thread is. Not from within a pass.
  void start_and_wait(Waiting& waiting, Work start);
  // Runs `work` under the lock, without the beginning and end of a pass. Not from within a pass.
  void run_exclusively(Work work);
  // True on a thread that is inside a pass of any reactor: it must not wait for one.
  [[nodiscard]] static bool inside_pass();
  [[nodiscard]] std::uint64_t net_catches() const { return net_catches_.load(); }
  [[nodiscard]] const Follower& follower() const { return follower_; }

  void watch(int descriptor) override { polls_.watch(descriptor); }
  void unwatch(int descriptor) override { polls_.unwatch(descriptor); }

 private:
  static constexpr std::uint64_t kTurnsAlone = 1000;
  static constexpr Duration kMoment = std::chrono::milliseconds(1);
  // True on a thread that is inside a pass of this one.
  [[nodiscard]] bool in_own_pass() const;
  std::optional<Pass> enter();
  void poll_loop();
  // Polls on the thread of `leader_` until it waits for nothing any more.
  void lead(const Waiting& waiting);
  void give_back(bool left);
  // How long the poller may sleep.
  [[nodiscard]] static std::chrono::milliseconds patience(Time until);
  std::unique_lock<std::mutex> lock_as_poller();
  // One whole turn under the lock: reads, runs, flushes, until nothing is left to read. True: it
  // broke off before that.
  bool turn();
  std::atomic<bool>& full_for(const Outgoing& message);
  void run_inbox();
  void end_pass();
  void heed(bool first);
  // After the poller has ended: runs what was left in the inbox on this thread.
  void run_left_over();
  void leave(Pass& pass);

  PassHooks& hooks_;
  const char* thread_name_;
  Follower follower_;
  PollSet polls_;
  std::mutex mutex_;
  // Written by the poller under mutex_; it alone reads them outside.
  Time wake_at_{};                   // when it looks at the deadlines again
  bool held_ = false;                // its last read was held
  Ready ready_;                      // what it found
  Time home_wakes_at_{};             // of the own thread while another one polls; guarded by mutex_
  const Waiting* leader_ = nullptr;  // who polls instead of the own thread; guarded by mutex_
  // Whether the own thread sleeps such that another one can take over, which costs it a call more:
  // only for so many turns after somebody wanted to. Guarded by mutex_.
  bool lends_ = false;
  std::uint64_t turns_alone_ = kTurnsAlone;
  bool callers_enter_ = true;
  bool running_ = false;  // guarded by mutex_
  Inbox inbox_;
  std::atomic<bool> full_{false};  // see PassHooks::take
  // By a hash of the entity. Tells to the others may still be left.
  std::array<std::atomic<bool>, 256> full_for_{};
  std::atomic<bool> poller_wants_lock_{false};
  std::atomic<std::uint32_t> passes_{0};  // by try_pass, since the poller's last turn
  std::atomic<bool> stopping_{false};
  std::atomic<std::uint64_t> net_catches_{0};
  std::thread poller_;
};

}  // namespace shardbus::transport
