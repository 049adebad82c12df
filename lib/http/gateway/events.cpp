#include "http/gateway/events.hpp"

#include <charconv>

#include "http/gateway/json.hpp"
#include "http/text.hpp"
#include "shardbus/follower.hpp"

namespace shardbus::http {
namespace {

Result<std::string> committed_event_json(const RawEvent& one) {
  const std::string revision = std::to_string(one.revision);
  const Result<std::string> event = to_json(one.event);
  if (!event)
    return Status(event.error().code(), "event " + revision + ": " + event.error().text());
  std::string out;
  out.append(R"({"revision":)").append(revision).append(R"(,"event":)").append(*event);
  out.append(R"(,"cursor":)").append(json_string(one.cursor));
  out.append(R"(,"time_ms":)").append(std::to_string(one.time_ms));
  out.append(R"(,"version":)").append(std::to_string(one.version)).append("}");
  return out;
}

}  // namespace

Result<std::string> pack_events_query(const Exchange& exchange, bool stream) {
  HistoryQuery query;
  const auto& parameters = exchange.target().parameters;
  for (const auto& [name, value] : parameters) {
    if (parameters.count(name) > 1)
      return Status(Errc::invalid_argument, excerpt(name) + " is repeated; give it once");
    if (name == "after" || name == "before") {
      (name == "after" ? query.after : query.before) = value;
    } else if (name == "limit" && !stream) {
      const char* const end = value.data() + value.size();
      const auto read = std::from_chars(value.data(), end, query.limit);
      if (read.ptr != end || read.ec != std::errc{}) query.limit = 0;  // the node names the range
    } else {
      return Status(Errc::invalid_argument, excerpt(name) + " is unknown; use " +
                                                (stream ? "after" : "after, before or limit"));
    }
  }
  const std::string_view last = stream ? exchange.header("Last-Event-ID").value_or("") : "";
  if (!last.empty()) query.after = std::string(last);
  return detail::pack_history_query(query, !last.empty());
}

Result<std::string> events_to_json(std::string_view page) {
  const Result<detail::RawEventPage> read = detail::unpack_event_page(page);
  if (!read) return read.error();
  std::string out = R"({"events":[)";
  std::string next = "null";
  for (const RawEvent& one : read->events) {
    const Result<std::string> json = committed_event_json(one);
    if (!json && out.back() == '[') return json.error();
    if (!json) break;  // the next page begins with it
    out.append(out.back() == '[' ? "" : ",").append(*json);
    next = json_string(one.cursor);
  }
  return out + R"(],"next":)" + next + "}";
}

Result<std::string> events_to_stream(std::string_view page, Status& fault) {
  const Result<detail::RawEventPage> read = detail::unpack_event_page(page);
  if (!read) return read.error();
  if (read->events.empty()) return "id: " + read->next + "\nevent: position\ndata: null\n\n";
  std::string out;
  for (const RawEvent& one : read->events) {
    const Result<std::string> json = committed_event_json(one);
    if (!json && out.empty()) return json.error();
    if (!json) {
      fault = json.error();
      break;
    }
    out.append("id: ").append(one.cursor).append("\ndata: ").append(*json).append("\n\n");
  }
  return out;
}

}  // namespace shardbus::http
