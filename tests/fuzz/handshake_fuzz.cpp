// What a peer can send before it has a session, and the answers: HELLO, WELCOME, REJECT,
// NO_SESSION, HERE, JOIN and JOIN_REFUSED. The input is one envelope.
#include <algorithm>
#include <set>
#include <string>

#include "base/hash.hpp"
#include "fuzz/fuzz.hpp"
#include "wire/codec.hpp"
#include "wire/fields.hpp"
#include "wire/text.hpp"

namespace shardbus::fuzz {
namespace {

using namespace wire;

std::set<Kind> accepted_kinds;

template <class T>
std::string encoded(const T& value, Kind kind) {
  std::string bytes;
  if constexpr (std::is_same_v<T, Reject>) {
    if (kind == Kind::no_session) encode_no_session(bytes, value.code, value.text);
  }
  if (bytes.empty()) encode(bytes, value);
  return bytes;
}

template <class T>
bool decodes_to(std::string_view bytes, const T& expected) {
  Envelope envelope;
  T value;
  return next_envelope(bytes, envelope) == Errc::ok && bytes.empty() &&
         decode(envelope, value) == Errc::ok && value == expected;
}

void check_text(std::string_view text, std::size_t limit) {
  require(text.size() <= limit && valid_utf8(text), "a text is UTF-8 within its limit");
}

void check_node(const NodeInfo& node) {
  require(is_node_name(node.name) && node.name.size() <= kNodeNameBytesMax, "a node has a name");
  require(node.key == node_key(node.name, node.incarnation), "a node's key is its own");
  for (const std::string* address : {&node.front, &node.peer, &node.gossip})
    check_text(*address, kEndpointBytesMax);
}

void check_types(const std::vector<HostedType>& types) {
  require(types.size() <= kTypesMax, "the number of types");
  for (const HostedType& type : types) {
    check_text(type.name, kTypeBytesMax);
    require(!type.name.empty(), "a type has a name");
    require(type.shard_count >= 1 && type.shard_count <= kShardCountMax, "a type's shard count");
  }
}

template <class Handshake>
Handshake without_features(Handshake value) {
  value.lifecycle = value.durable = value.transfer = value.pressure = value.calls = false;
  value.patches = value.workers = value.views = value.maps = value.clock = false;
  value.slots = value.close = value.enqueue = value.drop = false;
  return value;
}

template <class Handshake>
void check_features(const Handshake& value) {
  require(value.lifecycle || value == without_features(value), "every feature needs lifecycle");
}

void check_fields(const Hello& hello) {
  check_text(hello.cluster, kNodeNameBytesMax);
  check_text(hello.node.name, kNodeNameBytesMax);
  if (hello.role == Role::node) check_node(hello.node);
  require(hello.role == Role::node || hello.node.key == kNoNode, "only a node has a node key");
  require(hello.max_batch > 0, "a frame can carry an envelope");
  require(hello.behaviours.size() <= kTypesMax, "the number of behaviours");
  check_types(hello.types);
  check_features(hello);
}

void check_fields(const Welcome& welcome) {
  check_text(welcome.cluster, kNodeNameBytesMax);
  check_node(welcome.node);
  const SessionLimits& limits = welcome.limits;
  require(std::min({limits.frame_bytes, limits.batch, limits.id_bytes, limits.payload_bytes}) > 0,
          "no limit is zero");
  check_features(welcome);
}

void check_fields(const Reject& reject) {
  require(reject.code != 0, "a refusal has an error");
  check_text(reject.text, kTextBytesMax);
}

void check_fields(const Here& here) {
  check_text(here.cluster, kNodeNameBytesMax);
  check_node(here.node);
  const auto& members = here.side.members;
  require(members.size() <= kMembersMax && std::is_sorted(members.begin(), members.end()),
          "a side's members are sorted");
}

void check_fields(const ControlMessage& message) {
  if (const auto* refused = std::get_if<JoinRefused>(&message))
    return check_fields(Reject{refused->code, refused->text});
  const auto& join = std::get<JoinRequest>(message);
  check_text(join.cluster, kNodeNameBytesMax);
  check_node(join.node);
  check_types(join.hosts);
  require(join.settings.size() <= kSettingsMax, "the number of settings");
}

// A later release may add elements, keys and features.
template <class T>
void check_extensions(const std::string& bytes, const T& value) {
  std::string longer = bytes;
  if constexpr (std::is_same_v<T, ControlMessage>) {
    const auto* const join = std::get_if<JoinRequest>(&value);
    if (join != nullptr && join->maps.empty()) {  // its last element was left out
      longer += '\x90';
      ++longer[0];
    }
  }
  longer += "\x91\x01";
  ++longer[0];
  require(decodes_to(longer, value), "a further element is ignored");
  if constexpr (!std::is_same_v<T, ControlMessage>) {
    constexpr std::size_t kMapAt = 4;  // behind the array's head, kind, flags and correlation
    longer = bytes + "\xa3new\x91\x01";
    ++longer[kMapAt];
    require(decodes_to(longer, value), "an unknown key is ignored");
  }
  if constexpr (std::is_same_v<T, Hello> || std::is_same_v<T, Welcome>) {
    const T bare = without_features(value);
    longer = encoded(bare, Kind{}) + "\250features\x92\xa3new\247durable";
    ++longer[4];
    require(decodes_to(longer, bare), "unknown features, and any without lifecycle, are ignored");
  }
}

template <class T>
void check_as(const Envelope& envelope) {
  T value;
  const Errc error = within_budget(envelope.raw, [&] { return decode(envelope, value); });
  if (error != Errc::ok)
    return require(error == Errc::malformed || error == Errc::too_large, "a documented error");
  accepted_kinds.insert(envelope.kind);
  check_fields(value);
  if constexpr (std::is_same_v<T, Reject>) {
    if (envelope.kind == Kind::no_session) value.retry_after_ms = 0;  // it has no such field
  }
  const std::string bytes = encoded(value, envelope.kind);
  require(decodes_to(bytes, value), "every field survives encoding");
  check_extensions(bytes, value);
  std::string_view cut = envelope.raw.substr(0, envelope.raw.size() - 1);
  Envelope partial;
  require(next_envelope(cut, partial) == Errc::malformed, "a truncated envelope is refused");
}

}  // namespace

void check_input(std::string_view input) {
  Envelope envelope;
  if (input.empty() || next_envelope(input, envelope) != Errc::ok) return;
  const Kind kind = envelope.kind;
  if (kind == Kind::hello) check_as<Hello>(envelope);
  if (kind == Kind::welcome) check_as<Welcome>(envelope);
  if (kind == Kind::reject || kind == Kind::no_session) check_as<Reject>(envelope);
  if (kind == Kind::here) check_as<Here>(envelope);
  if (kind == Kind::join || kind == Kind::join_refused) check_as<ControlMessage>(envelope);
}

void check_reach() {
  require(accepted_kinds.size() == 7,
          "the inputs have a valid envelope of each of the seven kinds");
}

}  // namespace shardbus::fuzz
