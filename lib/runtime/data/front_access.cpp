#include "runtime/data/front_access.hpp"

#include <algorithm>

#include "core/release/description.hpp"
#include "runtime/routing/audit_trail.hpp"
#include "wire/cursor.hpp"
#include "wire/enqueue_codec.hpp"
#include "wire/events_codec.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {
namespace {

wire::Reject rejection(Errc code, std::string text, std::uint32_t retry_ms = 0) {
  return {static_cast<std::uint16_t>(code), std::move(text), retry_ms};
}

// With these, a message would pass for one from an entity, its outbox or its reminders.
bool has_node_headers(const wire::Message& message) {
  if (message.headers.empty()) return false;
  const wire::Headers headers = wire::parse_headers(message.headers);
  return headers.outbox || !headers.from.empty() || !headers.after.empty() ||
         headers.reminder.has_value();
}

// An operator must be able to look at a node that is at its limits, and to free its memory.
bool is_operators(const FrontSession& session, const wire::Message& message) {
  return (message.type == access::kNodeType || message.method == kPassivateMethod) &&
         (session.rights == nullptr || session.rights->monitor);
}

// Every `type` in the payload counts, so it does not matter which of two the query would use.
std::string query_denial(const access::Rights& rights, std::string_view payload) {
  wire::Cursor in(payload);
  bool named = false;
  for (std::uint32_t pairs = in.map(); pairs > 0 && in.ok(); --pairs) {
    const std::string_view key = wire::Cursor(in.raw()).bytes(wire::kTextBytesMax);
    const std::string_view type = wire::Cursor(in.raw()).text(wire::kTypeBytesMax);
    if (key != "type") continue;
    if (!rights.may_query(type))
      return "may not query " + std::string(type) + "; add it to `query` in the access file";
    named = true;
  }
  return (named && in.ok()) || rights.admin ? "" : "may not query without naming a type";
}

// Empty if the rights allow the message. Watches, queries and stored tells name their subject in
// the payload.
std::string denial(const access::Rights& rights, const wire::Message& message) {
  if (message.type == access::kNodeType &&
      (message.method == "query" || message.method == "stored_ids"))
    return query_denial(rights, message.payload);
  wire::WatchRequest call{message.type, message.method, {}};
  if (message.type == wire::kWatch) {
    call = wire::parse_watch_request(message.payload).value_or(call);
    if (call.reads_events()) call.method = kEventsMethod;
  }
  if (message.type == wire::kEnqueue) {
    const auto request = wire::parse_enqueue_request(message.payload);
    if (request) call.type = request->type;
  }
  return rights.may_send(call.type, call.method) ? "" : access::why_denied(call.type, call.method);
}

}  // namespace

std::shared_ptr<const access::Rights> FrontAccess::rights_of(std::uint32_t connection) const {
  const auto& policy = context_.config.policy;
  return policy == nullptr ? nullptr : policy->find(context_.wire->front_key(connection));
}

bool FrontAccess::admits(std::uint32_t connection) const {
  return context_.config.policy == nullptr || rights_of(connection) != nullptr;
}

bool FrontAccess::identify(FrontSession& session) {
  if (const auto& policy = context_.config.policy) {
    if (session.key.empty()) session.key = context_.wire->front_key(session.connection);
    std::shared_ptr<const access::Rights> rights = policy->find(session.key);
    if (rights == nullptr) return false;
    session.rights = std::move(rights);
  }
  // A worker's replies need its credit, so that cannot be withheld.
  session.rate =
      session.role == wire::Role::worker ? nullptr : rate_of(session.rights.get(), session.rate);
  session.restricted = session.rights != nullptr || session.rate != nullptr;
  return true;
}

std::shared_ptr<access::RateLimit> FrontAccess::rate_of(
    const access::Rights* rights, const std::shared_ptr<access::RateLimit>& before) {
  const std::uint32_t usual = context_.config.client_rate;
  const std::uint32_t rate = rights == nullptr ? usual : rights->rate.value_or(usual);
  if (rate == 0) return nullptr;
  if (rights == nullptr)
    return before != nullptr ? before : std::make_shared<access::RateLimit>(rate);
  std::shared_ptr<access::RateLimit>& shared = rates_[rights->name];
  if (shared == nullptr) shared = std::make_shared<access::RateLimit>(rate);
  shared->set_rate(rate);
  return shared;
}

void FrontAccess::forget_removed_clients() {
  std::erase_if(rates_, [](const auto& entry) { return entry.second.use_count() == 1; });
}

wire::Reject FrontAccess::objection(std::uint32_t connection, const wire::Hello& hello) {
  const std::shared_ptr<const access::Rights> rights = rights_of(connection);
  if (rights == nullptr) return {};
  const std::string client = "client " + rights->name;
  if (hello.role == wire::Role::node && rights->name != access::kNodeName)
    return rejection(Errc::not_authorised, client + " cannot join as a node; use a node key");
  // Answers to fences go by this number.
  const FrontSession* const same = sessions_.of_sender(hello.sender);
  if (same != nullptr && same->rights->name != rights->name)
    return rejection(Errc::invalid_argument,
                     "another client has this sender number; pick a new one");
  if (hello.role == wire::Role::worker) {
    for (const HostedType& type : hello.types) {
      if (!rights->may_host(type.name))
        return rejection(Errc::not_authorised, refuse_host(*rights, type.name));
    }
    if (std::string why = refuse_subscriptions(*rights, hello.behaviours); !why.empty())
      return rejection(Errc::not_authorised, std::move(why));
    if (!rights->host.empty()) return {};
    return rejection(Errc::not_authorised, refuse_host(*rights, "any type"));
  }
  // Each session begins with credit, so reconnecting would otherwise evade the rate.
  const auto rate = rates_.find(rights->name);
  const Duration debt = rate == rates_.end() ? Duration() : rate->second->debt(context_.now);
  constexpr Duration kDebtMax = std::chrono::seconds(2);
  if (debt <= kDebtMax) return {};
  context_.count(Count::rate_limited);
  const auto wait = std::chrono::ceil<milliseconds>(std::min(debt - kDebtMax, 5 * kDebtMax));
  return rejection(Errc::busy, client + " has exceeded its rate; send less, or raise `rate`",
                   static_cast<std::uint32_t>(wait.count()));
}

std::string FrontAccess::objection(const FrontSession& session, const std::string& type) {
  if (session.rights == nullptr || session.rights->may_host(type)) return {};
  return refuse_host(*session.rights, type);
}

std::string FrontAccess::refuse_subscriptions(const access::Rights& rights,
                                              const std::map<std::string, Behaviour>& behaviours) {
  for (const auto& [type, behaviour] : behaviours) {
    const Result<release::DescriptionPtr> description = catalog_.describe(type, behaviour);
    if (!description || *description == nullptr) continue;
    for (const auto& [source, spec] : (*description)->subscriptions) {
      if (rights.may_follow(source)) continue;
      const std::string why = access::why_denied(source, kEventsMethod);
      note_denial(rights, why);
      return "client " + rights.name + " " + why;
    }
  }
  return {};
}

std::string FrontAccess::refuse_host(const access::Rights& rights, const std::string& type) {
  const std::string why = "may not host " + type + "; add it to `host` in the access file";
  note_denial(rights, why);
  return "client " + rights.name + " " + why;
}

bool FrontAccess::check(FrontSession& session, const wire::Message& message) {
  if (const access::Rights* const rights = session.rights.get()) {
    if (const std::string why = denial(*rights, message); !why.empty()) {
      deny(session, message, why);
      return false;
    }
    if (!rights->admin && has_node_headers(message)) {
      deny(session, message,
           "may not set the headers of reminders and outbox messages, or `$from`");
      return false;
    }
  }
  const bool exempt = session.role == wire::Role::worker || is_operators(session, message);
  return exempt || within_limits(session, message);
}

// A tell that came on credit is never refused: Sessions and PressureGauge withhold the next credit.
bool FrontAccess::within_limits(FrontSession& session, const wire::Message& message) {
  const bool tell = message.kind == wire::Kind::tell;
  if (tell && !session.implicit) {
    if (session.rate != nullptr) session.rate->charge(context_.now);
    return true;
  }
  const bool full = context_.memory_full;
  const auto within_rate = [&](access::RateLimit& rate) {
    return message.type == wire::kWatch ? rate.take_spare(context_.now) : rate.take(context_.now);
  };
  if (!full && (session.rate == nullptr || within_rate(*session.rate))) return true;
  context_.count(full ? Count::memory_refusals : Count::rate_limited);
  const std::string why = full ? std::string(kMemoryFull)
                               : "the rate limit of " + std::to_string(session.rate->rate()) +
                                     " messages per second is reached; retry later";
  if (tell) {
    context_.drop_tell(TellName::of(message), Errc::overloaded,
                       why + ", or send HELLO to be slowed instead");
  } else {
    sessions_.send_error(session, message.correlation, Errc::overloaded, why);
  }
  return false;
}

void FrontAccess::deny(FrontSession& session, const wire::Message& message,
                       const std::string& why) {
  note_denial(*session.rights, why);
  if (message.type == access::kNodeType && audited_denials_.take(context_.now))
    audit_denial(context_, session, message);
  const std::string text = "client " + session.rights->name + " " + why;
  if (message.kind == wire::Kind::ask)
    return sessions_.send_error(session, message.correlation, Errc::not_authorised, text);
  context_.count_dropped_tell(Errc::not_authorised);
  std::string envelope;
  wire::encode(envelope,
               wire::Reply{{}, static_cast<std::uint16_t>(Errc::not_authorised), text, {}});
  sessions_.send_raw(session.number, envelope);
}

void FrontAccess::note_denial(const access::Rights& rights, const std::string& why) {
  context_.count(Count::denied);
  context_.listener->log(LogLevel::warn, "security.denied", "client=" + rights.name + " " + why);
}

}  // namespace shardbus::runtime
