#include "ctl/traffic.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>
#include <thread>

#include "common/controls.hpp"
#include "ctl/commands.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/render_traffic.hpp"

namespace shardbusctl {
namespace {

void add_hot(CLI::App& app, const Globals& globals) {
  auto limit = std::make_shared<std::uint32_t>(10);
  CLI::App& command =
      add_command(app, "hot", "The busiest entities of the last seconds, each with its remedy.");
  command.add_option("--limit", *limit, "How many to list.")
      ->check(CLI::Range(1U, 100U))
      ->capture_default_str();
  command.callback([&globals, limit] {
    const Session session(globals);
    const auto traffic = session.control().traffic({*limit, *limit});
    if (!traffic) fail(traffic.error());
    print(globals, traffic_json(*traffic), [&](const Json&) { return render_hot(*traffic); });
  });
}

struct TopArguments {
  milliseconds interval{1000};
  std::uint32_t count = 0;
};

// Overwrites the screen without clearing it first, which would flicker. The terminal cuts long
// lines, as only it knows how wide a character is.
std::string as_screen(const std::string& text) {
  std::string screen = "\x1b[H\x1b[?7l";
  for (const char c : shardbus_tools::escape_controls(text))
    screen += c == '\n' ? "\x1b[K\n" : std::string(1, c);
  return screen + "\x1b[J\x1b[?7h";
}

void watch_traffic(const Globals& globals, const TopArguments& given) {
  constexpr int kOtherLines = 11;
  const Session session(globals);
  for (std::uint32_t shown = 0; given.count == 0 || shown < given.count; ++shown) {
    if (shown > 0) std::this_thread::sleep_for(given.interval);
    winsize terminal{};
    const bool live = ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &terminal) == 0 && terminal.ws_row > 0;
    const auto rows = static_cast<std::uint32_t>(
        live && !globals.json ? std::clamp((terminal.ws_row - kOtherLines) / 3, 1, 100) : 10);
    const auto traffic = session.control().traffic({rows, rows});
    // A view that has begun outlasts a failover.
    if (!traffic && shown == 0) fail(traffic.error());
    const Json json = traffic ? traffic_json(*traffic) : Json{{"error", traffic.error().name()}};
    if (globals.json) {
      print_json(json);
      continue;
    }
    const std::string text = traffic ? render_top(*traffic, rows)
                                     : "retrying: " + printable(traffic.error().message()) + "\n";
    live ? print_unescaped(as_screen(text)) : print_text((shown > 0 ? "\n" : "") + text);
  }
}

void add_top(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<TopArguments>();
  CLI::App& command =
      add_command(app, "top", "A live view of the busiest nodes, shards and entities.");
  add_duration(command, "--interval", given->interval, "Time between two updates");
  command.add_option("--count", given->count, "Stop after this many updates; default: at Ctrl-C.")
      ->check(CLI::Range(1U, 1'000'000'000U));
  command.callback([&globals, given] { watch_traffic(globals, *given); });
}

}  // namespace

void add_traffic(CLI::App& app, const Globals& globals) {
  add_hot(app, globals);
  add_top(app, globals);
}

}  // namespace shardbusctl
