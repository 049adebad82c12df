// The durable entity of the bank. It does what a BankRequest says, and reports it to the books.
#pragma once

#include <optional>
#include <vector>

#include "base/random.hpp"
#include "shardbus/entity.hpp"
#include "sim/account_releases.hpp"

namespace shardbus::sim {

// What all accounts of a run share.
struct Branch {
  Books books;
  Ledger& ledger;
  Random random;
  std::vector<EntityType> types{};
  std::vector<int> activations{};  // that exist now, by account
  bool quiet = false;              // periodic reminders end
  bool calls = false;              // the features of CALLS.md are in use
  bool lossless = false;
  std::map<std::string, std::uint32_t> running{};  // see RunningHandler
  bool versions = false;  // workers of two releases run, and credits may fail and be redelivered
  bool has_canary = false;
  bool watched = false;
  bool refusals = false;                 // see Bank::start_refusals
  std::optional<AddedField> releases{};  // the two releases have one version

  // Half of each type's accounts never have a refused write, so nothing excuses their failures.
  [[nodiscard]] bool may_be_refused(std::size_t account) const {
    return refusals && account / types.size() % 2 == 0;
  }
  [[nodiscard]] const EntityType& type_of(std::size_t account) const {
    return types[account % types.size()];
  }
};

// Checks max_concurrency. It lives from the start of a handler until that ends or awaits an
// account.
class RunningHandler {
 public:
  RunningHandler(Branch& branch, std::string_view node, std::string_view id);
  ~RunningHandler() { --count_; }
  RunningHandler(const RunningHandler&) = delete;
  RunningHandler& operator=(const RunningHandler&) = delete;

 private:
  std::uint32_t& count_;
};

// The defaults, if the type does not list the method.
MethodOptions options_of(const EntityType& type, std::string_view method);

// What release 2 calls `credit`.
inline constexpr std::string_view kNewCredit = "credit_v2";
inline constexpr milliseconds kAuditTimeout{500};

// The handlers of one activation. They are the same on a node and in a worker.
class Account {
 public:
  // What a handler asks of its host.
  class Effects {
   public:
    virtual ~Effects() = default;
    [[nodiscard]] virtual std::uint64_t revision() const = 0;
    virtual void emit(PostingValue event) = 0;  // calls `apply`
    virtual void passivate() = 0;
    virtual void tell(std::size_t account, std::string_view method, PostingValue value) = 0;
    virtual void set_reminder(const BankRequest& request, PostingValue value) = 0;
    virtual void cancel_reminder(const std::string& name) = 0;
  };
  struct Answer {
    Errc code = Errc::ok;  // handler_failed: the handler throws
    std::string text{};
    std::string payload{};  // or the details of a rejection
  };
  // The host sleeps, asks `peer` to audit `before`, and then answers with `finish`.
  struct Wait {
    std::size_t request = 0;
    PostingValue before;
    std::optional<milliseconds> sleep{};
    std::optional<std::size_t> peer{};
  };

  Account(Branch& branch, std::string_view id);
  ~Account();
  Account(const Account&) = delete;
  Account& operator=(const Account&) = delete;

  Answer handle(Effects& effects, std::string_view method, std::string_view payload);
  // The two halves of a method whose name starts with `slow_`.
  Wait begin(Effects& effects, std::string_view payload);
  Answer finish(const Wait& wait, bool signalled);

  [[nodiscard]] PostingValue state() const { return state_; }
  void load(std::string_view state);
  void apply(std::string_view event);

 private:
  void post(Effects& effects, Posting posting);
  void change(Effects& effects, std::size_t number);
  void ring(Effects& effects, std::size_t setting);
  [[nodiscard]] Answer reply() const { return {.payload = std::string(pack(state_.first))}; }

  Branch& branch_;
  Books& books_;
  std::size_t account_;
  PostingValue state_;
};

std::string_view method_of(const BankRequest& request);
// Draws the options that `hosted` leaves open.
EntityType draw_account_type(const HostedType& hosted, Branch& branch);

}  // namespace shardbus::sim
