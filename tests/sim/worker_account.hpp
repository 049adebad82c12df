// An account in a worker: reads the stored data and writes the changes of DURABLE.md.
#pragma once

#include "base/model/changes.hpp"
#include "sim/account.hpp"

namespace shardbus::sim {

// Collects what handlers do. Nothing leaves it until `take_changes`.
class WorkerAccount final : public Account::Effects {
 public:
  // `stored`: the state element of an activate.
  WorkerAccount(Branch& branch, std::string_view id, std::string_view stored,
                std::uint32_t version);

  [[nodiscard]] Account& account() { return account_; }
  [[nodiscard]] PostingValue reported() const { return reported_; }
  [[nodiscard]] bool changed() const { return account_.state() != reported_; }
  [[nodiscard]] bool wants_to_passivate() const { return passivates_; }
  // Packed; nothing if the turn has changed nothing.
  std::optional<std::string> take_changes();

 private:
  [[nodiscard]] std::uint64_t revision() const override { return revision_; }
  void load(std::string_view id, std::string_view stored);
  void emit(PostingValue event) override;
  void passivate() override { passivates_ = true; }
  void tell(std::size_t account, std::string_view method, PostingValue value) override;
  void set_reminder(const BankRequest& request, PostingValue value) override;
  void cancel_reminder(const std::string& name) override;

  Branch& branch_;
  const TypeOptions& options_;
  Account account_;
  std::uint32_t version_;
  PostingValue reported_;
  std::uint64_t revision_ = 0;
  std::uint64_t state_revision_ = 0;
  Changes changes_;
  bool passivates_ = false;
};

}  // namespace shardbus::sim
