// The command `releases retire`.
#pragma once

#include "ctl/session.hpp"

namespace shardbusctl {

struct RetireArguments {
  std::string type, release;
  bool dry_run = false, yes = false;
};

void retire_release(const Globals& globals, const RetireArguments& given);

}  // namespace shardbusctl
