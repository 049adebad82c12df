// Keeps one record for each started call that is durable, runs in a worker or has an operation id.
#pragma once

#include "runtime/asks/ask_table.hpp"
#include "runtime/calls/attempts.hpp"
#include "runtime/calls/call.hpp"
#include "runtime/calls/interrupted_tells.hpp"
#include "runtime/calls/kept_ports.hpp"

namespace shardbus::runtime {

// An operation runs once, and its caller and all its repeats get the same answer, once. A handler
// replies to a slot of this node, so this holds even for a port that was passed to another entity.
// Only an operator's redelivery of a dead letter runs a failed operation again.
class Calls {
 public:
  struct Request {
    std::uint64_t shard = 0;
    const wire::Message& message;
    Caller caller;
    CallHistory* history = nullptr;  // null: it is not deduplicated
    bool durable = false;
    bool from_outbox = false;
    const std::vector<Redelivery>* redelivery = nullptr;
  };

  Calls(DataContext& context, AskTable& asks) : context_(context), asks_(asks) {}

  // Whether `begin` would end it.
  [[nodiscard]] static bool is_settled(const Request& request);
  // Null: it must not run, and has been answered or will be.
  CallPtr begin(const Request& request);
  void set_reply(Call& call, OwnedReply reply);
  // For a message from an outbox to an entity that is not durable. Its handler has ended, and any
  // answer that it gave has arrived, so a port that it kept must not hold up the sender.
  void acknowledge(const CallPtr& call);
  // Its commit has succeeded, or it needs none.
  void release(const CallPtr& call);
  // Its operation may run again.
  void fail(Call& call, const ReplyView& error);
  void fail(Call& call, Errc code, std::string_view text) { fail(call, {code, text, {}}); }
  // What its outbox is told instead of `reply`, if that is a failure which may be tried again.
  std::optional<OwnedReply> redelivery(const Call& call, const ReplyView& reply);
  // For an outbox message whose worker has died.
  void suspect(Call& call, WorkerTag lost);
  // Undoes `begin` for a message that did not run.
  void withdraw(Call& call);
  static void forget_operation(Call& call);
  // For a message without a record, or from outside its handler.
  void answer(const ReplyAddress& to, const ReplyView& reply) { asks_.answer(to, reply); }

  // From now on, the end of the worker fails the call. Returns where the worker replies to.
  wire::Correlation assign(const Call* call, NodeKey worker);
  // Withdraws the call of a slot; nothing if the worker no longer has it.
  std::optional<Caller> take_back(std::uint64_t slot, NodeKey worker);
  // Fails the calls that one worker or any has, of one shard or of all. Returns the ids of their
  // entities.
  std::set<std::string> fail_assigned(std::optional<NodeKey> worker,
                                      std::optional<std::uint64_t> shard, std::string_view text);
  // The caller's deadline has passed, so it gets no answer from here.
  void on_expired(const Caller& caller) { asks_.stop_timing(caller.address); }
  // A handler answers this port, which belongs to none of its own messages.
  void on_answer_by_handler(const ReplyAddress& to);
  // --- these count only the callers that are still waiting ---
  [[nodiscard]] std::size_t awaiting(NodeKey worker) const;
  [[nodiscard]] std::size_t callers_of(const Call& call) const;
  // Of one worker, or of any host. It leaves out those that entities asked for after `nested_by`.
  [[nodiscard]] bool awaits_kept_port(std::optional<NodeKey> worker = {},
                                      Time nested_by = kNever) const;
  // For asks that a deadline is about to fail. `fail_assigned` does this for the calls of a shard.
  void count_as_cut(const Call& call) { asks_cut_ += callers_of(call); }
  void count_as_cut(const Caller& caller) { asks_cut_ += waits(caller) ? 1 : 0; }
  [[nodiscard]] std::uint64_t asks_cut() const { return asks_cut_; }
  void count_on(const Calls& former) { asks_cut_ += former.asks_cut_; }

  [[nodiscard]] InterruptedTells& interrupted() { return interrupted_; }
  [[nodiscard]] KeptPorts& kept_ports() { return kept_ports_; }

 private:
  [[nodiscard]] bool waits(const Caller& caller) const;
  void repeat(const Request& request, std::string_view operation, CallHistory::Earlier first);
  bool open_slot(const CallPtr& call);
  void close_slot(Call& call);
  void on_reply(const CallPtr& call, const ReplyView& reply);
  void finish(const CallPtr& call, const ReplyView& reply);
  void answer(Call& call, const ReplyView& reply);

  DataContext& context_;
  AskTable& asks_;
  Attempts attempts_;
  InterruptedTells interrupted_{context_};
  KeptPorts kept_ports_{context_, *this};
  std::uint64_t asks_cut_ = 0;
};

}  // namespace shardbus::runtime
