#include "ctl/bench/entities.hpp"

#include <cmath>
#include <cstdio>
#include <numeric>

namespace shardbusctl::bench {

std::string entity_id(std::uint32_t index) {
  char text[18];
  std::snprintf(text, sizeof text, "entity-%09u", index);
  return text;
}

Entities::Entities(std::uint32_t count, double skew) : size_(count) {
  ids_.reserve(std::size_t{count} * kIdBytes);
  for (std::uint32_t i = 0; i < count; ++i) ids_ += entity_id(i);
  if (skew > 0) share_out(skew);
}

// Entities with less than an equal share fill their cells up from those with more.
void Entities::share_out(double skew) {
  std::vector<double> shares(size_);
  for (std::uint32_t i = 0; i < size_; ++i) shares[i] = std::pow(i + 1.0, -skew);
  const double sum = std::accumulate(shares.begin(), shares.end(), 0.0);
  std::vector<std::uint32_t> poor, rich;
  for (std::uint32_t i = 0; i < size_; ++i) {
    shares[i] *= size_ / sum;
    (shares[i] < 1 ? poor : rich).push_back(i);
  }
  // Whoever is left at the end has a full cell, but for what rounding took away.
  for (std::uint32_t i = 0; i < size_; ++i) cells_.push_back({~std::uint32_t{0}, i});
  while (!poor.empty() && !rich.empty()) {
    const std::uint32_t to = poor.back();
    const std::uint32_t from = rich.back();
    poor.pop_back();
    cells_[to] = {static_cast<std::uint32_t>(shares[to] * 4294967295.0), from};
    shares[from] -= 1 - shares[to];
    if (shares[from] >= 1) continue;
    rich.pop_back();
    poor.push_back(from);
  }
}

}  // namespace shardbusctl::bench
