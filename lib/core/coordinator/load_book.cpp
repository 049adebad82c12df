#include "core/coordinator/load_book.hpp"

#include <algorithm>
#include <utility>

#include "base/model/features.hpp"

namespace shardbus::coordinator {
namespace {

constexpr double kSecondsPerMicro = 1e-6;
constexpr Duration kReportStale = std::chrono::seconds(5);
// Before the first decision: long enough to see that nothing is going on, or what is.
constexpr Duration kWarmUpIdle = std::chrono::seconds(2);
constexpr Duration kWarmUpBusy = std::chrono::seconds(6);
constexpr std::size_t kTotalsKept = 10;
// Less than this for each node is mostly noise, unless it adds up to kSignificantTotal.
constexpr double kSignificantMean = 0.02;
constexpr double kSignificantTotal = 0.5;

// Of the type, and of all else on the nodes of `view`.
double total_load(const PlacementSnapshot& view) {
  double total = 0;
  for (const PlacementNode& node : view.nodes) total += node.busy;
  for (const double load : view.load.shards) total += load;
  return total;
}

// A type that is not load-aware itself gets the longest of those that are.
std::uint32_t smoothing_of(const std::vector<Peer>& peers, const std::string& type) {
  std::uint32_t longest = 1;
  for (const Peer& peer : peers) {
    for (const HostedType& hosted : peer.hosts) {
      if (hosted.placement.strategy != kLoadAware && !has_autopilot(peer.traits)) continue;
      const std::uint32_t seconds = hosted.placement.rebalance.load_smoothing_seconds;
      if (hosted.name == type) return seconds;
      longest = std::max(longest, seconds);
    }
  }
  return longest;
}

const PlacementNode* lacks_feature(const PlacementSnapshot& view) {
  for (const PlacementNode& node : view.nodes) {
    if (std::ranges::count(node.traits.features, kLoadFeature) == 0) return &node;
  }
  return nullptr;
}

}  // namespace

// The plain mean until there are enough samples, so that the start at zero leaves no trace.
void LoadBook::Estimate::add(double sample, double seconds) {
  samples = std::min(samples + 1, kLoadSmoothingMax);
  fresh = std::min(fresh + 1, kLoadSmoothingMax);
  latest = sample;
  value += (sample - value) / std::min<double>(samples, seconds);
}

// One stalled handler can look like seconds of work. So a report counts for at most twice the
// highest of the last ones, which delays a real rise by one report.
double LoadBook::damp(Reporter& reporter, const BusyReport& report) {
  auto micros = static_cast<double>(report.unlisted);
  for (const TypeBusy& type : report.types) {
    for (const ShardBusy& shard : type.shards) micros += static_cast<double>(shard.micros);
  }
  const double total = micros * kSecondsPerMicro;
  std::deque<double>& totals = reporter.totals;
  const double most =
      totals.empty() ? total : std::max(2 * *std::ranges::max_element(totals), kSignificantMean);
  totals.push_back(total);
  if (totals.size() > kTotalsKept) totals.pop_front();
  return total > most ? most / total : 1;
}

void LoadBook::note(Time now, const Busy& input, const std::vector<Peer>& peers,
                    const Holdings& holdings) {
  if (since_ == kNever || now - last_ > kReportStale) since_ = now;
  last_ = now;
  std::erase_if(reporters_, [&](const auto& one) {
    return std::ranges::find(peers, one.first, &Peer::key) == peers.end();
  });
  Reporter& reporter = reporters_[input.node];
  reporter.heard = now;
  const double scale = damp(reporter, input.report) * kSecondsPerMicro;
  reporter.unlisted.add(static_cast<double>(input.report.unlisted) * scale,
                        smoothing_of(peers, {}));
  for (const auto& [name, holders] : holdings) {
    const ShardBusy idle;
    std::vector<const ShardBusy*> samples(holders.size(), &idle);
    const auto listed = std::ranges::find(input.report.types, name, &TypeBusy::type);
    for (std::size_t i = 0; listed != input.report.types.end() && i < listed->shards.size(); ++i) {
      const ShardBusy& one = listed->shards[i];
      if (one.shard < samples.size()) samples[one.shard] = &one;
    }
    std::vector<Estimate>& estimates = shards_[name];
    estimates.resize(holders.size());
    const double seconds = smoothing_of(peers, name);
    for (std::size_t i = 0; i < holders.size(); ++i) {
      if (holders[i].node != input.node || holders[i].moving) continue;
      // A new owner's first report is of a part of the second only.
      const bool whole = std::exchange(estimates[i].measured_on, input.node) == input.node;
      if (!whole) continue;
      estimates[i].add(static_cast<double>(samples[i]->micros) * scale, seconds);
      estimates[i].key = samples[i]->key;
      estimates[i].key_share = samples[i]->key_permille / 1000.0;
    }
  }
}

void LoadBook::forget(const std::string& type, std::size_t shard) {
  const auto found = shards_.find(type);
  if (found != shards_.end() && shard < found->second.size()) found->second[shard] = {};
}

void LoadBook::transfer(const MapChange& change) {
  std::vector<Estimate>& all = shards_[change.type];
  all.resize(std::max<std::size_t>({all.size(), change.from.value + 1, change.to.value + 1}));
  Estimate& from = all[change.from.value];
  Estimate& to = all[change.to.value];
  if (change.kind == OrderKind::split || change.kind == OrderKind::isolate) to = {};
  double moved = from.value;
  if (change.kind == OrderKind::split) moved /= 2;
  if (change.kind == OrderKind::isolate) moved *= from.key == change.key ? from.key_share : 0;
  const auto guess = [](double busy) { return Estimate{busy, busy, 1}; };
  from = guess(from.value - moved);
  to = guess(to.value + moved);
}

LoadBook::Estimate LoadBook::estimate(const std::string& type, std::size_t shard) const {
  const auto found = shards_.find(type);
  return found != shards_.end() && shard < found->second.size() ? found->second[shard] : Estimate{};
}

double LoadBook::of_shard(const std::string& type, std::size_t shard) const {
  const auto found = shards_.find(type);
  return found != shards_.end() && shard < found->second.size() ? found->second[shard].value : 0;
}

std::map<NodeKey, double> LoadBook::of_nodes(const Holdings& holdings,
                                             const std::string& except) const {
  std::map<NodeKey, double> loads;
  for (const auto& [node, reporter] : reporters_) loads[node] = reporter.unlisted.value;
  for (const auto& [name, estimates] : shards_) {
    const auto holders = holdings.find(name);
    if (name == except || holders == holdings.end()) continue;
    for (std::size_t i = 0; i < std::min(estimates.size(), holders->second.size()); ++i) {
      loads[holders->second[i].node] += estimates[i].value;
    }
  }
  return loads;
}

// Without reports an uneven number of shards may be just right, so it is left alone.
bool LoadBook::pending(Time now, const PlacementSnapshot& view) const {
  const bool all_heard = std::ranges::all_of(view.nodes, [&](const PlacementNode& node) {
    const auto found = reporters_.find(node.key);
    return found != reporters_.end() && now - found->second.heard <= kReportStale;
  });
  if (!all_heard || since_ == kNever) return true;
  return now - since_ < (total_load(view) < kSignificantMean / 2 ? kWarmUpIdle : kWarmUpBusy);
}

void LoadBook::describe(Time now, const Holdings& holdings, PlacementSnapshot& view) const {
  const bool was_significant = std::exchange(view.load.significant, false);
  if (lacks_feature(view) != nullptr) return;
  std::map<NodeKey, double> others = of_nodes(holdings, view.type);
  for (PlacementNode& node : view.nodes) node.busy = others[node.key];
  view.load.shards.resize(view.owners.size());
  for (std::size_t i = 0; i < view.owners.size(); ++i) {
    const bool absent = view.owners[i] == kNoNode && view.fixed[i];
    view.load.shards[i] = absent ? 0 : of_shard(view.type, i);
  }
  view.load.pending = pending(now, view);
  // No move changes the total, so none can undo the reason for it.
  const double needed =
      std::min(kSignificantMean * static_cast<double>(view.nodes.size()), kSignificantTotal);
  view.load.significant = total_load(view) >= (was_significant ? needed / 2 : needed);
}

std::string LoadBook::why_unused(const PlacementSnapshot& view) {
  if (const PlacementNode* old = lacks_feature(view)) {
    return "spread by count: node '" + old->name + "' reports no load; upgrade it";
  }
  if (view.load.pending) return "load is still being measured";
  return view.load.significant ? "" : "spread by count: there is too little load";
}

}  // namespace shardbus::coordinator
