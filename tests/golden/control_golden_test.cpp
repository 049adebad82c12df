// Plays the transcripts of the cores.
#include <gtest/gtest.h>

#include <cstdlib>

#include "golden/players.hpp"

namespace shardbus::golden {
namespace {

[[maybe_unused]] const bool kRegistered = [] {
  const std::string root = SHARDBUS_TESTS "/golden";
  register_folder(root + "/failure", make_failure_player);
  register_folder(root + "/downing", make_downing_player);
  register_folder(root + "/membership", make_membership_player);
  register_folder(root + "/election", make_election_player);
  register_folder(root + "/coordinator", make_coordinator_player);
  register_folder(root + "/control", make_control_player);
  register_folder(root + "/region", make_region_player);
  register_folder(root + "/entity", make_entity_player);
  register_folder(root + "/output", make_output_player);
  register_folder(root + "/scheduler", make_scheduler_player);
  return true;
}();

}  // namespace
}  // namespace shardbus::golden
