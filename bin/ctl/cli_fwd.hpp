// CLI11 is slow to compile, so headers only declare its types.
#pragma once

namespace CLI {  // NOLINT(readability-identifier-naming): theirs
class App;
class Option;
}  // namespace CLI
