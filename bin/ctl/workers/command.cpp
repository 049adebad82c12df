#include "ctl/workers/command.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "ctl/ask_members.hpp"
#include "ctl/operate.hpp"
#include "ctl/workers/report.hpp"

namespace shardbusctl {
void add_workers(CLI::App& app, const Globals& globals) {
  CLI::App& command =
      add_command(app, "workers", "The workers of all nodes, with versions, load and errors.");
  CLI::Option* failures = command.add_flag("--failures");
  failures->description("List failed handlers instead, with their latest messages.");
  command.callback([&globals, failures] {
    Session session(globals);
    if (failures->count() > 0) {
      print(globals, join_failures(ask_members(session, "failures")), &render_failures);
    } else {
      print(globals, join_workers(ask_members(session, "workers")), &render_workers);
    }
  });
}

}  // namespace shardbusctl
