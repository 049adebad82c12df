// The methods of `$node` for subscriptions (SUBSCRIPTIONS.md), and the figures for the metrics.
#pragma once

#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {

// Every call gets one answer. Callers that wait together for the lag share a survey.
class SubscriptionAdmin {
 public:
  SubscriptionAdmin(const Parts& parts, RegistryKeeper& keeper, TimelineFence& fence)
      : parts_(parts), keeper_(keeper), fence_(fence) {}

  void on_call(std::string_view method, std::string_view payload, const ReplyAddress& to);
  // Renews `recent_lag` if that is due.
  void tick();
  // Like the answer to `subscriptions`, for those that this node reports.
  [[nodiscard]] const std::string& recent_lag() const { return recent_lag_; }

 private:
  struct Request;
  struct Listing {
    bool lists_failures = false;
    bool busy = false;
    std::vector<ReplyAddress> callers{};  // of the next survey
  };

  void warn_of_missing_sources(const std::vector<Subscription>& own);
  void sync(const Request& request, const ReplyAddress& to);
  void confirm_leases(const Request& request, const ReplyAddress& to);
  void list(Listing& listing);
  void list_backlog(const Request& request, const ReplyAddress& to);
  void confirm(const Request& request, const ReplyAddress& to);
  void change(const Request& request, const ReplyAddress& to);
  void unpark(const Request& request, const ReplyAddress& to);
  void answer(const ReplyAddress& to, const Status& outcome);

  const Parts& parts_;
  RegistryKeeper& keeper_;
  TimelineFence& fence_;
  Listing plain_, with_failures_{true};
  std::string recent_lag_ = "\x90";
  std::size_t open_pages_ = 0;
  Time next_survey_{};
  std::map<std::uint32_t, std::uint64_t> sourceless_;  // surveys in a row, by subscription
};

}  // namespace shardbus::subscription
