// shardbusctl: looks at a cluster, calls entities, measures. lib/docs/observe/shardbusctl.md is its
// manual.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <cstdio>
#include <exception>
#include <map>
#include <shardbus/version.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "common/nearest.hpp"
#include "common/redact.hpp"
#include "common/words.hpp"
#include "ctl/bench/bench.hpp"
#include "ctl/command_groups.hpp"
#include "ctl/commands.hpp"
#include "ctl/keygen.hpp"
#include "ctl/keys/command.hpp"
#include "ctl/partitions.hpp"
#include "ctl/releases/commands.hpp"
#include "ctl/session.hpp"
#include "ctl/spread.hpp"
#include "ctl/store/commands.hpp"

namespace shardbusctl {
namespace {

std::string footer() {
  std::string text = "Exit codes:\n";
  for (const ExitRow& row : kExitTable)
    text +=
        "  " + std::to_string(static_cast<int>(row.code)) + "  " + std::string(row.meaning) + "\n";
  text +=
      "\nJSON payloads: {\"$bin\": \"00ff\"} is binary; 64-bit integers are exact. `shardbusctl\n"
      "COMMAND --help` tells the arguments of a command.";
  return text;
}

void add_globals(CLI::App& app, Globals& globals) {
  globals.nodes = {"tcp://127.0.0.1:7400"};
  app.add_option("--node", globals.nodes,
                 "Listen address of a node; repeatable, any of them is used (default " +
                     globals.nodes.front() + ")")
      ->envname("SHARDBUS_NODE")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("tcp://HOST:PORT");
  app.add_option("--client-key", globals.security.client_key,
                 "Secret certificate of this client, for nodes that have a key.")
      ->envname("SHARDBUS_CLIENT_KEY")
      ->type_name("FILE");
  app.add_option("--server-key", globals.security.server_key,
                 "Public certificate of the nodes, or a folder of *.key files.")
      ->envname("SHARDBUS_SERVER_KEY")
      ->type_name("PATH");
  app.add_flag("--json", globals.json)->description("One JSON value on stdout instead of a table.");
  add_duration(app, "--timeout", globals.timeout, "Longest wait for a connection or a reply");
  app.set_version_flag("--version", std::string("shardbusctl ") + shardbus::kVersion);
}

// Options that list their values, shown as "TEXT:{a,b}", take them in any case and with _ for -.
void relax_choices(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    if (option->get_type_name().find(":{") == std::string::npos) continue;
    option->transform([](const std::string& text) { return shardbus_tools::normal_word(text); });
  }
  for (CLI::App* subcommand : command.get_subcommands({})) relax_choices(*subcommand);
}

std::string did_you_mean(std::string_view word, const std::vector<std::string>& candidates) {
  const std::string near = shardbus_tools::nearest(word, candidates);
  return near.empty() ? "" : "; did you mean " + near + "?";
}

bool takes_arguments(const CLI::App& command) {
  return !command.get_options([](const CLI::Option* one) { return one->get_positional(); }).empty();
}

// What is wrong with the first word that neither the program nor its command knows, and whether it
// is near one that they do; empty: all are known. The parser may say that something else is
// missing.
std::string unknown_word(const CLI::App& program, const std::vector<std::string>& words) {
  const CLI::App* command = &program;
  std::map<std::string, bool> takes_value;  // of each flag that may stand here
  std::vector<std::string> flags;
  const auto add_flags = [&](const CLI::App& app) {
    for (const CLI::Option* option : app.get_options()) {
      for (const std::string& name : option->get_lnames()) {
        flags.push_back("--" + name);
        takes_value["--" + name] = option->get_items_expected_max() > 0;
      }
    }
  };
  add_flags(program);
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (words[i].starts_with("--")) {
      const std::string name = words[i].substr(0, words[i].find('='));
      const auto known = takes_value.find(name);
      if (known == takes_value.end()) return name + " is no flag here" + did_you_mean(name, flags);
      if (known->second && name == words[i]) ++i;
      continue;
    }
    std::vector<std::string> commands;
    for (const CLI::App* one : command->get_subcommands({})) commands.push_back(one->get_name());
    const bool is_command = std::ranges::find(commands, words[i]) != commands.end();
    if (!is_command && (commands.empty() || takes_arguments(*command))) continue;
    if (!is_command)
      return "a command is required; '" + words[i] + "' is none" + did_you_mean(words[i], commands);
    command = command->get_subcommand(words[i]);
    add_flags(*command);
  }
  return "";
}

// The parser reads "-hX3" as -h and more flags, though it is more likely an entity id.
std::string dashed_argument(const std::vector<std::string>& words) {
  for (const std::string& word : words) {
    if (word == "--") break;
    const bool dashed = word.size() > 1 && word[0] == '-' && word[1] != '-' && word != "-h";
    if (dashed && std::isdigit(static_cast<unsigned char>(word[1])) == 0) return word;
  }
  return "";
}

// The help of the command that was given, as far as it is known.
std::string help_of(const CLI::App& program) {
  std::string text = "see shardbusctl";
  const CLI::App* command = &program;
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    text += " " + command->get_name();
  }
  return text + " --help" +
         (command == &program ? "" : ", and shardbusctl --help for what goes before a command");
}

// Errors repeat arguments, and a store URL or a key may have been given in the wrong place.
Failure without_passwords(Failure failure, const std::vector<std::string>& words) {
  for (std::string word : words) {
    if (word.starts_with("--")) word.erase(0, word.find('=') + 1);
    const std::string shown = shardbus_tools::without_password(word);
    if (shown == word) continue;
    for (std::size_t at = 0; (at = failure.text.find(word, at)) != std::string::npos;
         at += shown.size())
      failure.text.replace(at, word.size(), shown);
  }
  return failure;
}

int run(int count, char** arguments) {
  CLI::App app("shardbusctl: looks at a shardbus cluster, calls its entities, and measures it",
               "shardbusctl");
  Globals globals;
  const std::vector<std::string> words(arguments + 1, arguments + count);
  try {
    add_globals(app, globals);
    add_commands(app, globals);
    add_store_commands(app, globals);
    add_release_commands(app, globals);
    add_spread(app, globals);
    add_partition_commands(app, globals);
    add_keys(app, globals);
    add_keygen(app, globals);
    bench::add_bench(app, globals);
    group_commands(app);
    relax_choices(app);
    app.require_subcommand(1);
    app.footer(footer());
    app.parse(count, arguments);  // Runs the command.
    return static_cast<int>(Exit::ok);
  } catch (const CLI::ParseError& error) {
    const std::string dashed = dashed_argument(words);
    const bool asked = error.get_exit_code() == 0;  // --help, --version
    if (asked && !dashed.starts_with("-h")) return app.exit(error);
    std::string wrong =
        dashed.empty()
            ? unknown_word(app, words)
            : "'" + dashed + "' is no flag; put -- before arguments that start with a dash";
    if (wrong.empty()) wrong = error.what();
    print_failure(without_passwords({Exit::usage, wrong + "; " + help_of(app), {}}, words),
                  globals.json);
    return static_cast<int>(Exit::usage);
  } catch (const Failure& failure) {
    print_failure(without_passwords(failure, words), globals.json);
    return static_cast<int>(failure.code);
  }
}

}  // namespace
}  // namespace shardbusctl

int main(int count, char** arguments) {
  try {
    return shardbusctl::run(count, arguments);
  } catch (const std::exception& error) {
    shardbusctl::print_progress(std::string("shardbusctl: error: ") + error.what());
    return static_cast<int>(shardbusctl::Exit::failed);
  }
}
