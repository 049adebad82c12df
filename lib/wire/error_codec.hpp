// The error envelope with its optional fields (CAUSES.md).
#pragma once

#include <chrono>
#include <optional>

#include "base/model/worker_deaths.hpp"
#include "shardbus/message.hpp"
#include "wire/codec.hpp"

namespace shardbus::wire {

// Only an outbox gets these two.
inline constexpr std::string_view kCauseRedeliver = "redeliver";
inline constexpr std::string_view kCauseWorkerDied = "worker_died";
// Never sent: it is derived from the answer of a node that predates watches.
inline constexpr std::string_view kCauseNoWatches = "no_watches";
// invalid_argument: a node of 0.3.0 was asked to watch a reserved name, such as `$follow`.
inline constexpr std::string_view kCauseReservedWatch = "reserved_watch";

// For a reply whose code is not 0. Its payload is that of a ReplyView.
void encode_error(std::string& out, const Reply& reply);
// For an error envelope from a node. `envelope.reply` has the same error without its cause.
Status decode_error(const Envelope& envelope);

// Asks an outbox for another attempt after `delay`.
Status redelivery_error(std::chrono::milliseconds delay, std::string_view failure);
std::optional<std::chrono::milliseconds> redelivery_delay(const ReplyView& reply);
// Makes an outbox message a suspect. The death is taken back if the process of `lost` returns.
Status worker_died_error(WorkerTag lost = {});
WorkerTag lost_session(const ReplyView& reply);

}  // namespace shardbus::wire
