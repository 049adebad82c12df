#include "http/gateway/problem.hpp"

#include <microhttpd.h>

#include "http/gateway/json.hpp"
#include "shardbus/retry.hpp"

namespace shardbus::http {

namespace {

int status_of(const Status& error) {
  switch (error.code()) {
    case Errc::invalid_argument:
      return error.cause() == kCauseNotReadOnly ? 405 : 400;
    case Errc::decode_failed:
      return 400;
    case Errc::not_authorised:
      return 403;
    case Errc::no_such_type:
      // An outage must differ from a wrong name, as senders of webhooks give up on a 404.
      return error.cause() == kCauseNoWorker || error.cause() == kCauseNoCluster ? 503 : 404;
    case Errc::no_such_method:
      return 404;
    case Errc::operation_conflict:
    case Errc::revision_conflict:
    case Errc::history_changed:
      return 409;
    case Errc::reply_evicted:
    case Errc::history_expired:
      return 410;
    case Errc::too_large:
      return 413;
    case Errc::rejected:
      return 422;
    case Errc::unknown_outcome:
      return 502;
    case Errc::stopped:
    case Errc::exhausted:
    case Errc::version_mismatch:
      return 503;
    case Errc::timeout:
      return 504;
    default:
      return error_info(error.code()).retry == Retry::no ? 500 : 503;
  }
}

}  // namespace

Response problem(int status, const Status& error, std::string_view error_id) {
  const ErrorInfo& info = error_info(error.code());
  std::string body = "{\"status\":" + std::to_string(status);
  const auto add = [&body](const char* name, const std::string& json) {
    body.append(",\"").append(name).append("\":").append(json);
  };
  // Many errors name only their subject, such as the type.
  std::string detail = error.text();
  if (detail.find(' ') == std::string::npos)
    detail.insert(0, std::string(info.sentence) + (detail.empty() ? "" : ": "));
  add("title", json_string(MHD_get_reason_phrase_for(static_cast<unsigned>(status))));
  add("code", json_string(info.name));
  add("detail", json_string(detail));
  add("may_have_happened", info.may_have_happened ? "true" : "false");
  if (!error.cause().empty()) add("cause", json_string(error.cause()));
  if (!error_id.empty()) add("error_id", json_string(error_id));
  if (const auto delay = retry_after(error)) add("retry_after_ms", std::to_string(delay->count()));
  if (error.code() == Errc::rejected) {
    add("name", json_string(error.text()));
    add("details", to_json(error.details()).value_or("null"));
  }
  Response response{status, body + "}", "application/problem+json"};
  if (status == 401)
    response.headers.emplace_back("WWW-Authenticate", R"(Bearer realm="shardbus")");
  if (status == 429 || status == 503) {
    const auto delay = std::chrono::ceil<std::chrono::seconds>(
        retry_after(error).value_or(std::chrono::seconds(1)));
    response.headers.emplace_back("Retry-After", std::to_string(delay.count()));
  }
  return response;
}

Response problem(const Status& error) {
  std::string text = error.text();
  if (status_of(error) == 405) text.insert(0, "use POST if the call changes the entity: ");
  if (error.code() == Errc::operation_conflict) {
    text =
        "this Idempotency-Key belongs to an earlier call to the entity, with another method or "
        "payload; "
        "repeat that call unchanged to get its reply";
  }
  Response response = problem(status_of(error), {error.code(), text, ReplyView::of(error).payload});
  if (response.status == 405) response.headers.emplace_back("Allow", "POST");
  return response;
}

Response problem(Refusal refusal, const GatewayOptions& limits) {
  switch (refusal) {
    case Refusal::connections:
      return problem({Errc::busy, "all " + std::to_string(limits.max_connections) +
                                      " connections are in use; try again later"});
    case Refusal::head_size:
      return problem(431, {Errc::too_large,
                           "the URL and the headers may have 16 KiB, with cookies counted twice"});
    case Refusal::malformed:
      return problem(400, {Errc::invalid_argument,
                           "a header's name has a space, or one that must be single is repeated"});
    case Refusal::transfer_coding:
      return problem(501, {Errc::invalid_argument, "the only Transfer-Encoding is chunked"});
    case Refusal::body_size:
      return problem({Errc::too_large, "the body may have at most " +
                                           std::to_string(limits.max_body_bytes) + " bytes"});
    case Refusal::slow:
      return problem(408,
                     {Errc::expired, "the whole request must arrive within " +
                                         std::to_string(limits.request_timeout.count()) + " ms"});
    case Refusal::request_memory:
      return problem({Errc::overloaded, "the gateway's buffers are full; try again later"});
    case Refusal::stopping:
      return problem({Errc::stopped, "the gateway is stopping; try another node"});
    case Refusal::response_memory:
      return reply_does_not_fit();
    case Refusal::abandoned:
      break;
  }
  return problem(503, {Errc::unknown_outcome, "the gateway stopped before the reply came"});
}

Response reply_does_not_fit() {
  return problem(
      503, {Errc::unknown_outcome, "the reply was dropped, as the gateway's buffers are full"});
}

Response wrong_method(const std::string& allowed) {
  Response response = problem(405, {Errc::invalid_argument, "this path takes only " + allowed});
  response.headers.emplace_back("Allow", allowed);
  return response;
}

}  // namespace shardbus::http
