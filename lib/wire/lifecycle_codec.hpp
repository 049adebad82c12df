// Envelopes of the `lifecycle` feature (LIFECYCLE.md). Decoded views point into the frame.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/behaviour.hpp"
#include "wire/codec.hpp"

namespace shardbus::wire {

class Cursor;
class Writer;

struct Call {
  Correlation correlation;  // none: a tell
  std::string_view method;
  std::uint32_t time_left_ms = 0;
  std::string_view headers;
  std::string_view payload;
};

struct TurnHead {
  std::uint64_t turn = 0;
  std::uint64_t activation = 0;
  std::string_view type;
  std::string_view id;
};

struct Invoke {
  TurnHead head;
  bool concurrent = false;
  std::vector<Call> calls{};
};

// All but the first need the `transfer` feature.
enum class ActivateMode : std::uint8_t { full, load_only, resume };

struct Activate {
  TurnHead head;
  std::optional<std::string_view> state;
  ActivateMode mode = ActivateMode::full;
};

struct Deactivate {
  TurnHead head;
  StopReason reason = StopReason::moved;
  // The last two need the `transfer` feature.
  std::uint64_t state_limit = 0;  // in bytes; 0: that of a payload
  bool keep = false;              // the object stays, dormant
};

struct Cancel {
  std::uint64_t activation = 0;
  bool discard = false;
};

struct Completed {
  struct Entry {
    std::uint64_t turn = 0;
    TurnOutcome outcome = TurnOutcome::done;
    std::optional<std::string_view> data{};              // a saved state, or the text of a failure
    std::optional<std::chrono::microseconds> elapsed{};  // this and the releases: SLOTS.md
  };
  struct Release {
    std::uint64_t turn = 0;
    std::chrono::microseconds held{};
  };
  std::vector<Entry> entries;
  std::vector<Release> releases{};
};

struct EffectRequest {
  std::uint64_t activation = 0;
  Effect effect;
};

// Of the `clock` feature (TESTING.md).
struct TestClock {
  std::uint64_t unix_ms = 0;
  std::uint64_t flush = 0;  // unless it is 0, the worker sends it back behind its queued messages
};

void encode(std::string& out, const TestClock& clock);
void encode(std::string& out, const Invoke& invoke);
void encode(std::string& out, const Activate& activate);
void encode(std::string& out, const Deactivate& deactivate);
void encode(std::string& out, const Cancel& cancel);
void encode(std::string& out, const Completed& completed);
void encode(std::string& out, const EffectRequest& request);

Errc decode(const Envelope& in, TestClock& out);
Errc decode(const Envelope& in, Invoke& out);
Errc decode(const Envelope& in, Activate& out);
Errc decode(const Envelope& in, Deactivate& out);
Errc decode(const Envelope& in, Cancel& out);
Errc decode(const Envelope& in, Completed& out);
Errc decode(const Envelope& in, EffectRequest& out);

// Five elements: name, delay, period, method and payload.
void read_timer(Cursor& in, TimerSpec& out, std::chrono::milliseconds longest = kLongestDelay);

// The `behaviours` key of HELLO.
void write_behaviours(Writer& out, const std::map<std::string, Behaviour>& behaviours);
void read_behaviours(Cursor& in, std::map<std::string, Behaviour>& out);

// The contents of stream_records items, each small enough for a frame between nodes.
std::vector<std::string> encode_records(const ShardRecords& records);
Errc decode_records(std::string_view chunk, ShardRecords& out);

}  // namespace shardbus::wire
