// Holds each reply until its turn is committed, and deduplicates by stored operation id.
//
// A handler replies to a slot of this node. So a reply is held whether it comes from the handler, a
// worker, another thread or an entity that the port was passed to.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "runtime/durable/durable_table.hpp"
#include "runtime/entity/operations.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {

struct DurableCall {
  enum class Stage : std::uint8_t { running, held, committed };

  Stage stage = Stage::running;
  bool is_tell = false;
  bool from_outbox = false;
  bool ran_before = false;  // only its reply belongs to the turn
  ReplyAddress caller;      // until it is answered
  std::vector<Operations::Caller> repeats;
  std::uint64_t slot = 0;  // until the reply is here
  std::optional<OwnedReply> reply;
  std::string operation;  // empty: none
  std::uint64_t fingerprint = 0;
  std::weak_ptr<Record> record;  // with an operation
  bool reply_stored = false;
};

class Calls {
 public:
  using Call = std::shared_ptr<DurableCall>;

  Calls(DataContext& context, AskTable& asks, DurableTable& table)
      : context_(context), asks_(asks), table_(table) {}

  // See DurablePort.
  bool is_settled(Record& record, const Letter& letter);
  bool begin(Record& record, Letter& letter);

  void fail_late(const std::vector<Changes::Reply>& replies);

  void set_reply(DurableCall& call, OwnedReply reply);
  // Its turn has ended. It joins the next commit, with its operation id.
  void hold(Record& record, Call call);
  // That commit has succeeded, or none is needed.
  void release(const Call& call);
  void fail(DurableCall& call, Errc code, std::string_view text);
  // Undoes `begin` for a message that did not run.
  void withdraw(DurableCall& call);
  // From now on, only the store decides whether its operation id may run again.
  static void forget_operation(DurableCall& call);

 private:
  enum class Verdict : std::uint8_t { run, repeat, cancelled, out_of_order };

  Verdict judge(Record& record, const wire::Headers& headers);
  void repeat(Record& record, const Letter& letter, std::string_view operation);
  bool open_slot(const Record& record, const Letter& letter, const Call& call);
  void on_reply(const Call& call, const ReplyView& reply);
  void store_operation(Record& record, DurableCall& call);
  void close(DurableCall& call);
  void answer(DurableCall& call, const ReplyView& reply);

  DataContext& context_;
  AskTable& asks_;
  DurableTable& table_;
};

}  // namespace shardbus::runtime
