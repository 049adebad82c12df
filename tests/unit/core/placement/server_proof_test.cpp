#include "core/placement/server_proof.hpp"

#include <gtest/gtest.h>

namespace shardbus::placement::server_proof_test {
namespace {

class ServerProofs : public testing::Test {
 protected:
  using enum ServerMark::Proof;

  static ServerProof::Peer peer(std::uint64_t run, ServerMark::Proof proof, bool reached = true) {
    return {{.system = 1, .run = run, .reached = reached, .proof = proof}, true};
  }
  // This node is on run 1.
  ServerMark::Proof after(const std::vector<ServerProof::Peer>& peers) {
    proof_.step(peer(1, pending).mark, peers);
    return proof_.proof();
  }

  ServerProof proof_;
};

TEST_F(ServerProofs, TheOldestCandidateSetsTheStandard) {
  EXPECT_EQ(after({peer(2, pending), peer(1, pending)}), failed);
  EXPECT_EQ(after({peer(2, failed), peer(1, pending)}), passed);
  EXPECT_EQ(after({peer(2, passed)}), passed);
}

TEST_F(ServerProofs, AFailureLastsUntilAMemberNamesTheSameRun) {
  EXPECT_EQ(after({peer(2, passed)}), failed);
  EXPECT_EQ(after({}), failed);
  EXPECT_EQ(after({peer(2, passed), peer(1, passed)}), passed);
}

TEST_F(ServerProofs, AMemberThatHasLostItsServerOnlyMakesTheNodeWait) {
  for (int i = 0; i < 3; ++i) EXPECT_EQ(after({peer(2, passed, false)}), pending);
  EXPECT_EQ(after({}), passed);
}

}  // namespace
}  // namespace shardbus::placement::server_proof_test
