#include "ctl/dead_letters/command.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "common/nearest.hpp"
#include "ctl/ask_members.hpp"
#include "ctl/dead_letters/bulk.hpp"
#include "ctl/dead_letters/redelivery.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/listing.hpp"

namespace shardbusctl {
namespace {

struct LetterArguments {
  StoreSource source;
  Paging paging;
  LetterFilter filter;
  BulkOptions bulk;
  std::uint64_t number = 0;  // of --redeliver, --remove or --remove-through
  std::string operation;
};

// An older node ignores `$redeliver` and `numbers`. Any member may own a receiver.
std::optional<std::string> member_without_redelivery(Session& session) {
  const Json members = session.ask_node("", "members", nullptr);
  if (members.empty()) require_cluster(session);
  for (const Json& member : members) {
    if (is_older_than_0_4(member)) return member.at("name").get<std::string>();
  }
  return std::nullopt;
}

[[noreturn]] void refuse_older_node(const std::string& name, const std::string& instead) {
  const shardbus::Status error(shardbus::Errc::version_mismatch,
                               "node " + name + " is older than 0.4.0");
  throw Failure{Exit::failed, error.message(), error, "upgrade it, or use " + instead};
}

void require_listed_removal(Session& session) {
  const Json status = session.ask_node("", "status", nullptr);
  if (is_older_than_0_4(status))
    refuse_older_node(status.value("node", ""), "--remove-through NUMBER");
}

[[noreturn]] void fail_no_letter(std::uint64_t number) {
  fail(Exit::failed,
       "there is no dead letter " + std::to_string(number) + "; `dead-letters` lists them");
}

void list_letters(const Globals& globals, const LetterArguments& given) {
  StoreReader reader(globals, given.source);
  LetterCursor cursor(reader, given.filter, Payloads::wanted, given.paging.limit);
  Json letters = Json::array(), next;
  while (cursor.advance()) {
    if (!given.paging.all && letters.size() == given.paging.limit) {
      next = letters.back().at("number");
      break;
    }
    letters.push_back(cursor.record());
  }
  print_page(globals, given.source, "dead_letters", std::move(letters), next);
}

void redeliver_letter(const Globals& globals, std::uint64_t number, std::string operation) {
  StoreReader reader(globals, {});
  LetterCursor cursor(reader, {number == 0 ? 0 : number - 1, number}, Payloads::wanted);
  if (!cursor.advance()) fail_no_letter(number);
  Session session(globals);
  std::string cause = "--operation is given";
  if (const auto older = operation.empty() ? member_without_redelivery(session) : std::nullopt) {
    operation = derived_operation(cursor.letter());
    cause = "node " + *older + " is older than 0.4.0";
  }
  if (!operation.empty() && shows_progress(globals))
    print_progress("warning: " + cause + ", so the handler gets a new message id");
  const shardbus::Status outcome = LetterRedelivery(session, cursor.letter(), operation).finish();
  if (!outcome) fail(outcome);
  print(globals, {{"redelivered", number}},
        [&](const Json&) { return "redelivered " + std::to_string(number) + "\n"; });
}

void print_removed_letters(const Globals& globals, const Json& count) {
  print(globals, {{"removed", count}},
        [&](const Json&) { return "removed " + count.dump() + "\n"; });
}

void remove_letter(const Globals& globals, std::uint64_t number) {
  Session session(globals);
  require_listed_removal(session);
  const Json count = StoreReader(globals, {})
                         .query("store_remove_dead_letters", {{"numbers", Json::array({number})}});
  if (count == 0) fail_no_letter(number);
  print_removed_letters(globals, count);
}

void remove_letters_through(const Globals& globals, std::uint64_t number) {
  print_removed_letters(
      globals, StoreReader(globals, {}).query("store_remove_dead_letters", {{"to", number}}));
}

void process_all_letters(const Globals& globals, const LetterArguments& given) {
  Session session(globals);
  if (!given.bulk.redeliver) {
    require_listed_removal(session);
  } else if (const auto older = member_without_redelivery(session)) {
    refuse_older_node(*older, "--redeliver NUMBER, which then changes the message id");
  }
  process_letters(session, given.filter, given.bulk);
}

std::string check_error_name(const std::string& name) {
  const std::vector<std::string> names{
#define SHARDBUS_ERROR(number, error, ...) #error,
#include <shardbus/errors.def>
#undef SHARDBUS_ERROR
  };
  if (std::ranges::count(names, name) > 0) return "";
  const std::string meant = shardbus_tools::nearest(name, names);
  return "'" + name + "' is not the name of an error, such as " +
         (meant.empty() ? "handler_failed" : meant) + "; --text searches the errors' texts";
}

CLI::Option* add_letter_number(CLI::App& command, const char* flag, std::uint64_t& number,
                               const char* help) {
  return command.add_option(flag, number, help)->transform(CLI::Validator(&as_record_number, ""));
}

void add_letter_filter(CLI::App& command, LetterFilter& filter) {
  const auto add = [&](const char* flag, std::optional<std::string>& field, const char* help) {
    return command.add_option_function<std::string>(
        flag, [&field](const std::string& text) { field = text; }, help);
  };
  // An unset shell variable must not select everything.
  const auto not_empty = [](const std::string& text) {
    return std::string(text.empty() ? "it is empty; leave it out to match any text" : "");
  };
  add_letter_number(command, "--through", filter.through, "End with this number.");
  add("--type", filter.type, "Only letters to this entity type.");
  add("--id", filter.id, "Only letters to this entity id.");
  add("--method", filter.method, "Only letters for this method.");
  add("--error", filter.error, "Only letters with this error, such as handler_failed.")
      ->check(&check_error_name);
  add("--text", filter.text, "Only letters whose error text contains this.")->check(not_empty);
}

void add_letter_actions(CLI::App& command, LetterArguments& given) {
  command.add_flag("--redeliver-all", given.bulk.redeliver)
      ->description("Send the matching letters again, in order, and remove those that succeed.")
      ->excludes("--limit");
  command.add_option("--parallel", given.bulk.parallel, "Most entities that get a letter at once.")
      ->check(CLI::Range(1U, 256U))
      ->capture_default_str()
      ->needs("--redeliver-all");
  command.add_flag("--remove-all")
      ->description("Remove the matching letters without sending them.")
      ->disable_flag_override()
      ->excludes("--limit");
  command.get_option("--redeliver-all")->disable_flag_override();
  command.add_flag("--dry-run", given.bulk.dry_run)
      ->description("Only count what --redeliver-all or --remove-all would take.");
  add_letter_number(command, "--redeliver", given.number,
                    "Send the letter with this number again; it stays listed.");
  command
      .add_option("--operation", given.operation,
                  "Send it as a new message with this operation id.")
      ->needs("--redeliver");
  add_letter_number(command, "--remove", given.number, "Remove the letter with this number.");
  add_letter_number(command, "--remove-through", given.number,
                    "Remove all up to and including this number.");
}

// Empty for a list. CLI11's `excludes` would fill the help with these rules.
std::string letter_action(const CLI::App& command) {
  std::string action;
  for (const char* flag :
       {"--redeliver-all", "--remove-all", "--redeliver", "--remove", "--remove-through"}) {
    if (command.count(flag) == 0) continue;
    if (!action.empty()) fail(Exit::usage, action + " excludes " + flag);
    action = flag;
  }
  if (!action.empty() && command.count("--store") > 0)
    fail(Exit::usage, "--store only reads; redeliver or remove dead letters through a node");
  if (action.ends_with("-all")) return action;
  if (command.count("--dry-run") > 0)
    fail(Exit::usage, "--dry-run needs --redeliver-all or --remove-all");
  for (const char* flag : {"--after", "--through", "--limit", "--all", "--type", "--id", "--method",
                           "--error", "--text"}) {
    if (!action.empty() && command.count(flag) > 0)
      fail(Exit::usage,
           action + " excludes " + flag + "; filters go with --redeliver-all or --remove-all");
  }
  return action;
}

}  // namespace

void add_dead_letters(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<LetterArguments>();
  CLI::App& command =
      add_command(app, "dead-letters", "List, redeliver or remove messages that were given up.");
  add_source(command, given->source);
  add_paging(command, given->paging, "number");
  add_letter_filter(command, given->filter);
  add_letter_actions(command, *given);
  command.callback([&globals, &command, given] {
    const std::string action = letter_action(command);
    given->filter.after = given->paging.after;
    if (action.empty()) return list_letters(globals, *given);
    if (action == "--redeliver") return redeliver_letter(globals, given->number, given->operation);
    if (action == "--remove") return remove_letter(globals, given->number);
    if (action == "--remove-through") return remove_letters_through(globals, given->number);
    process_all_letters(globals, *given);
  });
}

}  // namespace shardbusctl
