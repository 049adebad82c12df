// The durable entity of the bank. It does what a BankRequest says, and reports it to the books.
#pragma once

#include <vector>

#include "base/random.hpp"
#include "shardbus/entity.hpp"
#include "sim/books.hpp"

namespace shardbus::sim {

// What all accounts of a run share.
struct Branch {
  Books books;
  Ledger& ledger;
  Random random;
  std::vector<EntityType> types{};
  std::vector<int> activations{};  // that exist now, by account
  bool quiet = false;              // periodic reminders end

  [[nodiscard]] const EntityType& type_of(std::size_t account) const {
    return types[account % types.size()];
  }
};

std::string_view method_of(const BankRequest& request);
// Draws the options that `hosted` leaves open.
EntityType draw_account_type(const HostedType& hosted, Branch& branch);

}  // namespace shardbus::sim
