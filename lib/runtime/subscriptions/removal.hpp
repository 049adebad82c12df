// Ends a subscription that no host declares.
#pragma once

#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {

// With this action of kSyncMethod, the member reads the registry, and answers invalid_argument if
// one of its hosts declares the subscription.
inline constexpr std::string_view kUnhostedAction = "unhosted";

// A member welcomes a worker by its own copy of the registry. So this first takes the confirmation
// back, and goes on only once each member has read that and has no such host.
// Errors: invalid_argument, not_ready (a member is silent), and the store's.
void remove_subscription(const Parts& parts, RegistryKeeper& keeper, const Key& key,
                         RegistryKeeper::Done done);
// A member's side of that.
void confirm_unhosted(RegistryKeeper& keeper, const Key& key, RegistryKeeper::Done done);

}  // namespace shardbus::subscription
