#include "http/gateway/routes.hpp"

#include <algorithm>

#include "http/gateway/events.hpp"
#include "http/gateway/json.hpp"
#include "http/gateway/negotiation.hpp"
#include "http/gateway/problem.hpp"
#include "http/gateway/query.hpp"
#include "http/gateway/static_files.hpp"
#include "http/openapi/request.hpp"
#include "http/text.hpp"
#include "wire/events_codec.hpp"
#include "wire/trace_context.hpp"

namespace shardbus::http {

namespace {

bool is_get(const Exchange& exchange) {
  return exchange.method() == "GET" || exchange.method() == "HEAD";
}

void bad_request(Exchange& exchange, std::string why) {
  exchange.respond(problem(400, {Errc::invalid_argument, std::move(why)}));
}

Response preflight(const Exchange& exchange) {
  return {204,
          "",
          nullptr,
          {{"Access-Control-Allow-Methods", "GET, POST, DELETE"},
           {"Access-Control-Allow-Headers",
            std::string(exchange.header("Access-Control-Request-Headers").value_or("*"))},
           {"Access-Control-Max-Age", "600"}}};
}

// Empty without a key. A client's name has no space, so no two clients share an id. The result is
// stored with the entity, so it must never change.
Result<std::string> operation_of(const Exchange& exchange, const std::string& client) {
  const std::optional<std::string_view> given = exchange.header("Idempotency-Key");
  if (!given) return std::string();
  std::string_view key = *given;
  if (key.size() >= 2 && key.starts_with('"') && key.ends_with('"'))
    key = key.substr(1, key.size() - 2);
  if (key.empty()) return Status(Errc::invalid_argument, "Idempotency-Key is empty; use a UUID");
  return "http:" + sha256(client + " " + std::string(key)).substr(0, 32);
}

std::string message_headers(const Exchange& exchange, std::string_view payload, bool wide,
                            const std::string& operation) {
  Packed map{"\x80"};
  const auto add = [&map](std::string_view name, const auto& value) {
    map.add(name, value);
    ++map.bytes[0];
  };
  if (is_get(exchange)) add("$read", true);
  if (payload != pack_nothing()) wide ? add("$json", "wide") : add("$json", true);
  if (!operation.empty()) add("op", operation);
  for (const std::string_view name : {"traceparent", "tracestate"}) {
    const std::string_view value = exchange.header(name).value_or("");
    if (value.empty() || value.size() > wire::kTraceStateBytesMax || !is_printable(value)) break;
    add(name, value);
  }
  return map.bytes.size() == 1 ? std::string() : std::move(map.bytes);
}

Outgoing addressed(const Exchange& exchange, std::string_view payload, std::string_view headers) {
  const std::vector<std::string>& path = exchange.target().segments;
  return {path[1], path[2], path[3], payload, headers};
}

template <auto Convert>
Response as_json(std::string_view payload) {
  Result<std::string> json = Convert(payload);
  return json ? Response{200, std::move(*json), "application/json"} : problem(502, json.error());
}

Response accepted_as(const char* preference) {
  return {202, "", nullptr, {{"Preference-Applied", preference}}};
}

}  // namespace

void Routes::handle(Exchange& exchange) const {
  const std::vector<std::string>& path = exchange.target().segments;
  const bool api = path[0] == "v1";
  const std::string_view name = api && path.size() == 2 ? std::string_view(path[1]) : "";
  if (name == "$health") return health(exchange);
  if (!admission.check_host(exchange)) return;
  const bool asks_options = exchange.method() == "OPTIONS";
  if (!exchange.target().well_formed && !(asks_options && path[0] == "*"))
    return bad_request(exchange, "the URL must start with /, and have %25 for a percent sign");
  const bool is_file = !api && !options.files.empty() && !asks_options;
  if (!is_file && !admission.check_origin(exchange)) return;
  if (asks_options) return exchange.respond(preflight(exchange));
  if (!check_preconditions(exchange)) return;
  if (is_file) return serve_file(options.files, deployment.private_files, exchange);
  if (api && path.size() == 4) return call(exchange);
  if (name == "$session") return session(exchange);
  if (name == "$openapi") return openapi(exchange);
  if (!name.empty()) return query(exchange);
  exchange.respond(
      problem(404, {Errc::invalid_argument,
                    "use /v1/TYPE/ID/METHOD or /v1/TYPE, with %2F for a slash in an id"}));
}

void Routes::greet(Exchange& exchange) const {
  if (!exchange.header("Origin") || !admission.check_origin(exchange)) return;
  if (exchange.method() == "OPTIONS") exchange.respond(preflight(exchange));
}

void Routes::health(Exchange& exchange) const {
  if (!is_get(exchange) && exchange.method() != "OPTIONS")
    return exchange.respond(wrong_method("GET, HEAD, OPTIONS"));
  readiness.answer(exchange, server.is_closing());
}

void Routes::openapi(Exchange& exchange) const {
  if (!is_get(exchange)) return exchange.respond(wrong_method("GET, HEAD"));
  const std::optional<Caller> caller = admission.authenticate(exchange, false);
  if (!caller || !admission.check_load(exchange, *caller->rights)) return;
  answer_openapi(exchange, {via, server.mailbox(), options.call_timeout}, caller->rights,
                 !options.access_file.empty());
}

void Routes::session(Exchange& exchange) const {
  const bool store = exchange.method() == "POST";
  if (!store && exchange.method() != "DELETE")
    return exchange.respond(wrong_method("POST, DELETE"));
  if (store && !admission.authenticate(exchange, false)) return;
  exchange.respond({204, "", nullptr, {{"Set-Cookie", admission.cookie_for(exchange, store)}}});
}

void Routes::query(Exchange& exchange) const {
  if (!is_get(exchange)) return exchange.respond(wrong_method("GET, HEAD"));
  const std::string& type = exchange.target().segments[1];
  const std::optional<Caller> caller = admission.authenticate(exchange, false);
  if (!caller || !admission.check_query(exchange, *caller, type)) return;
  const Result<std::string> payload = pack_query(type, exchange.target());
  if (!payload) return bad_request(exchange, payload.error().text());
  ask(exchange, {access::kNodeType, "", "query", *payload}, as_json<page_to_json>);
}

void Routes::call(Exchange& exchange) const {
  const bool reads = is_get(exchange);
  if (!reads && exchange.method() != "POST")
    return exchange.respond(wrong_method("GET, HEAD, POST"));
  const Target& target = exchange.target();
  const bool stream = exchange.method() == "GET" && wants_stream(exchange);
  std::optional<Caller> caller = admission.authenticate(exchange, stream);
  if (!caller || !admission.check_call(exchange, *caller, target.segments[1], target.segments[3]))
    return;
  if (target.segments[3] == kEventsMethod) return events(exchange, std::move(*caller), stream);
  // Ignoring these would run the method without the arguments that its caller meant.
  const bool stray_body = reads && (exchange.header("Content-Length").value_or("0") != "0" ||
                                    exchange.header("Transfer-Encoding"));
  if (stray_body ||
      target.parameters.size() > (reads && target.parameters.contains("payload") ? 1U : 0U))
    return bad_request(exchange, "GET takes only ?payload=JSON, and POST takes only a JSON body");
  if (reads) return get(exchange, std::move(*caller), stream);
  if (!check_content_coding(exchange)) return;
  exchange.read_body(
      [this, rights = std::move(caller->rights)](Exchange& same, std::string_view body) {
        post(same, rights->name, body);
      });
}

void Routes::get(Exchange& exchange, Caller caller, bool stream) const {
  const auto& parameters = exchange.target().parameters;
  bool wide = false;
  const auto payload =
      from_json(parameters.empty() ? "" : parameters.begin()->second, stream ? nullptr : &wide);
  if (!payload) return bad_request(exchange, "payload: " + payload.error().text());
  if (stream)
    return streams.open(server, exchange, std::move(caller), via,
                        addressed(exchange, *payload, {}));
  ask(exchange, addressed(exchange, *payload, message_headers(exchange, *payload, wide, "")),
      as_json<to_json>);
}

void Routes::events(Exchange& exchange, Caller caller, bool stream) const {
  if (!is_get(exchange)) return exchange.respond(wrong_method("GET, HEAD"));
  const Result<std::string> query = pack_events_query(exchange, stream);
  if (!query) return bad_request(exchange, query.error().text());
  const std::vector<std::string>& path = exchange.target().segments;
  if (stream)
    return streams.open(server, exchange, std::move(caller), via,
                        {path[1], path[2], wire::kFollow, *query});
  Packed request{"\x94"};
  request.add(path[1], wire::kHistory);
  request.add_binary(*query);
  request.add(msgpack::type::nil_t());
  history(exchange, request.bytes, Deadline::clock::now() + options.call_timeout);
}

// An answer without a page says to ask again, as when the shard has moved.
void Routes::history(Exchange& exchange, const std::string& request, Deadline deadline) const {
  const auto left = std::chrono::ceil<milliseconds>(deadline - Deadline::clock::now());
  if (left.count() <= 0) return fail(exchange, {Errc::timeout, "the events did not come in time"});
  const auto use = [this, request, deadline](Exchange& same, std::string_view payload) {
    const auto answer = unpack<std::pair<std::string, std::optional<std::string>>>(payload);
    if (!answer) return fail(same, answer.error());
    if (!answer->second) return history(same, request, deadline);
    same.respond(as_json<events_to_json>(*answer->second));
  };
  ask_then(exchange, {wire::kWatch, exchange.target().segments[2], wire::kWatchNext, request}, left,
           use);
}

void Routes::post(Exchange& exchange, const std::string& client, std::string_view body) const {
  std::string unpacked;
  const auto json = decoded_body(exchange, body, options.max_body_bytes, unpacked);
  if (!json) return exchange.respond(problem(json.error()));
  if (!unpacked.empty() && !exchange.reserve(unpacked.size()))
    return exchange.respond(problem(Refusal::request_memory, options));
  const bool stores = prefers(exchange, "stored"), tells = prefers(exchange, "respond-async");
  bool wide = false;  // the node may refuse that, and only the caller of an ask would hear of it
  const Result<std::string> payload = from_json(*json, stores || tells ? nullptr : &wide);
  if (!payload) return bad_request(exchange, payload.error().text());
  const Result<std::string> operation = operation_of(exchange, client);
  if (!operation) return bad_request(exchange, operation.error().text());
  const std::string headers = message_headers(exchange, *payload, wide, *operation);
  const Outgoing message = addressed(exchange, *payload, headers);
  if (stores) return enqueue(exchange, message);
  if (!tells) return ask(exchange, message, as_json<to_json>);
  if (const Status told = via->tell(message); !told) return fail(exchange, told);
  exchange.respond(accepted_as("respond-async"));
}

// See lib/wire/ENQUEUE.md.
void Routes::enqueue(Exchange& exchange, const Outgoing& message) const {
  Packed request{"\x92"};
  request.add(message.type);
  request.add_binary(message.payload);
  ask(exchange, {"$enqueue", message.id, message.method, request.bytes, message.headers},
      [](std::string_view) { return accepted_as("stored"); });
}

void Routes::fail(Exchange& exchange, const Status& error) const {
  if (error.code() == Errc::stopped || error.cause() == kCauseNodeStopped) exchange.count_as_cut();
  const std::vector<std::string>& path = exchange.target().segments;
  failures.explain(
      {path[1], path.size() == 4 ? path[3] : "(query)"}, error,
      [to = exchange.shared_from_this()](Response why) { to->respond(std::move(why)); });
}

void Routes::ask(Exchange& exchange, const Outgoing& message, Render render) const {
  ask_then(exchange, message, options.call_timeout,
           [render](Exchange& same, std::string_view payload) { same.respond(render(payload)); });
}

// The node's thread only copies the reply, and the server's uses it.
template <class Use>
void Routes::ask_then(Exchange& exchange, const Outgoing& message, milliseconds timeout,
                      Use use) const {
  via->ask(message, timeout,
           [this, waiting = exchange.shared_from_this(), mailbox = server.mailbox(),
            reserved = Reservation(server.budget()),
            use = std::move(use)](const ReplyView& reply) mutable {
             if (!reserved.resize(reply.payload.size()))
               return mailbox->post([waiting] { waiting->respond(reply_does_not_fit()); });
             mailbox->post([this, to = std::move(waiting), held = std::move(reserved),
                            use = std::move(use), status = reply.status(),
                            payload = std::string(reply.ok() ? reply.payload : "")]() mutable {
               held.release();
               status ? use(*to, payload) : fail(*to, status);
             });
           });
}

}  // namespace shardbus::http
