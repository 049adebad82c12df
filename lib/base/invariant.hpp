// A check that stays in release builds. A node whose core has broken an invariant could acknowledge
// what is not true, so it stops, and the cluster recovers as from any crash.
#pragma once

#include <cstdio>
#include <cstdlib>

namespace shardbus {

[[noreturn, gnu::cold]] inline void broken_invariant(const char* rule) {
  std::fprintf(stderr, "shardbus: broken invariant: %s; please report this\n", rule);
  std::abort();
}

inline void invariant(bool holds, const char* rule) {
  if (!holds) broken_invariant(rule);
}

}  // namespace shardbus
