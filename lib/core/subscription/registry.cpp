#include "core/subscription/registry.hpp"

#include <utility>

#include "base/hash.hpp"
#include "wire/fields.hpp"

namespace shardbus::subscription {
namespace {

constexpr std::uint32_t kRequiredElements = 14, kStartElements = 17, kSubscriptionElements = 18;

std::map<std::uint64_t, std::uint64_t> read_by_database(wire::Cursor& in) {
  std::map<std::uint64_t, std::uint64_t> values;
  for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
    const std::uint64_t database = in.uint();
    values[database] = in.uint();
  }
  return values;
}

void write_by_database(wire::Writer& out, const std::map<std::uint64_t, std::uint64_t>& values) {
  out.map(values.size());
  for (const auto& [database, value] : values) {
    out.uint(database);
    out.uint(value);
  }
}

void read_subscription(wire::Cursor& in, Subscription& one) {
  const std::uint32_t elements = in.array();
  if (elements < kRequiredElements) return in.fail();
  one.receiver = in.text(wire::kTypeBytesMax);
  one.source = in.text(wire::kTypeBytesMax);
  one.spec.method = in.text(wire::kMethodBytesMax);
  one.spec.after = static_cast<SubscriptionSpec::After>(in.uint(2));
  if (!in.take_nil()) one.spec.to = in.bytes(wire::kEntityIdBytesMax);
  one.spec.buckets = in.narrow<std::uint32_t>();
  one.spec.on_notice = in.text(wire::kMethodBytesMax);
  one.since_ms = static_cast<std::int64_t>(in.uint());
  one.generation = in.uint();
  one.sweeps = in.uint();
  if (!in.take_nil()) one.sweep_from = in.bytes(wire::kEntityIdBytesMax + 1);
  one.paused = in.boolean();
  one.removed = in.boolean();
  one.epoch = in.uint(UINT64_MAX);
  one.confirmed = elements > kRequiredElements && in.boolean();
  one.has_origins = elements > kRequiredElements + 1 && in.uint(2) == 1;
  if (elements >= kStartElements && !in.take_nil()) one.start = in.uint(UINT64_MAX);
  if (elements < kSubscriptionElements) return;
  if (!in.take_nil()) one.custody = in.uint(UINT64_MAX);
  in.skip(elements - kSubscriptionElements);
}

void write_subscription(wire::Writer& out, const Subscription& one) {
  out.array(kSubscriptionElements);
  out.str(one.receiver);
  out.str(one.source);
  out.str(one.spec.method);
  out.uint(static_cast<std::uint64_t>(one.spec.after));
  one.spec.to ? out.bin(*one.spec.to) : out.nil();
  out.uint(one.spec.buckets);
  out.str(one.spec.on_notice);
  out.uint(static_cast<std::uint64_t>(one.since_ms));
  out.uint(one.generation);
  out.uint(one.sweeps);
  one.sweep_from ? out.bin(*one.sweep_from) : out.nil();
  out.boolean(one.paused);
  out.boolean(one.removed);
  out.uint(one.epoch);
  out.boolean(one.confirmed);
  out.uint(one.has_origins ? 1 : 0);
  one.start ? out.uint(*one.start) : out.nil();
  one.custody ? out.uint(*one.custody) : out.nil();
}

bool knows_all(const std::vector<DatabaseServer>& servers) {
  return std::ranges::count(servers, 0U, &DatabaseServer::run) == 0;
}

}  // namespace

std::string Subscription::receiver_of(const std::string& source_id) const {
  if (spec.buckets == 0) return spec.to.value_or(source_id);
  return std::to_string(shard_of(source_id, spec.buckets).value);
}

void Subscription::begin_sweep() {
  ++sweeps;
  sweep_from.emplace();
}

void Subscription::end_sweep() {
  sweep_from.reset();
  has_origins = true;
}

void Subscription::doubt_origins() {
  has_origins = false;
}

// A restored registry has forgotten generations that cursors in other databases still have.
void Subscription::replay(std::int64_t now_ms) {
  generation =
      std::max(generation + 1, static_cast<std::uint64_t>(std::max<std::int64_t>(now_ms, 0)));
  begin_sweep();
}

// A new subscription has no epoch, and sweeps anyway. A former owner may still note an old one.
void Subscription::note_epoch(std::uint64_t granted) {
  if (epoch != 0 && granted > epoch + 1) begin_sweep();
  epoch = std::max(epoch, granted);
}

Result<Registry> Registry::decode(std::string_view bytes) {
  Registry registry;
  wire::Cursor in(bytes);
  const std::uint32_t elements = in.array();
  if (elements < 2) in.fail();
  wire::read_list(in, kSubscriptionsMax, registry.all_, [&](Subscription& one) {
    one.number = static_cast<std::uint32_t>(registry.all_.size());
    read_subscription(in, one);
  });
  registry.runs_ = read_by_database(in);
  if (elements > 2) {
    registry.timelines_ = read_by_database(in);
    in.skip(elements - 3);
  }
  if (in.ok() && in.remaining() == 0) return registry;
  return Status(Errc::store_corrupt,
                "the stored list of subscriptions is unreadable; restore it from a backup");
}

std::string Registry::encode() const {
  std::string bytes;
  wire::Writer out(bytes);
  out.array(3);
  out.array(all_.size());
  for (const Subscription& one : all_) write_subscription(out, one);
  write_by_database(out, runs_);
  write_by_database(out, timelines_);
  return bytes;
}

const Subscription* Registry::find(std::string_view receiver, std::string_view source) const {
  const auto found = std::ranges::find_if(all_, [&](const Subscription& one) {
    return one.receiver == receiver && one.source == source;
  });
  return found == all_.end() ? nullptr : &*found;
}

Subscription* Registry::find(std::string_view receiver, std::string_view source) {
  const Subscription* const found = std::as_const(*this).find(receiver, source);
  return found == nullptr ? nullptr : &all_[found->number - 1];
}

Subscription* Registry::find_live(std::string_view receiver, std::string_view source) {
  Subscription* const found = find(receiver, source);
  return found == nullptr || found->removed ? nullptr : found;
}

Status Registry::declare(const std::string& receiver, const std::string& source,
                         const SubscriptionSpec& spec, std::int64_t now_ms) {
  const Subscription* const known = find(receiver, source);
  if (known == nullptr && all_.size() == kSubscriptionsMax)
    return {Errc::exhausted, "the cluster has had 1023 subscriptions; reuse one"};
  if (known == nullptr)
    all_.push_back({static_cast<std::uint32_t>(all_.size() + 1), receiver, source});
  Subscription& one = known == nullptr ? all_.back() : all_[known->number - 1];
  const bool is_new = known == nullptr || std::exchange(one.removed, false);
  // Its receivers keep what they have had since then, so a replay must go back as far.
  const bool keeps_start = known != nullptr && one.spec.after == SubscriptionSpec::After::now;
  if (is_new) {
    // An earlier event may have been written in this very millisecond.
    if (!keeps_start) one.since_ms = std::max<std::int64_t>(now_ms + 1, 0);
    one.paused = one.confirmed = false;
    one.epoch = 0;
  }
  const bool changes_after = one.spec.after != spec.after;
  if (changes_after) one.doubt_origins();
  if (changes_after && is_new) one.start.reset();  // its host waits for the confirmation anyway
  if (is_new || changes_after || one.spec.to != spec.to || one.spec.buckets != spec.buckets)
    one.begin_sweep();
  one.spec = spec;
  return {};
}

void Registry::note_servers(const std::vector<DatabaseServer>& servers) {
  if (all_.empty()) return;
  const bool may_have_lost = has_diverged(servers);
  const auto former_runs = runs_;
  if (knows_all(servers)) {
    runs_.clear();
    timelines_.clear();
  }
  for (const DatabaseServer& one : servers) {
    if (one.run == 0) continue;
    runs_[one.database] = one.run;
    timelines_[one.database] = one.timeline;
  }
  if (may_have_lost) std::ranges::for_each(all_, &Subscription::doubt_origins);
  if (may_have_lost || runs_ != former_runs) sweep_all();
}

// A database that has gone may have been restored before its shards were moved away.
bool Registry::has_diverged(const std::vector<DatabaseServer>& servers) const {
  return std::ranges::any_of(timelines_, [&servers](const auto& noted) {
    const auto found = std::ranges::find(servers, noted.first, &DatabaseServer::database);
    if (found == servers.end()) return knows_all(servers);
    return found->run != 0 && found->timeline != noted.second;
  });
}

void Registry::note_older_member() {
  const auto has_swept = [](const Subscription& one) {
    return !one.removed && one.sweep_from != "";
  };
  if (std::ranges::any_of(all_, has_swept)) sweep_all();
}

void Registry::sweep_all() {
  for (Subscription& one : all_) {
    if (!one.removed) one.begin_sweep();
  }
}

}  // namespace shardbus::subscription
