#include "ctl/session.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/controls.hpp"
#include "common/secrets.hpp"
#include "ctl/id_text.hpp"

namespace shardbusctl {
namespace {

using shardbus::Errc;
using shardbus::Status;

// How long nobody has to hear that there is no connection yet.
constexpr milliseconds kQuietWait{1000};

Exit exit_of(const Status& status) {
  switch (status.code()) {
    case Errc::unreachable:
    case Errc::cluster_mismatch:
    case Errc::version_mismatch:
      return Exit::unreachable;
    case Errc::bad_address:  // what --node says is no address; nothing was tried
    case Errc::invalid_argument:
      return Exit::usage;
    default:
      return shardbus::error_info(status.code()).may_have_happened ? Exit::unknown_outcome
                                                                   : Exit::failed;
  }
}

// What a person can do about the error.
std::string way_out(const Status& status) {
  switch (status.code()) {
    case Errc::unreachable:
      return "check that shardbusd runs there, and that this is its listen port, not that for "
             "peers or gossip; name other nodes with --node";
    case Errc::no_such_type:
      if (status.cause() == shardbus::kCauseNoWorker)
        return "`shardbusctl workers` lists the workers that are attached";
      return "`shardbusctl shards` lists the entity types";
    case Errc::no_such_node:
      return "`shardbusctl members` lists the names of the nodes";
    case Errc::stale_plan:
      return "it had no effect; `shardbusctl plan` gives a new one";
    case Errc::call_cycle:
      return "break the cycle with a tell, or make one of its methods reentrant";
    case Errc::operation_conflict:
      return "it had no effect; use a new --operation id for a different message";
    case Errc::reply_evicted:
      return "the operation has run; read the entity's state instead of repeating it";
    case Errc::recovery_failed:
      return "unless it is damaged, `shardbusctl state TYPE ID` shows what is stored";
    case Errc::not_ready:
      return "`shardbusctl status` tells what the node waits for";
    default:
      break;
  }
  const shardbus::ErrorInfo& info = shardbus::error_info(status.code());
  if (info.may_have_happened)
    return "it may have had its effect: repeat it only if that does no harm";
  if (info.retry == shardbus::Retry::no) return "";
  return "it had no effect and may be repeated";
}

// The text of the error already names the missing right.
constexpr const char* kDeniedHint = "nodes read their access_file again on SIGHUP";

void check_key_flags(const shardbus::ClientSecurity& keys) {
  const auto refuse = [](const std::string& text) { fail(Status(Errc::invalid_argument, text)); };
  for (const auto& [flag, path] : {std::pair{"--client-key: ", keys.client_key},
                                   std::pair{"--server-key: ", keys.server_key}}) {
    if (!shardbus_tools::is_printable_path(path))
      refuse(flag + std::string(shardbus_tools::kNotAPath));
  }
  if (!keys.client_key.empty() && keys.server_key.empty())
    refuse("--client-key needs --server-key or SHARDBUS_SERVER_KEY: the nodes' public certificate");
  if (keys.client_key.empty() && !keys.server_key.empty())
    refuse("--server-key needs --client-key or SHARDBUS_CLIENT_KEY: a secret certificate");
}

[[noreturn]] void fail_to_connect(const Status& status) {
  if (status.code() != Errc::not_authorised) fail(status);
  throw Failure{Exit::failed, status.message(), status, "see --client-key and --server-key"};
}

// Only improves another error, so a client that may not read it gets an empty object.
Json status_if_allowed(Session& session) {
  try {
    return session.ask_node("", "status", nullptr);
  } catch (const Failure& failure) {
    if (!failure.status || failure.status->code() != Errc::not_authorised) throw;
    return Json::object();
  }
}

}  // namespace

void fail(Exit code, std::string text) {
  throw Failure{code, std::move(text), {}};
}

void fail(const Status& status) {
  throw Failure{exit_of(status), status.message(), status,
                status.code() == Errc::not_authorised ? kDeniedHint : ""};
}

void require_cluster(Session& session) {
  const Json status = status_if_allowed(session);
  if (status.value("members", 1) == 0) fail(Status(Errc::not_ready, status.value("why", "")));
}

void fail_no_such_type(Session& session, const std::string& type) {
  require_cluster(session);
  const Json status = status_if_allowed(session);
  // Who has just come may not have heard of the types yet.
  if (!status.value("ready", true)) {
    fail(Status(Errc::not_ready,
                "it does not know the type " + type + ", and " + status.value("why", "")));
  }
  // A type that only the store knows has no shards either.
  if (!status.empty()) {
    const auto report =
        session.try_ask({kNodeType, "", "workers", kNilPayload}, session.globals().timeout);
    for (const Json& unhosted : report ? report->at("unhosted") : Json::array()) {
      if (unhosted != type) continue;
      fail(Status(Errc::no_such_type, "no worker hosts " + type + "; start one")
               .with_cause(shardbus::kCauseNoWorker));
    }
  }
  fail(Status(Errc::no_such_type, type));
}

void print_failure(const Failure& failure, bool json) {
  const std::string hint =
      failure.status && failure.hint.empty() ? way_out(*failure.status) : failure.hint;
  if (!json) {
    const std::string tail = hint.empty() ? "" : " (" + hint + ")";
    shardbus_tools::print_to_stderr("shardbusctl: error: " + printable(failure.text) + tail);
    return;
  }
  Json error = {{"exit_code", static_cast<int>(failure.code)}, {"text", failure.text}};
  if (failure.status) {
    const shardbus::ErrorInfo& info = shardbus::error_info(failure.status->code());
    error["number"] = static_cast<int>(failure.status->code());
    error["name"] = info.name;
    error["may_have_happened"] = info.may_have_happened;
    error["hint"] = hint;
    if (!failure.status->cause().empty()) error["cause"] = failure.status->cause();
  }
  const std::string line =
      Json{{"error", error}}.dump(-1, ' ', false, Json::error_handler_t::replace);
  shardbus_tools::print_to_stderr(line);
}

Session::Session(const Globals& globals) : globals_(globals), client_(connect(globals)) {}

shardbus::Client Session::connect(const Globals& globals) {
  check_key_flags(globals.security);
  shardbus::ClientOptions options;
  options.security = globals.security;
  options.nodes = globals.nodes;
  // What is asked here is about the node that was named, so nothing may go round it.
  options.smart = false;
  // The error tells all that a log would; a second text would be noise.
  options.log = [](shardbus::LogLevel, std::string_view, std::string_view) {};
  options.connect_timeout = std::min(globals.timeout, kQuietWait);
  auto client = shardbus::Client::connect(options);
  const milliseconds left = globals.timeout - options.connect_timeout;
  if (!client && client.error().code() == Errc::unreachable && left.count() > 0) {
    if (shows_progress(globals)) {
      print_progress(client.error().text() + "; trying for " +
                     std::to_string((left.count() + 999) / 1000) + " s more");
    }
    options.connect_timeout = left;
    client = shardbus::Client::connect(options);
  }
  if (!client) fail_to_connect(client.error());
  return std::move(*client);
}

Json Session::ask_node(const std::string& node, std::string_view method, const Json& arguments) {
  const auto payload = json_to_msgpack(arguments.dump());
  if (!payload) fail(payload.error());
  auto reply = try_ask({kNodeType, node, method, *payload}, globals_.timeout);
  if (reply) return std::move(*reply);
  // Who refuses knows the entity type only, which says nothing to a person.
  if (reply.error().code() == Errc::no_such_node && !node.empty())
    fail(Status(Errc::no_such_node, "no member has the name " + node));
  fail(reply.error());
}

shardbus::Result<Json> Session::try_ask(const shardbus::Outgoing& message, milliseconds timeout) {
  const auto reply = via_->ask_and_wait(message, timeout);
  if (!reply) return reply.error();
  return msgpack_to_json(*reply);
}

std::future<shardbus::Result<Json>> Session::start_ask(const shardbus::Outgoing& message) {
  auto promise = std::make_shared<std::promise<shardbus::Result<Json>>>();
  auto future = promise->get_future();
  via_->ask(message, globals_.timeout, [promise](const shardbus::ReplyView& reply) {
    if (reply.ok()) return promise->set_value(msgpack_to_json(reply.payload));
    promise->set_value(reply.status());
  });
  return future;
}

std::future<Status> Session::start_call(const shardbus::Outgoing& message) {
  auto promise = std::make_shared<std::promise<Status>>();
  auto future = promise->get_future();
  via_->ask(message, globals_.timeout, [promise](const shardbus::ReplyView& reply) {
    promise->set_value(reply.ok() ? Status() : reply.status());
  });
  return future;
}

Json Session::ask(const shardbus::Outgoing& message, milliseconds timeout) {
  auto reply = try_ask(message, timeout);
  if (!reply) fail(reply.error());
  return std::move(*reply);
}

void Session::tell(const shardbus::Outgoing& message) {
  if (const Status told = via_->tell(message); !told) fail(told);
  if (const Status flushed = client_.flush(globals_.timeout); !flushed) fail(flushed);
}

void Session::enqueue(const shardbus::Outgoing& message) {
  const auto stored = shardbus::detail::enqueuing(via_)->ask_and_wait(message, globals_.timeout);
  if (!stored) fail(stored.error());
}

void Session::use_operation(const std::string& id) {
  via_ = client_.entity("", "").with_operation(id).messenger();
}

bool shows_progress(const Globals& globals) {
  return !globals.json || ::isatty(STDERR_FILENO) == 1;
}

void print_progress(const std::string& line) {
  shardbus_tools::print_to_stderr(line);
}

void print_json(const Json& json) {
  print_text(json.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n");
}

void print_text(std::string_view text) {
  print_unescaped(shardbus_tools::escape_controls(text));
}

void print_unescaped(std::string_view text) {
  if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size() || std::fflush(stdout) != 0)
    fail(Exit::failed, "stdout cannot be written");
}

}  // namespace shardbusctl
