// The invariants of durable entities, checked from three sources: what handlers did, what landed in
// the database, and what callers were told. Nothing is read from the nodes.
//
// Each run of a changing handler is a *posting* with a unique number, which names the posting that
// it ran on. States, events and replies carry these numbers, so every one identifies its history.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "shardbus/message.hpp"
#include "shardbus/store_records.hpp"
#include "sim/events.hpp"
#include "sim/ledger.hpp"

namespace shardbus::sim {

// What a caller wants of an account. Messages carry only its number.
struct BankRequest {
  enum class Kind : std::uint8_t { read, transfer, remind, cancel };
  enum class Ending : std::uint8_t { replies, throws, refuses, rejects };
  Kind kind = Kind::read;
  Ending ending = Ending::replies;
  std::size_t account = 0;
  std::size_t peer = 0;
  std::int64_t amount = 0;  // of each credit
  std::size_t credits = 0;  // tells to `peer`
  bool poison = false;      // they follow a tell that `peer` always fails
  std::string reminder{};
  milliseconds delay{};
  bool periodic = false;
  bool waits = false;    // the handler sleeps, and may ask `peer`
  bool retried = false;  // under an operation id, until its handler answers
  bool early = false;    // the handler ends before making its changes, instead of after
  bool enqueued = false;
  bool unstorable = false;

  // Kept by the books.
  std::size_t posting = 0;   // the committed one
  std::size_t undenied = 0;  // attempts that have not ended in an error that claims no effect
  std::string last_denial{};
  std::size_t rejection = 0;       // the first that a caller received
  std::size_t unclaimed_runs = 0;  // runs of a read, less its replies
  bool cancelled = false;          // at least one attempt

  [[nodiscard]] bool has_operation() const { return retried && kind != Kind::read; }
};

struct Posting {
  enum class Kind : std::uint8_t { request, credit, reminder, last_reminder };
  Kind kind = Kind::request;
  std::size_t account = 0;
  std::size_t parent = 0;  // 0: the empty account
  std::size_t cause = 0;   // the request, or the posting that sent the credit or set the reminder
  std::size_t part = 0;    // which credit of its cause
  std::int64_t change = 0;
  bool unstorable = false;

  // Kept by the books.
  std::int64_t balance = 0;
  std::uint64_t revision = 0;
  Time ran_at{};
  bool committed = false;
  bool lost = false;       // it was committed, until a failover
  bool abandoned = false;  // its handler ended because of a cancellation
};

// A posting and a value: the balance in a state, the change in an event, the part in a credit.
using PostingValue = std::pair<std::size_t, std::int64_t>;

class Books {
 public:
  // `punctual`: nothing distorts the nodes' estimate of the store's clock.
  Books(std::size_t accounts, Ledger& ledger, const Events& clock, bool punctual)
      : ledger_(ledger), clock_(clock), punctual_(punctual), accounts_(accounts) {}

  static std::string id_of(std::size_t account) { return "e" + std::to_string(account); }
  static std::string rejection_name(std::size_t request) { return "no_" + std::to_string(request); }
  static std::size_t account_of(std::string_view id);

  // --- callers ---
  std::size_t add(BankRequest request);
  void attempted(std::size_t request) { ++requests_[request].undenied; }
  void denied(std::size_t request, std::string error);
  void acknowledged(std::size_t request, std::size_t posting);
  // `floor`: the account's committed revision when the read was sent.
  void was_read(std::size_t account, std::uint64_t floor, std::size_t posting);
  void read_answered(std::size_t request);
  void cancelled(std::size_t request) { requests_[request].cancelled = true; }
  void was_rejected(std::size_t request, std::uint64_t floor, const ReplyView& reply);

  // --- handlers ---
  void read_runs(std::size_t request) { ++requests_[request].unclaimed_runs; }
  // Returns details that no other run has. `seen`: the posting that the handler began with.
  std::string reject(std::size_t request, std::size_t seen);
  void abandon(std::size_t posting) { postings_[posting].abandoned = true; }
  void check_state(std::size_t account, PostingValue state, std::uint64_t revision);
  std::size_t post(Posting posting);
  // `what` has left an account that was at `posting`.
  void escaped(const char* what, std::size_t posting);

  // --- the database ---
  // Whether the write has an unstorable posting, or builds on one.
  [[nodiscard]] bool refuses(const store::EntityWrite& write) const;
  void landed(const store::EntityWrite& write);
  // See MemoryDatabase::detach_standby.
  std::function<void()> detach_standby();
  [[nodiscard]] bool rolled_back() const { return rolled_back_; }
  // Checks what a recovery would find, and returns its balance.
  std::int64_t stored_balance(std::size_t account, const store::StoredEntity& stored);

  [[nodiscard]] const BankRequest& request(std::size_t number) const { return requests_[number]; }
  [[nodiscard]] const Posting& posting(std::size_t number) const { return postings_[number]; }
  [[nodiscard]] std::size_t postings() const { return postings_.size(); }
  [[nodiscard]] std::size_t head(std::size_t account) const { return accounts_[account].head; }
  [[nodiscard]] std::uint64_t revision(std::size_t account) const {
    return postings_[accounts_[account].head].revision;
  }
  // For a read that may outlast a failover, or be answered under a lease from before one.
  [[nodiscard]] std::uint64_t safe_floor(std::size_t account) const {
    return may_roll_back_ ? 0 : revision(account);
  }
  void expect_rollbacks() { may_roll_back_ = true; }
  // A committed tell or reminder that has not had its effect; empty if there is none.
  [[nodiscard]] std::string unfinished() const;

 private:
  struct SetReminder {
    std::size_t posting = 0;
    int fired = 0;
  };
  struct Rejection {
    std::size_t request = 0;
    std::size_t seen = 0;
  };
  struct Committed {
    std::size_t head = 0;
    std::map<std::size_t, std::deque<std::pair<std::size_t, std::size_t>>> owed;  // by sender
    std::map<std::string, SetReminder> reminders;
    std::set<std::size_t> poison;  // postings whose tell is not a dead letter yet
  };

  void commit_to(std::size_t account, std::size_t head);
  void commit_request(std::size_t number);
  void commit_credit(std::size_t number);
  void commit_reminder(std::size_t number);
  void check_denial(const BankRequest& request);
  [[nodiscard]] std::string text(std::size_t number) const;
  void fail(std::size_t number, const std::string& what);
  void note(std::size_t number, const char* what);

  Ledger& ledger_;
  const Events& clock_;
  bool punctual_;
  bool rolled_back_ = false;
  bool may_roll_back_ = false;
  std::vector<Committed> accounts_;
  std::deque<BankRequest> requests_;
  std::vector<Rejection> rejections_;  // numbered from 1
  std::deque<Posting> postings_{Posting{.committed = true}};
};

}  // namespace shardbus::sim
