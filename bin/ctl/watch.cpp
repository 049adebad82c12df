#include "ctl/watch.hpp"

#include <CLI/CLI.hpp>
#include <iostream>
#include <iterator>
#include <nlohmann/json.hpp>

#include "ctl/commands.hpp"

namespace shardbusctl {
namespace {

struct WatchArguments {
  std::string type, id, method, json = "null";
  std::size_t count = SIZE_MAX;
  bool iso_times = false;
};

void print_changes(const Globals& globals, WatchArguments given) {
  if (given.json == "-") given.json.assign(std::istreambuf_iterator<char>(std::cin), {});
  const auto payload = json_to_msgpack(given.json);
  if (!payload) fail(Exit::usage, "JSON: " + payload.error().text());
  const Session session(globals);
  shardbus::RawWatch watch(session.entity(given.type, given.id).messenger(),
                           {given.type, given.id, given.method, *payload});
  for (std::size_t printed = 0; printed < given.count; ++printed) {
    const auto bytes = watch.next(printed == 0 ? globals.timeout : milliseconds::max());
    if (!bytes && bytes.error().code() == shardbus::Errc::timeout)
      fail({shardbus::Errc::timeout, "the first value did not come within --timeout"});
    if (!bytes) fail(bytes.error());
    auto value = msgpack_to_json(*bytes);
    if (!value) fail(value.error());
    if (given.iso_times) write_times_as_text(*value);
    print_json(globals.json ? Json{{"value", *value}} : *value);
  }
}

}  // namespace

void add_watch(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<WatchArguments>();
  CLI::App& command = add_command(app, "watch", "Print a read's result now, and when it changes.");
  command.add_option("TYPE", given->type, "Entity type.")->required();
  command.add_option("ID", given->id, "Entity id.")->required();
  command.add_option("METHOD", given->method, "Read-only method of the entity.")->required();
  command.add_option("JSON", given->json, "Payload; - reads it from stdin; default: null.");
  command.add_option("--count", given->count, "End after so many values; default: never.")
      ->check(CLI::Range(1, 1'000'000'000));
  command.add_flag("--iso-times", given->iso_times, "Print times as RFC 3339 strings.");
  command.callback([&globals, given] { print_changes(globals, *given); });
}

}  // namespace shardbusctl
