// Samples of what only nodes say to each other.
#include "vectors/sample_values.hpp"
#include "vectors/samples.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::test {
namespace {

using wire::Kind;

const ShardName kShard{"cart", ShardId{3}};

auto control(ControlMessage value) {
  return encoded(std::move(value));
}

Digest sample_digest() {
  const NodeInfo a = node_a(), b = node_b();
  Digest digest;
  digest.cluster = "shop";
  digest.cluster_id = 1234567890123;
  digest.from = a;
  digest.number = 77;
  digest.vote = {Term{3}, a.key, 76};
  digest.resigned = Term{1};
  digest.set = {{Term{3}, a.key, 2},
                {{a, MemberState::up, 1}, {b, MemberState::joining, 2}},
                {a.key},
                false,
                true,
                {node_key("node-d", 2)}};
  digest.unreachable = {b.key};
  digest.dead = {node_key("node-c", 5)};
  digest.hosts = {{"cart", 256}, {"counter", 16}};
  digest.table = {Term{3}, a.key, 12};
  digest.table_hash = 987654321;
  digest.load = 128;
  digest.leaving = true;
  return digest;
}

void add_commands(Samples& samples) {
  const NodeKey a = node_a().key, b = node_b().key;
  samples.add("begin", control(BeginHandoff{kShard, sample_generation(6), b}));
  samples.add("prepare", control(PrepareHandoff{kShard, sample_generation(6), a}));
  samples.add("freeze", control(FreezeShard{kShard, sample_generation(6), a}));
  samples.add("rehome",
              control(RehomeShard{kShard, 256, sample_generation(7), sample_generation(6)}));
  for (const auto& [name, kind] : {std::pair{"answer: owned", RegionAnswerKind::owned},
                                   {"answer: frozen", RegionAnswerKind::frozen}}) {
    samples.add(name, control(RegionAnswer{kind, kShard, sample_generation(6), b}));
  }
}

void add_reports(Samples& samples) {
  const NodeKey a = node_a().key, b = node_b().key;
  samples.add("report_request", control(ReportRequest{Term{4}, a}));
  RegionReport report{Term{4}, a, b, {}};
  report.shards = {
      {{"cart", ShardId{0}}, 256, RegionState::owner, sample_generation(1), kNoNode},
      {{"cart", ShardId{3}}, 256, RegionState::sending, sample_generation(6), a},
      {{"cart", ShardId{4}}, 256, RegionState::forward, sample_generation(7), a},
      {{"cart", ShardId{5}}, 256, RegionState::incoming, sample_generation(8), a},
      {{"user", ShardId{1}}, 64, RegionState::frozen, {Term{2}, b, 1}, kNoNode},
  };
  samples.add("report", control(report));
  samples.add("report: nothing to report", control(RegionReport{Term{4}, a, b, {}}));
}

}  // namespace

void add_handoff_samples(Samples& samples) {
  const Generation generation = sample_generation(6);
  samples.file("handoff");
  samples.add("stream_start",
              encoded(wire::StreamStart{
                  kShard, 256, generation, {{node_a().key.value, sample_generation()}, {99, {}}}}));
  samples.add("stream_state",
              encoded(wire::StreamState{kShard, generation, 1, "cart-42", "\x81\xa1n\x03"}));
  std::string inner;
  wire::encode(inner, sample_tell());
  samples.add("stream_message", [&](std::string& out) {
    wire::encode(out, wire::StreamMessage{kShard, generation, 2, 99, inner, {}});
  });
  const wire::Fence fence{kShard, 21, 99, generation, node_b().key, {}};
  samples.add("stream_fence",
              encoded(wire::StreamFence{kShard, generation, 3, node_a().key, fence, generation}));
  const wire::StreamEnd end{kShard, generation, 4, kNoNode};
  samples.add("stream_end", [&](std::string& out) { wire::encode(out, end, Kind::stream_end); });
  const wire::StreamEnd reported{kShard, generation, 4, kNoNode, 200, 3};
  samples.add("stream_end_reported",
              [&](std::string& out) { wire::encode(out, reported, Kind::stream_end); });
  const wire::StreamEnd ack{kShard, generation, 4, node_b().key};
  samples.add("stream_ack", [&](std::string& out) { wire::encode(out, ack, Kind::stream_ack); });
}

static void add_partition_samples(Samples& samples, AllocationTable table) {
  const NodeKey a = node_a().key;
  TypeTable& rows = table.types.front();
  const ShardId half{rows.shard_count}, root{1};
  const TableEntry entry{a, sample_generation(8)};
  rows.entries.push_back(entry);
  rows.map = {1, {{half, root, root, 1}}};
  rows.unsettled = {root, half};
  const TypeMap type{rows.name, rows.shard_count, rows.map};
  const Generation ticket = sample_generation(9);
  samples.add("partition", control(PartitionCommand{
                               PartitionCommand::Step::change, ticket, type, {root, half}, entry}));
  samples.add("partitioned", control(PartitionAnswer{ticket, a, {rows.name, rows.shard_count}}));
  samples.add("partitioned: stored map", control(PartitionAnswer{{}, a, type}));
  samples.add("heartbeat", encoded(Heartbeat{a, 300, 17, 300, 180}));
  samples.add("table_part: split", control(TablePart{table}));
  TableDelta delta{{Term{3}, a, 12}, {Term{3}, a, 13}, {}};
  delta.changes = {{{rows.name, half}, rows.shard_count, entry, Cause::split}};
  delta.maps = {type};
  samples.add("table_delta: split", control(delta));
  samples.add("report: split", control(RegionReport{Term{3}, a, a, {}, {type}}));
  samples.add("report: tells wait", control(RegionReport{Term{3}, a, a, {}, {}, {rows.name}}));
  samples.add("report: unserved",
              control(RegionReport{Term{3}, a, a, {}, {}, {}, {{kShard, node_b().key}}}));
  samples.add("partition: patient",
              control(PartitionCommand{
                  PartitionCommand::Step::change, ticket, type, {root, half}, entry, true}));
  samples.add("join: stored map", control(JoinRequest{"shop", node_b(), {}, {}, {type}}));
}

void add_control_samples(Samples& samples, const AllocationTable& table) {
  const NodeKey a = node_a().key, b = node_b().key;
  samples.file("control");
  add_commands(samples);
  add_reports(samples);
  samples.add("join", control(JoinRequest{
                          "shop", node_b(), {{"cart", 256}}, {{"downing", "keep-majority"}}}));
  samples.add("join_refused", control(JoinRefused{static_cast<std::uint16_t>(Errc::config_mismatch),
                                                  "type cart: 256 shards here, 64 there"}));
  samples.add("table_pull", control(TablePull{{Term{3}, a, 11}}));
  samples.add("table_pull: nothing yet", control(TablePull{}));
  samples.add("table_part", control(TablePart{table}));
  AllocationTable ordered = table;
  ordered.orders = {{"a"}, {"b"}, true, {{kShard, "c"}}};
  samples.add("table_part: orders", control(TablePart{ordered}));
  samples.add("down", control(DownRequest{b}));
  samples.add("digest", control(sample_digest()));
  Digest stopping = sample_digest();
  stopping.stop.stage = StopStage::working;
  samples.add("digest: stop", control(stopping));
  stopping.stop = {StopStage::working, {"cart"}};
  samples.add("digest: served", control(stopping));
  samples.add("work_probe",
              encoded(WorkProbe{7, {1500, 0}, true, false, true, false, {"cart"}, {"user"}, true}));
  samples.add("work_report",
              encoded(WorkReport{7, {1500, 2}, true, 900, 40, false, {"cart"}, {"user"}, 12, 800}));
  samples.add("attached", encoded(wire::Attached{{0x1234'5678'9abd}}));
  Digest alone;
  alone.cluster = "shop";
  alone.from = node_a();
  samples.add("digest: alone", control(alone));
  alone.hosts = {{"cart", 256, {"weighted", "", false}}};
  alone.traits = {"north", {"batch", "web"}, 4, "1.2.3"};
  samples.add("digest: traits", control(alone));
  alone.hosts = {{"cart", 256, {.strategy = "load-aware", .rebalance = {true, 1, 0, 40, 30, 10}}}};
  alone.busy = BusyReport{{{"cart", {{17, 250'000}, {3, 90}}}, {"user", {{0, 1200}}}}, 35};
  samples.add("digest: busy", control(alone));
  TableDelta delta{{Term{3}, a, 12}, {Term{3}, a, 13}, {}};
  delta.changes = {{kShard, 256, {b, sample_generation(7)}}, {{"user", ShardId{0}}, 64, {}}};
  samples.add("table_delta", control(delta));
  delta.changes.front().cause = Cause::ordered;
  delta.changes.front().actor = "alice";
  delta.new_orders = true;
  delta.orders = ordered.orders;
  samples.add("table_delta: orders", control(delta));
  add_partition_samples(samples, table);
}

}  // namespace shardbus::test
