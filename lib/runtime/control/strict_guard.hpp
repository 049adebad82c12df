// When shards of strict types may get new owners: after the removed members' leases have ended, or
// on an operator's word.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "runtime/control/control_context.hpp"
#include "runtime/control/known_types.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/resolver.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class StrictGuard {
 public:
  StrictGuard(const ControlContext& context, Outbox& outbox, const Roster& roster,
              const Liveness& liveness, const Leadership& leadership, const KnownTypes& known,
              const Resolver& resolver);

  // Whoever was removed since then, or will be next, the operator has not spoken of.
  [[nodiscard]] bool confirmed() const;
  void note_decision();
  coordinator::Ordered confirm(const coordinator::Order& order);
  void note_doubted();
  [[nodiscard]] std::string waits() const;
  void note_waits();
  void note_removals();
  [[nodiscard]] Time free_at() const;

 private:
  const ControlContext& context_;
  Outbox& outbox_;
  const Roster& roster_;
  const Liveness& liveness_;
  const Leadership& leadership_;
  const KnownTypes& known_;
  const Resolver& resolver_;

  std::string strict_waits_;          // told last
  std::vector<Member> last_counted_;  // the members that counted last
  std::set<std::string> doubted_;     // names of those removed by evidence alone
  bool confirmed_ = false;  // by an operator, of this term and these members; not in the set yet
  Term confirmed_in_;
  KeySet confirmed_members_;
  // Of the counted set in the term that this node decides in: nobody was removed since then.
  KeySet counted_members_;
  Term counted_in_;
  Time unchanged_since_ = kNever;
};

}  // namespace shardbus::control
