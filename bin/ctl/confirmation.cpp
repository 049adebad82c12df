#include "ctl/confirmation.hpp"

#include <unistd.h>

#include <iostream>

#include "common/controls.hpp"

namespace shardbusctl {

bool can_confirm(const Globals& globals) {
  return !globals.json && ::isatty(STDIN_FILENO) != 0 && ::isatty(STDOUT_FILENO) != 0 &&
         ::isatty(STDERR_FILENO) != 0;
}

bool confirms(const std::string& question) {
  std::cerr << shardbus_tools::escape_controls(question) << " [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

}  // namespace shardbusctl
