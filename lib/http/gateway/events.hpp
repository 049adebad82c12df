// An entity's events over HTTP: the request in the URL, and the pages as JSON.
#pragma once

#include "http/server/exchange.hpp"
#include "shardbus/status.hpp"

namespace shardbus::http {

// The payload of lib/wire/EVENTS.md. For a stream, Last-Event-ID takes the place of `after`.
// Errors: invalid_argument.
Result<std::string> pack_events_query(const Exchange& exchange, bool stream);

// Both take a page of that protocol. Errors: decode_failed, malformed.
Result<std::string> events_to_json(std::string_view page);
// An empty page gives the event `position`, from whose id a browser resumes.
// If a later event has no JSON, it gives those before it, and sets `fault`.
Result<std::string> events_to_stream(std::string_view page, Status& fault);

}  // namespace shardbus::http
