// Redelivers or removes all dead letters that match a filter.
#pragma once

#include "ctl/dead_letters/selection.hpp"

namespace shardbusctl {

struct BulkOptions {
  bool redeliver = false;  // before the removal
  bool dry_run = false;
  std::uint32_t parallel = 16;
};

// Prints progress and the totals. Ends the command by a Failure if a matching letter remains.
void process_letters(Session& session, const LetterFilter& filter, const BulkOptions& options);

}  // namespace shardbusctl
