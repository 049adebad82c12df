// Measures how far the subscriptions of the whole cluster are behind, from the marks in the store.
#pragma once

#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {

// Why this node sends no events of the subscription, as its `state`; empty if it does.
std::string_view hindrance(const Parts& parts, const RegistryKeeper& keeper,
                           const Subscription& subscription);

// `done` gets the answer to `subscriptions` of SUBSCRIPTIONS.md, or the store's error.
// `lists_failures`: otherwise they are only counted.
void survey_lag(const Parts& parts, const RegistryKeeper& keeper, std::vector<Subscription> which,
                bool lists_failures, std::function<void(const Result<std::string>&)> done);

// `done` gets one page of the answer to `backlog`, or the store's error.
void read_backlog_page(const Parts& parts, const BacklogQuery& query, const std::string& receiver,
                       std::function<void(const Result<std::string>&)> done);

}  // namespace shardbus::subscription
