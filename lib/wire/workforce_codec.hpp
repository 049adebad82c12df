// The fields and answers of WORKERS.md.
#pragma once

#include <chrono>
#include <map>
#include <optional>

#include "base/model/worker_deaths.hpp"
#include "base/model/workforce.hpp"
#include "shardbus/store_records.hpp"
#include "wire/fields.hpp"

namespace shardbus::wire {

void write_workforce(Writer& out, const Workforce& workers);
void read_workforce(Cursor& in, Workforce& out);
void write_process(Writer& out, const WorkerProcess& process);
void read_process(Cursor& in, WorkerProcess& out);

void write_lost_sessions(Writer& out, const WorkerDeaths& deaths);
void read_lost_sessions(Cursor& in, WorkerDeaths& out);

// A node tells its peers of each worker that attaches to it.
struct Attached {
  WorkerTag session;
};
void encode(std::string& out, const Attached& attached);
Errc decode(const Envelope& in, Attached& out);

// What an empty OFFER says of the worker's stop.
struct WorkerStop {
  bool unbounded = false;
  std::optional<std::chrono::milliseconds> time{};  // until its deadline
};
void encode_stop(std::string& out, const WorkerStop& stop);
WorkerStop decode_stop(const Envelope& offer);

// What had no other host than that worker.
struct StopLosses {
  std::map<std::string, std::size_t> states;  // in memory, by type
  std::size_t tells = 0;                      // for which it had no time
  std::size_t replies = 0;                    // that callers still await through its kept ports
};
void encode_goodbye(std::string& out, const StopLosses& lost);

// `last_host`: no node that stays hosts one of this worker's types.
void encode_drain(std::string& out, bool last_host);

// The payload for the hook.
std::string encode_dead_letter(const store::OutboxMessage& message, Errc code,
                               std::string_view text);

}  // namespace shardbus::wire
