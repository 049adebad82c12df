// What a node reads at its start if the stored registry is damaged.
#pragma once

#include "shardbus/store.hpp"

namespace shardbus::subscription {

// Then only their releases tell which types subscribe, so this lists all that have some, even
// without a stored entity. Otherwise, or if the store fails, it is empty. It blocks.
std::vector<std::string> possible_subscribers(Store& store);

}  // namespace shardbus::subscription
