#include "wire/workforce_codec.hpp"

#include "base/model/behaviour.hpp"
#include "wire/text.hpp"

namespace shardbus::wire {

namespace {

// Like read_array, where `read_more` takes one further element if there is one.
template <class Read, class ReadMore>
void read_extended(Cursor& in, std::uint32_t items, Read read, ReadMore read_more) {
  const std::uint32_t count = in.array();
  if (count < items) return in.fail();
  read();
  if (count == items) return;
  read_more();
  in.skip(count - items - 1);
}

void read_profile(Cursor& in, Profile& out) {
  out.version = in.narrow<std::uint32_t>();
  if (in.take_nil()) return;
  std::vector<std::uint32_t>& methods = out.methods.emplace();
  read_list(in, kBatchMax, methods,
            [&](std::uint32_t& hash) { hash = in.narrow<std::uint32_t>(); });
  std::ranges::sort(methods);
}

}  // namespace

void write_workforce(Writer& out, const Workforce& workers) {
  out.array(workers.history == 0 ? 3 : 4);
  out.uint(workers.count);
  out.array(workers.profiles.size());
  for (const Profile& profile : workers.profiles) {
    out.array(profile.release == 0 ? 2 : 3);
    out.uint(profile.version);
    profile.methods ? out.array(profile.methods->size()) : out.nil();
    if (profile.methods) {
      for (const std::uint32_t hash : *profile.methods) out.uint(hash);
    }
    if (profile.release != 0) out.uint(profile.release);
  }
  out.array(workers.unmet.size());
  for (const auto& [shard, need] : workers.unmet) {
    out.array(need.unable.empty() ? 3 : 4);
    out.uint(shard.value);
    out.uint(need.version);
    out.uint(need.method);
    if (!need.unable.empty()) out.array(need.unable.size());
    for (const std::uint64_t release : need.unable) out.uint(release);
  }
  if (workers.history != 0) out.uint(workers.history);
}

void read_workforce(Cursor& in, Workforce& out) {
  const auto number = [&in] { return in.narrow<std::uint32_t>(); };
  const auto profile = [&](Profile& one) {
    read_extended(
        in, 2, [&] { read_profile(in, one); }, [&] { one.release = in.uint(); });
  };
  const auto unmet = [&](UnmetNeed& one) {
    const auto release = [&in](std::uint64_t& digest) { digest = in.uint(); };
    read_extended(
        in, 3,
        [&] {
          one = {ShardId{number()}, {number(), number()}};
        },
        [&] { read_list(in, 2 * Workforce::kProfilesMax, one.need.unable, release); });
  };
  const auto hosts = [&] {
    out.count = number();
    read_list(in, Workforce::kProfilesMax, out.profiles, profile);
    read_list(in, Workforce::kUnmetMax, out.unmet, unmet);
  };
  read_extended(in, 3, hosts, [&] { out.history = in.uint(); });
}

void write_process(Writer& out, const WorkerProcess& process) {
  out.map(process.slots.empty() ? 5 : 7);
  out.str("id");
  out.str(process.id);
  out.str("language");
  out.str(process.language);
  out.str("package");
  out.str(process.package);
  out.str("addresses");
  out.uint(process.addresses);
  out.str("max_pause_ms");
  out.uint(process.max_pause_ms);
  if (process.slots.empty()) return;
  out.str("slots");
  out.array(process.slots.size());
  for (const std::uint32_t size : process.slots) out.uint(size);
  out.str("pools");
  out.map(process.pools.size());
  for (const auto& [type, methods] : process.pools) {
    out.str(type);
    out.map(methods.size());
    for (const auto& [method, pool] : methods) {
      out.str(method);
      out.uint(pool);
    }
  }
}

void read_process(Cursor& in, WorkerProcess& out) {
  constexpr std::uint32_t kIdBytesMax = 128, kNameBytesMax = 64, kPauseMsMax = 86'400'000;
  read_map(in, [&](std::string_view key) {
    if (key == "id") {
      out.id = in.text(kIdBytesMax);
    } else if (key == "language") {
      out.language = in.text(kNameBytesMax);
    } else if (key == "package") {
      out.package = in.text(kNameBytesMax);
    } else if (key == "addresses") {
      out.addresses = in.narrow<std::uint32_t>();
    } else if (key == "max_pause_ms") {
      out.max_pause_ms = static_cast<std::uint32_t>(in.uint(kPauseMsMax));
    } else if (key == "slots") {
      out.slots.clear();
      read_list(in, WorkerProcess::kPoolsMax, out.slots, [&](std::uint32_t& size) {
        size = static_cast<std::uint32_t>(in.uint(1'000'000));
        if (size == 0) in.fail();
      });
    } else if (key == "pools") {
      read_map(in, [&](std::string_view type) {
        read_map(in, [&](std::string_view method) {
          out.pools[std::string(type)][std::string(method)] = in.narrow<std::uint32_t>();
          return true;
        });
        return true;
      });
    } else {
      return false;
    }
    return true;
  });
  for (const auto& [type, methods] : out.pools) {
    for (const auto& [method, pool] : methods) {
      if (pool >= out.slots.size()) in.fail();
    }
  }
}

void write_lost_sessions(Writer& out, const WorkerDeaths& deaths) {
  out.array(deaths.sessions.size());
  for (const WorkerTag session : deaths.sessions) out.uint(session.value);
}

void read_lost_sessions(Cursor& in, WorkerDeaths& out) {
  read_array(in, WorkerDeaths::kMax - 1, [&] {
    for (WorkerTag& session : out.sessions) session.value = in.uint();
  });
}

void encode(std::string& out, const Attached& attached) {
  Writer to(out);
  to.envelope(Kind::attached, 1);
  to.uint(attached.session.value);
}

Errc decode(const Envelope& in, Attached& out) {
  Cursor from = body_of(in, 1);
  out.session.value = from.uint();
  return from.error();
}

void encode_stop(std::string& out, const WorkerStop& stop) {
  Writer to(out);
  to.envelope(Kind::offer, stop.time || stop.unbounded ? 2 : 1);
  to.array(0);
  if (stop.time) return to.uint(static_cast<std::uint64_t>(stop.time->count()));
  if (stop.unbounded) to.boolean(true);
}

WorkerStop decode_stop(const Envelope& offer) {
  if (offer.body_items < 2) return {};
  Cursor from = body_of(offer, 2);
  from.skip();
  const std::uint64_t ms = std::min<std::uint64_t>(from.uint(), UINT32_MAX);
  if (!from.ok()) return {.unbounded = true};
  return {.time = std::chrono::milliseconds(ms)};
}

void encode_drain(std::string& out, bool last_host) {
  Writer to(out);
  to.envelope(Kind::drain, last_host ? 1 : 0);
  if (last_host) to.boolean(true);
}

void encode_goodbye(std::string& out, const StopLosses& lost) {
  Writer to(out);
  const bool has_replies = lost.replies > 0, has_tells = has_replies || lost.tells > 0;
  if (lost.states.empty() && !has_tells) return to.envelope(Kind::goodbye, 0);
  to.envelope(Kind::goodbye, 1U + (has_tells ? 1U : 0U) + (has_replies ? 1U : 0U));
  to.map(lost.states.size());
  for (const auto& [type, states] : lost.states) {
    to.str(type);
    to.uint(states);
  }
  if (has_tells) to.uint(lost.tells);
  if (has_replies) to.uint(lost.replies);
}

std::string encode_dead_letter(const store::OutboxMessage& message, Errc code,
                               std::string_view text) {
  constexpr std::size_t kIncludedBytesMax = std::size_t{512} << 10;
  std::string payload;
  std::string scratch;
  Writer out(payload);
  out.map(6);
  out.str("type");
  out.str(message.type);
  out.str("id");
  valid_utf8(message.id) ? out.str(message.id) : out.bin(message.id);
  out.str("method");
  out.str(message.method);
  out.str("payload");
  message.payload.size() <= kIncludedBytesMax ? out.bin(message.payload) : out.nil();
  out.str("error");
  out.str(error_info(code).name);
  out.str("text");
  out.str(clean_text(text, scratch));
  return payload;
}

}  // namespace shardbus::wire
