// hello, welcome, reject, no_session, here: one map, because other languages write them by hand.
// The rest of a session is positional.
#include "wire/codec.hpp"
#include "wire/fields.hpp"
#include "wire/lifecycle_codec.hpp"
#include "wire/text.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::wire {
namespace {

constexpr std::string_view kRoleNames[] = {"node", "client", "worker"};

void read_role(Cursor& in, Role& out) {
  const std::string_view name = in.bytes(kTypeBytesMax);
  const auto* found = std::find(std::begin(kRoleNames), std::end(kRoleNames), name);
  if (found == std::end(kRoleNames)) return in.fail();
  out = static_cast<Role>(found - std::begin(kRoleNames));
}

// Of a Hello or a Welcome.
template <class Handshake>
constexpr std::pair<std::string_view, bool Handshake::*> kSessionFeatures[] = {
    {"lifecycle", &Handshake::lifecycle}, {"durable", &Handshake::durable},
    {"transfer", &Handshake::transfer},   {"pressure", &Handshake::pressure},
    {"calls", &Handshake::calls},         {"patches", &Handshake::patches},
    {"workers", &Handshake::workers},     {"views", &Handshake::views},
    {"maps", &Handshake::maps},           {"clock", &Handshake::clock},
    {"slots", &Handshake::slots},         {"close", &Handshake::close},
    {"enqueue", &Handshake::enqueue},     {"drop", &Handshake::drop}};

template <class Handshake>
void write_features(Writer& out, const Handshake& from) {
  out.str("features");
  out.array(static_cast<std::size_t>(std::ranges::count_if(
      kSessionFeatures<Handshake>, [&from](const auto& one) { return from.*one.second; })));
  for (const auto& [name, flag] : kSessionFeatures<Handshake>) {
    if (from.*flag) out.str(name);
  }
}

template <class Handshake>
void read_features(Cursor& in, Handshake& out) {
  for (std::uint32_t left = in.array(); left > 0 && in.ok(); --left) {
    const std::string_view feature = in.bytes(kTextBytesMax);
    for (const auto& [name, flag] : kSessionFeatures<Handshake>) out.*flag |= feature == name;
  }
  out.close = out.close && out.lifecycle;
  out.enqueue = out.enqueue && out.lifecycle;
  out.durable = out.durable && out.lifecycle;
  out.transfer = out.transfer && out.lifecycle;
  out.pressure = out.pressure && out.lifecycle;
  out.calls = out.calls && out.lifecycle;
  out.patches = out.patches && out.durable;
  out.drop = out.drop && out.durable;
  out.views = out.views && out.durable;
  out.workers = out.workers && out.lifecycle;
  out.maps = out.maps && out.lifecycle;
  out.slots = out.slots && out.calls && out.workers;
  out.clock = out.clock && out.lifecycle;
}

void read_side(Cursor& in, ClusterSide& out) {
  read_array(in, 3, [&] {
    read_keys(in, out.members, kMembersMax);
    out.quorum = in.boolean();
    out.oldest = in.uint();
  });
  if (out.members.empty() || !std::ranges::is_sorted(out.members)) in.fail();
}

struct HelloSeen {
  bool version = false, role = false, node = false;
};

void read_hello_version(Cursor& in, Hello& out) {
  read_array(in, 2, [&] {
    out.major = in.narrow<std::uint16_t>();
    out.minor = in.narrow<std::uint16_t>();
  });
}

bool read_hello_identity(Cursor& in, std::string_view key, Hello& out, HelloSeen& seen) {
  if (key == "version") {
    seen.version = true;
    read_hello_version(in, out);
  } else if (key == "role") {
    seen.role = true;
    read_role(in, out.role);
  } else if (key == "node") {
    seen.node = true;
    read_node(in, out.node);
  } else if (key == "cluster") {
    read_string(in, kNodeNameBytesMax, out.cluster);
  } else if (key == "sender") {
    out.sender = in.uint();
  } else if (key == "to") {
    out.to = NodeKey{in.uint()};
  } else {
    return false;
  }
  return true;
}

bool read_hello_wish(Cursor& in, std::string_view key, Hello& out) {
  if (key == "types") {
    read_types(in, out.types);
  } else if (key == "max_batch") {
    out.max_batch = in.narrow<std::uint32_t>();
    if (out.max_batch == 0) in.fail();
  } else if (key == "features") {
    read_features(in, out);
  } else if (key == "behaviours") {
    read_behaviours(in, out.behaviours);
  } else if (key == "process") {
    read_process(in, out.process);
  } else if (key == "addresses") {
    out.addresses = in.narrow<std::uint32_t>();
  } else if (key == "stopping") {
    out.stopping = in.boolean();
  } else if (key == "table") {
    out.wants_table = in.boolean();
  } else if (key == "credit") {
    read_credit(in, out.credit);
  } else {
    return false;
  }
  return true;
}

// Zero would stop the session from carrying anything, so a limit of zero is malformed.
void read_limit(Cursor& in, std::uint32_t& out) {
  out = in.narrow<std::uint32_t>();
  if (out == 0) in.fail();
}

void read_limits(Cursor& in, SessionLimits& out) {
  read_map(in, [&](std::string_view key) {
    if (key == "frame_bytes") {
      read_limit(in, out.frame_bytes);
    } else if (key == "batch") {
      read_limit(in, out.batch);
    } else if (key == "id_bytes") {
      read_limit(in, out.id_bytes);
    } else if (key == "payload_bytes") {
      read_limit(in, out.payload_bytes);
    } else {
      return false;
    }
    return true;
  });
}

void write_limits(Writer& out, const SessionLimits& limits) {
  out.map(4);
  out.str("frame_bytes");
  out.uint(limits.frame_bytes);
  out.str("batch");
  out.uint(limits.batch);
  out.str("id_bytes");
  out.uint(limits.id_bytes);
  out.str("payload_bytes");
  out.uint(limits.payload_bytes);
}

struct WelcomeSeen {
  bool session = false, node = false, credit = false;
};

bool read_welcome_key(Cursor& in, std::string_view key, Welcome& out, WelcomeSeen& seen) {
  if (key == "session") {
    seen.session = true;
    out.session = in.uint();
  } else if (key == "node") {
    seen.node = true;
    read_node(in, out.node);
  } else if (key == "cluster") {
    read_string(in, kNodeNameBytesMax, out.cluster);
  } else if (key == "cluster_id") {
    out.cluster_id = in.uint();
  } else if (key == "credit") {
    seen.credit = true;
    read_credit(in, out.credit);
  } else if (key == "limits") {
    read_limits(in, out.limits);
  } else if (key == "features") {
    read_features(in, out);
  } else if (key == "ping_ms") {
    out.ping_ms = in.narrow<std::uint32_t>();
  } else if (key == "worker_lease_ms") {
    out.worker_lease_ms = in.narrow<std::uint32_t>();
  } else if (key == "durable_types") {
    read_list(in, Welcome::kDurableTypesMax, out.durable_types,
              [&in](std::string& type) { read_type(in, type); });
  } else {
    return false;
  }
  return true;
}

void write_refusal(Writer& out, std::uint16_t code, std::string_view text) {
  std::string scratch;
  out.str("code");
  out.uint(code);
  out.str("text");
  out.str(clean_text(text, scratch));
}

}  // namespace

void encode(std::string& out, const Hello& hello) {
  Writer to(out);
  const bool is_node = hello.role == Role::node;
  const bool described = hello.process != WorkerProcess{};
  to.envelope(Kind::hello, 1);
  to.map((hello.to == kNoNode ? 9U : 10U) + (hello.lifecycle ? 1U : 0U) +
         (hello.behaviours.empty() ? 0U : 1U) + (described ? 1U : 0U) +
         (hello.addresses > 0 ? 1U : 0U) + (hello.stopping ? 1U : 0U));
  to.str("version");
  to.array(2);
  to.uint(hello.major);
  to.uint(hello.minor);
  to.str("cluster");
  to.str(hello.cluster);
  to.str("role");
  to.str(kRoleNames[static_cast<std::size_t>(hello.role)]);
  to.str(is_node ? "node" : "name");
  is_node ? write_node(to, hello.node) : to.str(hello.node.name);
  to.str("sender");
  to.uint(hello.sender);
  to.str("types");
  write_types(to, hello.types);
  to.str("max_batch");
  to.uint(hello.max_batch);
  to.str("table");
  to.boolean(hello.wants_table);
  to.str("credit");
  write_credit(to, hello.credit);
  if (hello.lifecycle) write_features(to, hello);
  if (hello.addresses > 0) {
    to.str("addresses");
    to.uint(hello.addresses);
  }
  if (hello.stopping) {
    to.str("stopping");
    to.boolean(true);
  }
  if (described) {
    to.str("process");
    write_process(to, hello.process);
  }
  if (!hello.behaviours.empty()) {
    to.str("behaviours");
    write_behaviours(to, hello.behaviours);
  }
  if (hello.to == kNoNode) return;
  to.str("to");
  to.uint(hello.to.value);
}

Errc decode(const Envelope& in, Hello& out) {
  out = Hello{};
  HelloSeen seen;
  std::string label;
  Cursor from = body_of(in, 1);
  read_map(from, [&](std::string_view key) {
    if (key == "name") {
      read_string(from, kNodeNameBytesMax, label);
      return true;
    }
    return read_hello_identity(from, key, out, seen) || read_hello_wish(from, key, out);
  });
  if (!from.ok()) return from.error();
  const bool is_node = out.role == Role::node;
  if (!seen.version || !seen.role || is_node != seen.node) return Errc::malformed;
  if (!is_node) out.node.name = label;
  return Errc::ok;
}

void encode(std::string& out, const Welcome& welcome) {
  Writer to(out);
  to.envelope(Kind::welcome, 1);
  to.map((welcome.worker_lease_ms == 0 ? 7U : 8U) + (welcome.lifecycle ? 1U : 0U) +
         (welcome.durable_types.empty() ? 0U : 1U));
  to.str("session");
  to.uint(welcome.session);
  to.str("node");
  write_node(to, welcome.node);
  to.str("cluster");
  to.str(welcome.cluster);
  to.str("cluster_id");
  to.uint(welcome.cluster_id);
  to.str("credit");
  write_credit(to, welcome.credit);
  to.str("limits");
  write_limits(to, welcome.limits);
  to.str("ping_ms");
  to.uint(welcome.ping_ms);
  if (welcome.lifecycle) write_features(to, welcome);
  if (!welcome.durable_types.empty()) {
    to.str("durable_types");
    to.array(welcome.durable_types.size());
    for (const std::string& type : welcome.durable_types) to.str(type);
  }
  if (welcome.worker_lease_ms == 0) return;
  to.str("worker_lease_ms");
  to.uint(welcome.worker_lease_ms);
}

Errc decode(const Envelope& in, Welcome& out) {
  out = Welcome{};
  out.limits = {kFrameBytesMax, kBatchMax, kEntityIdBytesMax, kPayloadBytesMax};
  WelcomeSeen seen;
  Cursor from = body_of(in, 1);
  read_map(from, [&](std::string_view key) { return read_welcome_key(from, key, out, seen); });
  if (!from.ok()) return from.error();
  return seen.session && seen.node && seen.credit ? Errc::ok : Errc::malformed;
}

void encode(std::string& out, const Reject& reject) {
  Writer to(out);
  to.envelope(Kind::reject, 1);
  to.map(3);
  write_refusal(to, reject.code, reject.text);
  to.str("retry_after_ms");
  to.uint(reject.retry_after_ms);
}

void encode_no_session(std::string& out, std::uint16_t code, std::string_view text) {
  Writer to(out);
  to.envelope(Kind::no_session, 1);
  to.map(2);
  write_refusal(to, code, text);
}

Errc decode(const Envelope& in, Reject& out) {
  out = Reject{};
  Cursor from = body_of(in, 1);
  read_map(from, [&](std::string_view key) {
    if (key == "code") {
      out.code = read_code(from);
    } else if (key == "text") {
      read_string(from, kTextBytesMax, out.text);
    } else if (key == "retry_after_ms") {
      out.retry_after_ms = from.narrow<std::uint32_t>();
    } else {
      return false;
    }
    return true;
  });
  if (from.ok() && out.code == 0) from.fail();
  return from.error();
}

void encode(std::string& out, const Here& here) {
  Writer to(out);
  to.envelope(Kind::here, 1);
  to.map(here.side.members.empty() ? 3 : 4);
  to.str("cluster");
  to.str(here.cluster);
  to.str("cluster_id");
  to.uint(here.cluster_id);
  to.str("node");
  write_node(to, here.node);
  if (here.side.members.empty()) return;
  to.str("side");
  to.array(3);
  write_keys(to, here.side.members);
  to.boolean(here.side.quorum);
  to.uint(here.side.oldest);
}

Errc decode(const Envelope& in, Here& out) {
  out = Here{};
  bool seen_node = false;
  Cursor from = body_of(in, 1);
  read_map(from, [&](std::string_view key) {
    if (key == "cluster") {
      read_string(from, kNodeNameBytesMax, out.cluster);
    } else if (key == "cluster_id") {
      out.cluster_id = from.uint();
    } else if (key == "node") {
      seen_node = true;
      read_node(from, out.node);
    } else if (key == "side") {
      read_side(from, out.side);
    } else {
      return false;
    }
    return true;
  });
  if (from.ok() && !seen_node) from.fail();
  return from.error();
}

void encode_empty(std::string& out, Kind kind) {
  Writer(out).envelope(kind, 0);
}

void encode(std::string& out, const Credit& credit) {
  Writer to(out);
  to.envelope(Kind::credit, 2);
  to.uint(credit.envelopes);
  to.uint(credit.bytes);
}

Errc decode(const Envelope& in, Credit& out) {
  Cursor from = body_of(in, 2);
  out.envelopes = from.uint();
  out.bytes = from.uint();
  return from.error();
}

void encode(std::string& out, const Link& link) {
  Writer to(out);
  to.envelope(Kind::link, 2);
  to.uint(link.session);
  to.uint(link.sequence);
}

Errc decode(const Envelope& in, Link& out) {
  Cursor from = body_of(in, 2);
  out.session = from.uint();
  out.sequence = from.uint();
  return from.error();
}

}  // namespace shardbus::wire
