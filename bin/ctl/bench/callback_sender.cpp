#include <algorithm>
#include <utility>

#include "ctl/bench/sender.hpp"

namespace shardbusctl::bench {
namespace {

class CallbackSender final : public Sender {
 public:
  CallbackSender(std::shared_ptr<shardbus::Messenger> via, SenderOptions options, bool tells)
      : Sender(std::move(via), std::move(options)),
        slots_(tells ? 2 : this->options().window),
        burst_(tells ? std::max(this->options().window / 2, 1U) : 1) {}

 private:
  struct Slot {
    Sent ask;
    std::uint64_t messages = 0;  // the ask and the tells before it
    bool busy = false;
    steady_clock::time_point sent;
  };

  // The first ask opens the window from its callback. So all state here is touched by callbacks
  // only, which come one at a time, and needs no lock.
  void begin() override {
    free_.clear();
    opened_ = false;
    send(0, steady_clock::now());
  }

  void send(std::uint32_t index, steady_clock::time_point now) {
    Slot& slot = slots_[index];
    slot.messages = std::min<std::uint64_t>(with_each() ? 1 : burst_, left());
    slot.busy = true;
    slot.sent = now;
    if (options().mailbox_share > 0 && slot.messages > 1) {
      slot.ask = next_to(tell_within_mailboxes(slot));
    } else {
      for (std::uint64_t i = 1; i < slot.messages; ++i) tell(next());
      slot.ask = next();
    }
    ++tally_.asks;
    via().ask(message(slot.ask), kAskTimeout,
              [this, index, ask = slot.ask.ask](const shardbus::ReplyView& reply) {
                end(index, ask, reply);
              });
  }

  // Entities take turns on handler threads, so an answer says nothing about the other mailboxes.
  // Returns the entity to ask, and ends the burst early if that one is due. A mailbox thus has at
  // most `limit` tells before each of the two open asks, and as many behind them.
  std::uint32_t tell_within_mailboxes(Slot& slot) {
    const std::uint32_t limit = std::max(options().mailbox_share / 4, 1U);
    const std::uint64_t planned = std::exchange(slot.messages, 1);
    unasked_.resize(options().entities->size());
    std::pair<std::uint32_t, std::uint32_t> busiest;  // its tells, and the entity
    for (; slot.messages < planned && busiest.first < limit; ++slot.messages) {
      const Sent sent = next();
      tell(sent);
      busiest = std::max(busiest, {++unasked_[sent.entity], sent.entity});
    }
    unasked_[busiest.second] = 0;
    return busiest.second;
  }

  void tell(const Sent& sent) {
    ++tally_.tells;
    const shardbus::Status told = via().tell(message(sent));
    if (!told) note_error(told, "tell: ");
  }

  void refill(steady_clock::time_point now) {
    // An ask may end inside send(), and its callback come here again: then the loop below goes on
    // with its slot, as calling each other would need a stack as deep as the benchmark is long.
    if (std::exchange(refilling_, true)) return;
    while (!free_.empty() && left() > 0) {
      const std::uint32_t index = free_.back();
      free_.pop_back();
      send(index, now);
      if (!free_.empty()) now = steady_clock::now();
    }
    refilling_ = false;
    if (all_have_ended()) finish();
  }

  void end(std::uint32_t index, std::uint32_t ask, const shardbus::ReplyView& reply) {
    Slot& slot = slots_[index];
    if (!slot.busy || slot.ask.ask != ask) {
      ++tally_.duplicates;
      return;
    }
    slot.busy = false;
    free_.push_back(index);
    const auto now = steady_clock::now();
    tally_.latency_ns.add(static_cast<std::uint64_t>((now - slot.sent).count()));
    check(slot.ask, reply);
    if (!std::exchange(opened_, true)) {
      for (std::uint32_t i = 1; i < slots_.size(); ++i) free_.push_back(i);
    }
    note_ended(slot.messages);
    refill(now);
  }

  std::vector<Slot> slots_;
  std::uint32_t burst_;
  std::vector<std::uint32_t> free_;
  std::vector<std::uint32_t> unasked_;  // by entity: the tells since its last ask
  bool refilling_ = false;
  bool opened_ = false;
};

}  // namespace

std::unique_ptr<Sender> make_callback_sender(std::shared_ptr<shardbus::Messenger> via,
                                             SenderOptions options, bool tells) {
  return std::make_unique<CallbackSender>(std::move(via), std::move(options), tells);
}

}  // namespace shardbusctl::bench
