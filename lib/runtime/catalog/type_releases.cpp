#include "runtime/catalog/type_releases.hpp"

namespace shardbus::runtime {
namespace {

// A leaving host has no profile. Nor may one that comes when the list is full.
bool is_draining(const std::vector<Profile>& profiles, std::uint64_t digest) {
  return profiles.size() < Workforce::kProfilesMax &&
         !std::ranges::contains(profiles, digest, &Profile::release);
}

}  // namespace

bool TypeReleases::set_own(std::vector<Profile> profiles,
                           std::vector<release::DescriptionPtr> descriptions, std::int64_t now_ms) {
  if (profiles == own_profiles_ && descriptions == own_) return false;
  own_profiles_ = std::move(profiles);
  own_ = std::move(descriptions);
  own_since_ms_ = now_ms;
  rebuild();
  return true;
}

bool TypeReleases::set_durable(bool durable) {
  if (std::exchange(durable_, durable) == durable) return false;
  current_ = false;  // what was learnt in memory is not in the store
  rebuild();
  return true;
}

bool TypeReleases::set_others(Others others) {
  if (others == others_) return false;
  others_ = std::move(others);
  rebuild();
  return true;
}

bool TypeReleases::set_stored(Stored stored, bool current) {
  if (current == current_ && stored.revision == stored_.revision &&
      stored.history.encode() == stored_.history.encode())
    return false;
  if (current_ && stored.revision <= stored_.revision) {
    for (const release::Release& one : stored_.history.releases()) {
      if (!one.retired) lost_.push_back(one);
    }
  }
  std::erase_if(lost_, [&](const release::Release& one) {
    return stored.history.find(one.description->digest) != nullptr;
  });
  stored_ = std::move(stored);
  durable_ |= !current;
  current_ = current;
  rebuild();
  return true;
}

void TypeReleases::on_written(Stored stored) {
  lost_.clear();
  stored_ = std::move(stored);
  rebuild();
}

void TypeReleases::learn(release::DescriptionPtr description, std::int64_t now_ms) {
  stored_.history.add(std::move(description), 0, now_ms);
  rebuild();
}

void TypeReleases::keep_in_memory() {
  in_memory_ = true;
  rebuild();
}

void TypeReleases::retire_in_memory(std::uint64_t digest) {
  stored_.history.retire(digest, 0);
  rebuild();
}

void TypeReleases::rebuild() {
  ++generation_;
  running_ = own_profiles_;
  for (const Profile& profile : others_.profiles) {
    if (std::ranges::count(running_, profile) == 0) running_.push_back(profile);
  }
  extend_history(in_use());
  find_gaps(in_use());
}

std::set<std::uint64_t> TypeReleases::in_use() const {
  std::set<std::uint64_t> digests;
  for (const Profile& profile : running_) digests.insert(profile.release);
  for (const release::DescriptionPtr& own : own_) digests.insert(own->digest);
  return digests;
}

void TypeReleases::extend_history(const std::set<std::uint64_t>& in_use) {
  history_ = stored_.history;
  unstored_ = !lost_.empty();
  for (const release::Release& one : lost_)
    history_.add(one.description, stored_.revision + 1, one.since_ms, in_use);
  add_arrivals(in_use);
  held_back_.clear();
  for (const release::DescriptionPtr& own : own_) {
    // A release can be retired while its last host finishes its turns, which must not revive it.
    const release::Release* const known = history_.find(own->digest);
    if (known != nullptr && known->retired && is_draining(own_profiles_, own->digest)) continue;
    const bool is_new = !history_.may_write(own->digest);
    if (is_new && refusal(*own).empty()) {
      if (!history_.is_live(own->digest)) {
        arrivals_.push_back({own, stored_.revision});
        store_failed_ = false;
      }
      history_.add(own, stored_.revision + 1, own_since_ms_, in_use);
      unstored_ = true;
    }
    if (!is_durable()) continue;
    const release::Release* const stored = stored_.history.find(own->digest);
    const bool unread = stored != nullptr && others_.oldest_revision != 0 &&
                        others_.oldest_revision < stored->revision;
    const bool has_arrived = std::ranges::contains(arrivals_, own->digest, &Arrival::digest);
    if (!current_ || is_new || has_arrived || unread) held_back_.insert(own->digest);
  }
  // The history is bounded, and what it has forgotten will never be stored.
  std::erase_if(arrivals_, [this](const Arrival& one) { return !history_.is_live(one.digest()); });
  unstored_ |= !arrivals_.empty();
  if (!is_durable()) {
    stored_.history = history_;
    arrivals_.clear();
    unstored_ = false;
  }
}

void TypeReleases::add_arrivals(const std::set<std::uint64_t>& in_use) {
  for (Arrival& one : std::exchange(arrivals_, {})) {
    const release::Release* const known = history_.find(one.digest());
    // One that was retired after its arrival stays so.
    const bool is_stored = known != nullptr && (!known->retired || known->revision > one.revision);
    if (is_stored || !refusal(*one.description).empty()) continue;
    history_.add(one.description, stored_.revision + 1, own_since_ms_, in_use);
    arrivals_.push_back(std::move(one));
  }
}

void TypeReleases::find_gaps(const std::set<std::uint64_t>& in_use) {
  std::erase_if(accompanied_, [this](std::uint64_t one) { return !history_.is_live(one); });
  gaps_.clear();
  for (const std::uint64_t digest : in_use) {
    if (history_.find(digest) == nullptr) continue;
    if (running_.size() > 1 && runs(digest)) accompanied_.insert(digest);
    release::Gaps gaps(history_, digest);
    if (!gaps.empty()) gaps_.emplace(digest, std::move(gaps));
  }
  const auto is_ahead = [this](const release::Release& one) {
    return !one.retired && !running_.empty() && one.description->version > running_.front().version;
  };
  sole_ =
      running_.size() <= 1 && gaps_.empty() && std::ranges::none_of(history_.releases(), is_ahead);
}

bool TypeReleases::is_outdated() const {
  if (!is_durable()) return false;
  if (doubted_ || awaits_read()) return true;
  if (!current_)
    return is_hosted() || unstored_ || others_.newest_revision != 0 || stored_.revision != 0;
  const bool behind = others_.oldest_revision != 0 && others_.oldest_revision < stored_.revision;
  return others_.newest_revision > stored_.revision || (is_hosted() && behind) ||
         unknown_release() != 0;
}

std::uint64_t TypeReleases::unknown_release() const {
  const auto found = std::ranges::find_if(others_.profiles, [this](const Profile& one) {
    return one.release != 0 && !history_.is_live(one.release);
  });
  return found == others_.profiles.end() ? 0 : found->release;
}

bool TypeReleases::runs(std::uint64_t digest) const {
  return std::ranges::count(running_, digest, &Profile::release) > 0;
}

bool TypeReleases::runs_one_with(const Need& need) const {
  return std::ranges::any_of(running_, [&need](const Profile& one) { return one.declares(need); });
}

}  // namespace shardbus::runtime
