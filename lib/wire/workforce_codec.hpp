// The fields and answers of WORKERS.md.
#pragma once

#include <chrono>
#include <map>
#include <optional>

#include "base/model/workforce.hpp"
#include "shardbus/store_records.hpp"
#include "wire/fields.hpp"

namespace shardbus::wire {

void write_workforce(Writer& out, const Workforce& workers);
void read_workforce(Cursor& in, Workforce& out);
void write_process(Writer& out, const WorkerProcess& process);
void read_process(Cursor& in, WorkerProcess& out);

// `lost`: in-memory states, by type.
void encode_goodbye(std::string& out, const std::map<std::string, std::size_t>& lost);

// The payload for the hook.
std::string encode_dead_letter(const store::OutboxMessage& message, Errc code,
                               std::string_view text);

}  // namespace shardbus::wire
