#include "ctl/store/subscriptions.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <thread>

#include "ctl/confirmation.hpp"
#include "ctl/id_argument.hpp"
#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/render.hpp"

namespace shardbusctl {
namespace {

struct SubscriptionArguments {
  [[nodiscard]] std::string name() const {
    return "the subscription of " + receiver + " to " + source;
  }
  [[nodiscard]] std::string parked_name() const {
    std::string event = revision == 0 ? "" : "revision " + std::to_string(revision) + " of ";
    if (!notice.empty()) event = "the notice " + notice + " at " + event;
    return printable(event + source + "/" + bytes_of_id(id_argument(id, hex)) + " for " + receiver);
  }
  [[nodiscard]] Json request() const {
    return {{"receiver", id_json(receiver)}, {"source", id_json(source)}};
  }

  std::string receiver, source, id, notice;
  std::uint64_t revision = 0;
  bool yes = false, hex = false;
};

struct SubscriptionAction {
  [[nodiscard]] bool takes_id() const { return name == "retry" || name == "skip"; }

  std::string_view name;
  const char* help;
  const char* done;
  const char* risk = nullptr;  // it needs a confirmation
};

constexpr std::array<SubscriptionAction, 7> kSubscriptionActions{{
    {"pause", "Stop delivering. The events are kept.", "paused"},
    {"resume", "Deliver again after a pause.", "resumed"},
    {"retry", "Try a parked source again now.", "retrying"},
    {"skip", "Give up the event, or accept the loss, at which a source is parked.", "skipping"},
    {"replay", "Deliver all retained events again.", "replaying",
     "the receivers apply every retained event again, and only `on_notice` resets their states"},
    {"recheck", "Have each source ask its receiver what it lacks.", "rechecking"},
    {"remove", "End a subscription that no running release declares. All members must answer.",
     "removed", "its undelivered events may then be trimmed"},
}};

// Only an administrator may see the ids and errors of parked sources.
Json subscriptions_of(Session& session) {
  Json rows = session.ask_node("", "subscriptions", nullptr);
  if (std::ranges::all_of(rows, [](const Json& row) { return row.at("parked") == 0; })) return rows;
  const shardbus::Result<Json> detailed =
      session.try_ask({kNodeType, "", "parked_sources", kNilPayload}, session.globals().timeout);
  if (!detailed && detailed.error().code() != shardbus::Errc::not_authorised)
    fail(detailed.error());
  if (detailed) rows = *detailed;
  for (Json& row : rows) {
    for (Json& failure : row.at("failures")) failure["id"] = id_json(bytes_of_id(failure.at("id")));
  }
  return rows;
}

std::string render_parked(const Json& row, const Json& failure) {
  const std::string revision = failure.at("revision").dump();
  const std::string id = bytes_of_id(failure.at("id"));
  const std::string type = shell_word(row.at("source").get<std::string>());
  std::string text = "\n" + type + " " + shell_word(id) + " is parked for " +
                     cell(row.at("receiver")) + " at revision " + revision + " (attempt " +
                     failure.at("attempts").dump() +
                     "): " + printable(failure.at("error").get<std::string>()) + "\n";
  if (failure.value("skipped", false))
    return text + "  it has been given up; the source goes on when delivery does\n";
  const bool needs_hex = id.find('\0') != std::string::npos;  // no argument can hold that
  const char* const before_words = needs_hex ? "--hex " : id.starts_with('-') ? "-- " : "";
  const std::string notice = failure.value("notice", "");
  return text + "  fix the cause, or give up what has failed: shardbusctl subscriptions skip " +
         (notice.empty() ? "" : "--notice " + shell_word(notice) + " ") + before_words +
         shell_word(row.at("receiver").get<std::string>()) + " " + type + " " +
         (needs_hex ? hex_of(id) : shell_word(id)) + " " + revision + "\n";
}

std::string render_subscriptions(const Json& all) {
  if (all.at("subscriptions").empty()) return "no subscriptions\n";
  Json table = Json::array();
  std::string parked;
  for (const Json& row : all.at("subscriptions")) {
    Json& shown = table.emplace_back();
    for (const char* key : {"receiver", "source", "method", "state"}) shown[key] = row.at(key);
    for (const char* key : {"sources", "events", "parked"})
      shown[key] = row.at(key).dump() + (row.at("more") == true ? "+" : "");
    shown["lag"] = std::to_string(row.at("lag_ms").get<std::uint64_t>() / 1000) + "s";
    for (const Json& failure : row.at("failures")) parked += render_parked(row, failure);
    const std::size_t listed = row.at("failures").size(), count = row.at("parked");
    if (listed > 0 && count > listed) {
      parked += "\n" + std::to_string(count - listed) + " more sources are parked for " +
                cell(row.at("receiver")) + ", and are listed once these go on\n";
    }
  }
  return render_records(table) + parked;
}

void change_subscription(const Globals& globals, const SubscriptionAction& action,
                         const SubscriptionArguments& given) {
  if (action.risk != nullptr && !given.yes) {
    const std::string warning =
        "if you " + std::string(action.name) + " " + given.name() + ", " + action.risk;
    if (!can_confirm(globals)) fail(Exit::usage, warning + "; add --yes to do that");
    if (!confirms(warning + ". Go on?")) fail(Exit::not_met, "nothing was changed");
  }
  Json request = given.request();
  request["action"] = action.name;
  if (action.takes_id()) request["id"] = id_argument(given.id, given.hex);
  if (given.revision != 0) request["revision"] = given.revision;
  if (!given.notice.empty()) request["notice"] = given.notice;
  Session session(globals);
  try {
    session.ask_node("", "change_subscription", request);
  } catch (Failure& refusal) {
    // The command may be right, as when the source has just recovered.
    if (refusal.code == Exit::usage) refusal.code = Exit::failed;
    throw;
  }
  const std::string subject = action.takes_id() ? given.parked_name() : given.name();
  print(globals, request, [&](const Json&) { return action.done + (" " + subject) + "\n"; });
}

using Revisions = std::map<std::string, std::uint64_t>;  // by the JSON of the source's id

// The sources whose receivers lack their `wanted` revisions, or without that, their latest ones.
Revisions unacknowledged(Session& session, const SubscriptionArguments& given,
                         const std::optional<Revisions>& wanted) {
  Revisions left;
  Json request = given.request();
  do {
    const Json page = session.ask_node("", "backlog", request);
    for (const Json& source : page.at("sources")) {
      const std::string id = source.at(0).dump();
      if (wanted && !wanted->contains(id)) continue;
      const std::uint64_t revision = wanted ? wanted->at(id) : source.at(1).get<std::uint64_t>();
      // A source without a revision has its mark until the receiver knows that it was lost.
      if (source.at(2).get<std::uint64_t>() < std::max<std::uint64_t>(revision, 1))
        left[id] = revision;
    }
    request["from"] = page.at("next");
  } while (!request.at("from").is_null());
  return left;
}

// Writers may never pause, so it waits for the revisions that the sources had when the subscription
// was first seen running. Before that, the backlog may lack some of them.
struct CatchUp {
  // Returns the subscription's row once it has caught up.
  std::optional<Json> poll(Session& session) {
    const bool is_confirmed =
        left || session.ask_node("", "confirm_subscription", given.request()) == true;
    for (const Json& row : session.ask_node("", "subscriptions", nullptr)) {
      if (row.at("receiver") != given.receiver || row.at("source") != given.source) continue;
      const bool runs = is_confirmed && row.at("state") == "running";
      if (runs && row.at("parked") == 0 && (row.at("sources") == 0 || (left && left->empty())))
        return std::optional<Json>(std::in_place, row);
      left = runs ? std::optional(unacknowledged(session, given, left)) : std::nullopt;
      why = "its state is " + cell(row.at("state")) + ", with " + row.at("events").dump() +
            " waiting events and " + row.at("parked").dump() + " parked sources";
      remedy = row.at("state") == "paused" ? "resume it"
                                           : "see `shardbusctl subscriptions`, or raise --timeout";
      if (row.at("state") == "no_source")
        remedy = "start a host for the type " + cell(row.at("source")) + ", or check that name";
      if (row.at("state") == "no_receiver")
        remedy = "start a host for the type " + cell(row.at("receiver")) + " that subscribes to it";
      if (runs && row.at("parked") != 0) remedy = "`shardbusctl subscriptions` lists their errors";
      if (!runs && row.at("state") == "running") {
        why = "the owner of its source's first shard has not confirmed that it runs";
        remedy = "check that shard's lease and the databases, or raise --timeout";
      }
    }
    return std::nullopt;
  }

  const SubscriptionArguments& given;
  std::optional<Revisions> left{};
  std::string why = "it does not exist", remedy = "check both names, and start its receiver";
};

void await_subscription(const Globals& globals, const SubscriptionArguments& given) {
  const auto now = &std::chrono::steady_clock::now;
  const auto deadline = now() + globals.timeout;
  Session session(globals);
  CatchUp catch_up{given};
  while (now() < deadline) {
    try {
      if (const std::optional<Json> row = catch_up.poll(session))
        return print(globals, *row, [](const Json&) { return "caught up\n"; });
    } catch (const Failure& failure) {
      if (!failure.status || failure.status->code() != shardbus::Errc::store_unavailable) throw;
      catch_up.left.reset();  // a failover may call for a sweep
      catch_up.why = failure.status->message();
      catch_up.remedy = "check the databases, or raise --timeout";
    }
    std::this_thread::sleep_for(milliseconds(200));
  }
  fail(Exit::not_met,
       given.name() + " has not caught up: " + catch_up.why + "; " + catch_up.remedy);
}

CLI::App& add_for_subscription(CLI::App& parent, std::string_view name, const char* help,
                               SubscriptionArguments& given) {
  CLI::App& command = add_command(parent, std::string(name), help);
  command.add_option("receiver", given.receiver, "The type that subscribes.")->required();
  command.add_option("source", given.source, "The type whose events it gets.")->required();
  return command;
}

}  // namespace

void add_subscriptions(CLI::App& app, const Globals& globals) {
  const auto given = std::make_shared<SubscriptionArguments>();
  CLI::App& parent =
      add_command(app, "subscriptions", "The lag of each subscription, and its parked sources.");
  parent.require_subcommand(0, 1);
  parent.callback([&globals, &parent] {
    if (!parent.get_subcommands().empty()) return;
    Session session(globals);
    print(globals, {{"subscriptions", subscriptions_of(session)}}, render_subscriptions);
  });
  add_for_subscription(parent, "wait", "Wait, up to --timeout, until it has caught up.", *given)
      .callback([&globals, given] { await_subscription(globals, *given); });
  for (const SubscriptionAction& action : kSubscriptionActions) {
    CLI::App& command = add_for_subscription(parent, action.name, action.help, *given);
    if (action.takes_id()) {
      command.add_option("id", given->id, "The parked source.")->required();
      command.add_flag("--hex", given->hex, "The id is hexadecimal.");
    }
    if (action.name == "skip") {
      command.add_option("revision", given->revision, "The event, as listed.")->required();
      command.add_option("--notice", given->notice, "The kind of the notice or loss, as listed.")
          ->check(CLI::IsMember({"erased", "expired", "changed", "replayed"}));
    }
    if (action.risk != nullptr) command.add_flag("--yes", given->yes, "Do not ask first.");
    command.callback([&globals, &action, given] { change_subscription(globals, action, *given); });
  }
}

}  // namespace shardbusctl
