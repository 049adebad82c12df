#include "sim/books.hpp"

#include "sim/account_releases.hpp"

#include "wire/headers.hpp"

#include <array>

#include "base/model/text.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::sim {

std::size_t Books::account_of(std::string_view id) {
  return std::stoul(std::string(id.substr(1)));
}

// --- callers ---

std::size_t Books::add(BankRequest request) {
  requests_.push_back(std::move(request));
  return requests_.size() - 1;
}

void Books::denied(std::size_t request, std::string error) {
  --requests_[request].undenied;
  requests_[request].last_denial = std::move(error);
  check_denial(requests_[request]);
}

void Books::check_denial(const BankRequest& request) {
  if (request.posting == 0 || request.undenied > 0) return;
  fail(request.posting, "is committed, but its error claimed no effect: " + request.last_denial);
}

void Books::acknowledged(std::size_t request, std::size_t posting) {
  escaped("a reply", posting);
  if (postings_[posting].lost) return;
  if (posting == 0 || posting != requests_[request].posting) {
    fail(posting, "is the reply to request " + std::to_string(request));
  }
}

void Books::was_read(std::size_t account, std::uint64_t floor, std::size_t posting) {
  escaped("a reply", posting);
  if (posting != 0 && postings_[posting].account != account) {
    fail(posting, "was read from " + id_of(account));
  }
  if (postings_[posting].revision >= floor) return;
  fail(posting, "is a stale read: " + id_of(account) + " had revision " + std::to_string(floor));
}

void Books::read_answered(std::size_t request) {
  std::size_t& runs = requests_[request].unclaimed_runs;
  if (runs == 0) return ledger_.count("coalesced_reads");
  --runs;
}

void Books::was_rejected(std::size_t number, std::uint64_t floor, const ReplyView& reply) {
  BankRequest& request = requests_[number];
  const std::string what = "request " + std::to_string(number) + " to " + id_of(request.account);
  const Result<PostingValue> details = unpack<PostingValue>(reply.payload);
  const std::size_t run = details ? details->first : 0;
  if (reply.text != rejection_name(number) || run == 0 || run > rejections_.size() ||
      rejections_[run - 1].request != number) {
    return ledger_.fail(what + " has a rejection with the wrong name or details");
  }
  ledger_.count("rejections");
  // A rejection reveals the state, like a read. That of an operation may be an earlier attempt's.
  was_read(request.account, request.has_operation() ? 0 : floor, rejections_[run - 1].seen);
  if (!request.has_operation()) return;
  const std::size_t earlier = std::exchange(request.rejection, run);
  if (earlier == 0 || rolled_back_) return;
  ledger_.count("rejections_repeated");
  if (earlier != run) ledger_.fail(what + " was repeated, and got another rejection");
}

// --- handlers ---

// The details end in a zero byte, which also separates them from the name in a stored operation.
std::string Books::reject(std::size_t request, std::size_t seen) {
  rejections_.push_back({request, seen});
  return std::string(pack(PostingValue{rejections_.size(), 0}));
}

void Books::check_state(std::size_t account, PostingValue state, std::uint64_t revision) {
  const Posting& head = postings_[state.first];
  if (head.balance != state.second || head.revision != revision) {
    fail(state.first, "is the state of " + id_of(account) + " with the wrong balance or revision " +
                          std::to_string(revision));
  }
  if (head.abandoned) fail(state.first, "was cancelled, but not rolled back");
  if (state.first != 0 && head.kind == Posting::Kind::request &&
      requests_[head.cause].ending != BankRequest::Ending::replies) {
    fail(state.first, "failed, but was not rolled back");
  }
}

std::size_t Books::post(Posting posting) {
  posting.balance = postings_[posting.parent].balance + posting.change;
  posting.revision = postings_[posting.parent].revision + 1;
  posting.ran_at = clock_.now();
  postings_.push_back(posting);
  note(postings_.size() - 1, "runs");
  return postings_.size() - 1;
}

void Books::escaped(const char* what, std::size_t posting) {
  if (postings_[posting].committed || postings_[posting].lost) return;
  fail(posting, std::string("released ") + what + " before its commit");
}

// --- the database ---

bool Books::refuses(const store::EntityWrite& write) const {
  const auto is_tainted = [this](const std::string& data) {
    std::size_t at = read_state(data).value.first;
    while (!postings_[at].committed && !postings_[at].unstorable) at = postings_[at].parent;
    return postings_[at].unstorable;
  };
  return std::ranges::any_of(write.events, is_tainted, &store::Event::data) ||
         (write.state && write.state->data != nullptr && is_tainted(*write.state->data));
}

void Books::landed(const store::EntityWrite& write) {
  const std::size_t account = account_of(write.id);
  for (const store::Event& event : write.events) {
    commit_to(account, unpack<PostingValue>(event.data).value().first);
  }
  if (write.state && write.state->data != nullptr) {
    const std::size_t head = read_state(*write.state->data).value.first;
    if (!postings_[head].committed) commit_to(account, head);
    if (postings_[head].revision != write.state->revision) {
      fail(head, "is stored as revision " + std::to_string(write.state->revision));
    }
  }
  if (write.revision != revision(account)) {
    fail(accounts_[account].head, "is the last of revision " + std::to_string(write.revision));
  }
  for (const store::DeadLetter& letter : write.dead_letters) {
    // Only a plain tell may end this way. A stored message has to be sent again.
    const wire::Headers headers = wire::parse_headers(letter.message.headers);
    if (!headers.interrupted.empty() && !headers.outbox && letter.message.sequence == 0 &&
        letter.message.id == write.id) {
      ledger_.count("interrupted_tells");
      continue;
    }
    const std::size_t sender = unpack<PostingValue>(letter.message.payload).value().first;
    ledger_.count("dead_letters");
    if (letter.message.method == "poison" && accounts_[account].poison.erase(sender) == 1) continue;
    fail(sender, "has an unexpected dead letter, " + letter.message.method + ": " +
                     Status(letter.code, letter.text).message());
  }
}

std::function<void()> Books::detach_standby() {
  return [this, kept = accounts_] {
    for (std::size_t account = 0; account < kept.size(); ++account) {
      for (std::size_t at = accounts_[account].head; at != kept[account].head;
           at = postings_[at].parent) {
        Posting& posting = postings_[at];
        posting.committed = false;
        posting.lost = true;
        if (posting.kind == Posting::Kind::request) requests_[posting.cause].posting = 0;
        ledger_.count("lost_postings");
        note(at, "is lost");
      }
    }
    accounts_ = kept;
    rolled_back_ = true;
  };
}

// A state may cover several postings.
void Books::commit_to(std::size_t account, std::size_t head) {
  std::vector<std::size_t> path;
  std::size_t at = head;
  for (; !postings_[at].committed; at = postings_[at].parent) path.push_back(at);
  if (path.empty()) return fail(head, "is stored twice");
  if (at != accounts_[account].head) {
    return fail(head, "overwrites " + text(accounts_[account].head));
  }
  accounts_[account].head = head;
  for (; !path.empty(); path.pop_back()) {
    Posting& posting = postings_[path.back()];
    if (posting.lost) fail(path.back(), "was lost in a failover, but is built upon");
    posting.committed = true;
    note(path.back(), "is committed");
    if (posting.kind == Posting::Kind::request) {
      commit_request(path.back());
    } else if (posting.kind == Posting::Kind::credit) {
      commit_credit(path.back());
    } else {
      commit_reminder(path.back());
    }
  }
}

void Books::commit_request(std::size_t number) {
  BankRequest& request = requests_[postings_[number].cause];
  Committed& account = accounts_[request.account];
  if (request.posting != 0) fail(number, "repeats " + text(request.posting));
  if (request.ending != BankRequest::Ending::replies) fail(number, "failed, but is committed");
  if (postings_[number].abandoned) fail(number, "was cancelled, but is committed");
  request.posting = number;
  check_denial(request);
  for (std::size_t part = 0; part < request.credits; ++part) {
    accounts_[request.peer].owed[request.account].emplace_back(number, part);
  }
  if (request.poison) account.poison.insert(number);
  if (request.kind == BankRequest::Kind::transfer) ledger_.count("transfers");
  if (request.kind == BankRequest::Kind::remind) account.reminders[request.reminder] = {number};
  if (request.kind == BankRequest::Kind::cancel) account.reminders.erase(request.reminder);
}

void Books::commit_credit(std::size_t number) {
  const Posting& credit = postings_[number];
  auto& owed = accounts_[credit.account].owed[postings_[credit.cause].account];
  const auto found = std::ranges::find(owed, std::pair(credit.cause, credit.part));
  if (postings_[credit.cause].lost)
    return fail(number, "credits a debit that was lost in a failover");
  if (found == owed.end()) return fail(number, "applies a credit twice");
  if (found != owed.begin()) return fail(number, "overtook a credit of " + text(owed[0].first));
  owed.pop_front();
  ledger_.count("credits");
}

void Books::commit_reminder(std::size_t number) {
  const Posting& firing = postings_[number];
  const Posting& setting = postings_[firing.cause];
  const BankRequest& request = requests_[setting.cause];
  auto& reminders = accounts_[firing.account].reminders;
  const auto set = reminders.find(request.reminder);
  if (set == reminders.end() || set->second.posting != firing.cause) {
    return fail(number, "is a reminder that had fired, or was cancelled or replaced");
  }
  // The margin covers the latency of the store, and drift between two renewals.
  const Duration early = setting.ran_at + request.delay * ++set->second.fired - firing.ran_at;
  if (punctual_ && early > milliseconds(200)) fail(number, "fired early by " + to_text(early));
  if (firing.kind == Posting::Kind::last_reminder) reminders.erase(set);
  ledger_.count("reminders");
}

std::int64_t Books::stored_balance(std::size_t account, const store::StoredEntity& stored) {
  PostingValue state;
  if (stored.state.data != nullptr) state = read_state(*stored.state.data).value;
  for (const store::Event& event : stored.events) {
    const auto [number, change] = unpack<PostingValue>(event.data).value();
    if (postings_[number].parent != state.first) fail(number, "is stored after a gap");
    state = {number, state.second + change};
  }
  if (state.first != accounts_[account].head) fail(accounts_[account].head, "is no longer stored");
  check_state(account, state, stored.revision);
  return state.second;
}

std::string Books::unfinished() const {
  for (const Committed& account : accounts_) {
    for (const auto& [sender, owed] : account.owed) {
      if (!owed.empty()) return "a credit is not applied: " + text(owed.front().first);
    }
    if (!account.poison.empty()) return "no dead letter: " + text(*account.poison.begin());
    if (account.reminders.empty()) continue;
    return "a reminder does not fire: " + text(account.reminders.begin()->second.posting);
  }
  return {};
}

std::string Books::text(std::size_t number) const {
  static constexpr std::array kCauses{"request ", "credit of p", "reminder of p", "reminder of p"};
  if (number == 0) return "the empty account";
  const Posting& posting = postings_[number];
  return "p" + std::to_string(number) + " (" + id_of(posting.account) + " revision " +
         std::to_string(posting.revision) + ", " +
         kCauses.at(static_cast<std::size_t>(posting.kind)) + std::to_string(posting.cause) + ")";
}

void Books::fail(std::size_t number, const std::string& what) {
  ledger_.fail(text(number) + " " + what);
}

void Books::note(std::size_t number, const char* what) {
  if (!ledger_.tracing()) return;
  ledger_.note(static_cast<std::uint32_t>(postings_[number].account), text(number) + " " + what);
}

}  // namespace shardbus::sim
