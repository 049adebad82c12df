#include "core/databases/balancer.hpp"

namespace shardbus::balancing {
namespace {

// A database with less is not worth relieving, and its figures are mostly noise.
constexpr Weight kLeast{1000, 100};
constexpr std::uint64_t kCensusesMin = 3;
// Of the mean. Each move costs the operator a drop, so it must make a difference.
constexpr double kGainMin = 0.02;

void add_weight(Weight& sum, const Weight& part) {
  sum[kRows] += part[kRows];
  sum[kWrites] += part[kWrites];
}

double gain_of(const std::optional<Decision>& move) {
  return move ? move->moved[move->measure] / move->mean[move->measure] : 0;
}

// The choices for one type, among the databases that it may use.
class TypeChoices {
 public:
  TypeChoices(const store::Directory& directory, const std::string& type,
              const std::vector<Weight>& shards, const std::vector<Weight>& loads, double limit)
      : directory_(directory), type_(type), shards_(shards), loads_(loads), limit_(limit) {
    for (std::uint32_t number = 0; number < loads.size(); ++number) {
      if (!directory.allows(type, number)) continue;
      allowed_.push_back(number);
      add_weight(mean_, loads[number]);
    }
    for (double& sum : mean_) sum /= static_cast<double>(std::max<std::size_t>(allowed_.size(), 1));
  }

  [[nodiscard]] std::vector<std::pair<std::uint32_t, std::size_t>> excesses() const {
    std::vector<std::pair<std::uint32_t, std::size_t>> found;
    for (const std::uint32_t number : allowed_) {
      for (const std::size_t measure : {kRows, kWrites}) {
        if (is_over(loads_[number][measure], measure)) found.emplace_back(number, measure);
      }
    }
    return found;
  }

  [[nodiscard]] std::optional<Decision> relieve(std::uint32_t from, std::size_t measure) const {
    std::optional<Decision> best;
    for (const std::uint32_t to : allowed_) {
      if (loads_[to][measure] >= mean_[measure]) continue;
      std::optional<Decision> move = fill({type_, from, to, measure, mean_});
      if (gain_of(move) > std::max(gain_of(best), kGainMin)) best = std::move(move);
    }
    return best;
  }

 private:
  [[nodiscard]] bool is_over(double load, std::size_t measure) const {
    return load > std::max(mean_[measure] * limit_, kLeast[measure]);
  }

  // Goes by number: taking the heaviest first would pick those whose write rate was overestimated.
  [[nodiscard]] Decision fill(Decision move) const {
    const std::size_t by = move.measure;
    const double wanted =
        std::min(loads_[move.from][by] - mean_[by], mean_[by] - loads_[move.to][by]);
    for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) {
      const Weight& weight = shards_[shard];
      if (weight[by] == 0 || move.moved[by] + weight[by] / 2 >= wanted) continue;
      const auto overloads = [&](std::size_t measure) {
        return weight[measure] > 0 &&
               is_over(loads_[move.to][measure] + move.moved[measure] + weight[measure], measure);
      };
      if (directory_.home(type_, shard) != move.from || overloads(kRows) || overloads(kWrites))
        continue;
      move.shards.push_back(shard);
      add_weight(move.moved, weight);
    }
    return move;
  }

  const store::Directory& directory_;
  const std::string& type_;
  const std::vector<Weight>& shards_;
  const std::vector<Weight>& loads_;
  double limit_;
  std::vector<std::uint32_t> allowed_;
  Weight mean_{};
};

std::optional<Advice> about_unfinished(const store::Directory& directory) {
  std::optional<Advice> own;
  for (const auto& [type, move] : directory.moves) {
    if (move.finished()) continue;
    if (move.cause.empty() || move.phase != store::MovePhase::moving)
      return Advice{.note = "an operator's move or rollback of " + type + " is unfinished"};
    own = Advice{.resume = type, .due = true, .note = "the move of " + type + " is unfinished"};
  }
  return own;
}

}  // namespace

Advice Balancer::on_census(Time now, const Census& census) {
  if (census.directory.version != last_.directory.version) streaks_.clear();
  const std::optional<Advice> unfinished = about_unfinished(census.directory);
  Advice advice = unfinished ? *unfinished : balance(now, census);
  if (advice.due && now < rest_until_) {
    advice.due = false;
    advice.note = failures_ > 0 ? "waiting after a failed move" : "waiting for the budget";
  }
  last_ = census;
  last_at_ = now;
  return advice;
}

void Balancer::on_attempt(Time now, bool succeeded) {
  failures_ = succeeded ? 0 : std::min(failures_ + 1, 6U);
  const Duration share = Duration(std::chrono::minutes(1)) / settings_.changes_per_minute;
  rest_until_ = now + std::max<Duration>(share, settings_.patience * ((1 << failures_) / 2));
}

Balancer::Weights Balancer::weigh(Time now, const Census& census) const {
  const double seconds = std::chrono::duration<double>(now - last_at_).count();
  Weights weights;
  for (const auto& [type, shards] : census.types) {
    const auto last = last_.types.find(type);
    const bool compares =
        seconds > 0 && last != last_.types.end() && last->second.size() == shards.size();
    std::vector<Weight>& of_type = weights[type];
    for (std::size_t shard = 0; shard < shards.size(); ++shard) {
      Weight& weight = of_type.emplace_back(Weight{static_cast<double>(shards[shard].rows), 0});
      // A restore takes revisions back.
      if (!compares || shards[shard].revisions < last->second[shard].revisions) continue;
      weight[kWrites] =
          static_cast<double>(shards[shard].revisions - last->second[shard].revisions) / seconds;
    }
  }
  return weights;
}

Advice Balancer::balance(Time now, const Census& census) {
  const store::Directory& directory = census.directory;
  const Weights weights = weigh(now, census);
  Advice advice;
  if (!weights.empty()) advice.databases.resize(directory.databases.size());
  for (const auto& [type, shards] : weights) {
    for (std::uint32_t shard = 0; shard < shards.size(); ++shard)
      add_weight(advice.databases[directory.home(type, shard)], shards[shard]);
  }
  auto before = std::exchange(streaks_, {});
  std::string kept;
  for (const auto& [type, shards] : weights) {
    const TypeChoices choices(directory, type, shards, advice.databases, limit());
    for (const Excess& excess : choices.excesses()) {
      const Streak old = before.try_emplace(excess, Streak{now}).first->second;
      streaks_[excess] = {old.since, old.censuses + 1};
      const bool due = old.censuses + 1 >= kCensusesMin && now - old.since >= settings_.patience;
      std::optional<Decision> move = choices.relieve(excess.first, excess.second);
      if (!move || census.immovable.contains(type)) continue;
      if (directory.moves.contains(type)) {
        kept = type;
      } else if (std::pair(due, gain_of(move)) > std::pair(advice.due, gain_of(advice.move))) {
        advice.move = std::move(move);
        advice.due = due;
      }
    }
  }
  if (advice.move) {
    advice.note = advice.due ? "" : "waiting to see whether the imbalance lasts";
  } else if (!kept.empty()) {
    advice.note = "the next move needs `store move " + kept + " --drop-source` first";
  } else if (!streaks_.empty()) {
    advice.note = "database '" + directory.databases[streaks_.begin()->first.first].name +
                  "' is over the threshold, but no move that is allowed would help";
  }
  return advice;
}

}  // namespace shardbus::balancing
