// Holds the calls of a client whose replies would pile up, and lets other senders pass them.
#pragma once

#include <set>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// An ask is held while its client is behind with reading, or has reserved its whole allowance for
// the method. That client's later messages to the entity wait with it, so their order is kept.
class ReplyGate {
 public:
  ReplyGate(EntityTable& table, AskTable& asks) : table_(table), asks_(asks) {}

  // The entity's first message that is not held, or null. If any is, `review` schedules the entity.
  Letter* first_free(Work& work) {
    Letter* const first = work.mailbox.front();
    return first != nullptr && holds(*first) ? pass_held(work) : first;
  }
  [[nodiscard]] bool holds(Letter& letter) {
    const std::uint32_t client = letter.client();
    return client != 0 && letter.kept.asker() != kNoNode &&
           lacks_room({client, letter.kept.asker(), &letter.method()}, core::ReplyBudget::kBytes);
  }
  // Call it when replies may have left. True: it has scheduled entities.
  bool review() { return !held_.empty() && wake(); }

 private:
  struct Account {
    std::uint32_t client = 0;
    NodeKey node;
    const MethodLoad* method = nullptr;
    friend auto operator<=>(const Account&, const Account&) = default;
  };

  [[nodiscard]] bool lacks_room(const Account& account, std::size_t limit) const {
    return account.method->replies.reserved(account.client) >= limit ||
           asks_.is_behind(account.node, account.client);
  }
  Letter* pass_held(Work& work);
  bool wake();

  EntityTable& table_;
  AskTable& asks_;
  std::set<Account> held_;
};

}  // namespace shardbus::runtime
