// Bounds the replies that running calls will produce. A reply cannot be slowed once its handler has
// started, so a call reserves its expected bytes before that.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "base/invariant.hpp"

namespace shardbus::core {

// For one method. Each caller has its own allowance, and one that has reserved nothing has room.
class ReplyBudget {
  using Accounts = std::map<std::uint32_t, std::size_t>;

 public:
  static constexpr std::size_t kBytes = std::size_t{16} << 20;

  // Holds its bytes until it is destroyed, which may be after the budget.
  class Reservation {
   public:
    Reservation(const ReplyBudget& budget, std::uint32_t caller, std::size_t bytes)
        : accounts_(budget.accounts_), caller_(caller), bytes_(bytes) {
      invariant(bytes > 0, "a reservation is not empty");
      (*accounts_)[caller] += bytes;
    }
    Reservation(const Reservation&) = delete;
    Reservation& operator=(const Reservation&) = delete;
    ~Reservation() {
      const auto account = accounts_->find(caller_);
      account->second -= bytes_;
      if (account->second == 0) accounts_->erase(account);
    }

   private:
    std::shared_ptr<Accounts> accounts_;
    std::uint32_t caller_;
    std::size_t bytes_;
  };

  void on_reply(std::size_t bytes) {
    known_ = true;
    expected_ = std::max(bytes, expected_ - expected_ / 8);
  }
  [[nodiscard]] bool known() const { return known_; }
  // Zero for replies so small that a session's credit bounds them.
  [[nodiscard]] std::size_t expected() const { return expected_ < 4096 ? 0 : expected_; }
  [[nodiscard]] std::size_t reserved(std::uint32_t caller) const {
    const auto account = accounts_->find(caller);
    return account == accounts_->end() ? 0 : account->second;
  }

 private:
  std::shared_ptr<Accounts> accounts_ = std::make_shared<Accounts>();
  std::size_t expected_ = 0;
  bool known_ = false;
};

}  // namespace shardbus::core
