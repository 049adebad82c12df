// Increments with operation ids, retried until they succeed, and their invariant: each is applied
// exactly once, and every successful attempt gets the reply of that one application.
//
// Any caller may make the next attempt, so attempts race each other on different routes.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "sim/caller.hpp"
#include "sim/ledger.hpp"

namespace shardbus::sim {

inline constexpr std::string_view kIncrement = "increment";

class Increments {
 public:
  // `ids_change` is a deliberate break: each attempt gets a new operation id.
  Increments(Ledger& ledger, std::uint64_t seed, bool ids_change)
      : ledger_(ledger), random_(seed), ids_change_(ids_change) {}

  // Both within a pass of the caller. `type` and `id` must outlive this object.
  void begin(Caller& via, std::uint32_t entity, std::string_view type, std::string_view id);
  void retry(Caller& via);

  // The entity has counted it, as its `count`-th message. Returns the reply.
  std::string applied(std::string_view payload, std::uint64_t count);
  [[nodiscard]] std::string unfinished() const;

 private:
  struct Operation {
    std::uint32_t entity = 0;
    std::string_view type;
    std::string_view id;
    std::string reply{};  // empty: not applied
    std::string last_error{};
    int attempts = 0;
    bool succeeded = false;
  };

  void attempt(Caller& via, std::size_t number);
  void ended(std::size_t number, const ReplyView& reply);

  Ledger& ledger_;
  Random random_;
  bool ids_change_;
  std::deque<Operation> operations_;
  std::vector<std::size_t> due_;
};

}  // namespace shardbus::sim
