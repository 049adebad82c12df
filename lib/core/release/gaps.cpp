#include "core/release/gaps.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace shardbus::release {
namespace {

ExtraFields for_events(const Release& other) {
  return other.retired ? ExtraFields::drop : ExtraFields::refuse;
}

}  // namespace

// A release that has removed or renamed a field of a live one without a new version must go on
// failing to load it. Hiding that field would give wrong answers instead.
Gaps::Gaps(const History& history, std::uint64_t digest) {
  invariant(history.find(digest) != nullptr, "only a known release has gaps");
  own_ = *history.find(digest);
  const Description& own = *own_.description;
  const std::vector<Release>& all = history.releases();
  const bool conflicts = std::ranges::any_of(all, [&](const Release& other) {
    return !other.retired && other.number < own_.number &&
           !first_conflict(differences(*other.description, own)).empty();
  });
  for (auto other = all.rbegin(); other != all.rend(); ++other) {
    if (other->number == own_.number) continue;
    const std::vector<Difference> found = differences(own, *other->description);
    if (!other->retired) add_messages(*other, found);
    const bool later = other->number > own_.number;
    const bool extends = later && first_conflict(found).empty();
    if (own.persistence == Persistence::none) {
      add_saved_states(*other);
    } else if (other->description->version == own.version &&
               (other->retired ? !conflicts && (extends || !later) : extends)) {
      add_data(own_.description, *other, found);
    }
  }
  if (own.persistence != Persistence::none) add_earlier_versions(history);
  std::stable_partition(data_.begin(), data_.end(),
                        [](const DataGap& one) { return !one.writer.retired; });
}

// An upgrade is written for the release of the earlier version that stayed the longest. It must not
// meet the fields of those that were retired before.
void Gaps::add_earlier_versions(const History& history) {
  std::map<std::uint32_t, const Release*> lasting;
  const auto rank = [](const Release& one) {
    return std::pair(one.retired ? one.revision : UINT64_MAX, one.number);
  };
  for (const Release& one : history.releases()) {
    if (one.description->version >= own_.description->version) continue;
    const Release*& last = lasting[one.description->version];
    if (last == nullptr || rank(one) > rank(*last)) last = &one;
  }
  for (const Release& one : history.releases()) {
    const auto last = lasting.find(one.description->version);
    if (!one.retired || last == lasting.end() || last->second == &one) continue;
    const DescriptionPtr& reader = last->second->description;
    add_data(reader, one, differences(*reader, *one.description));
  }
}

// A state in memory has no version, and each node has its own order of the releases.
void Gaps::add_saved_states(const Release& other) {
  const std::vector<Difference> found = state_differences(*own_.description, *other.description);
  if (first_conflict(found).empty()) add_data(own_.description, other, found);
}

void Gaps::add_messages(const Release& other, const std::vector<Difference>& found) {
  for (const Difference& one : found) {
    const bool of_message =
        one.part == Difference::Part::method || one.part == Difference::Part::parameters;
    if (!one.widens || !of_message) continue;
    std::vector<Release>& others = messages_[one.method];
    if (others.empty() || others.back().number != other.number) others.push_back(other);
  }
}

void Gaps::add_data(const DescriptionPtr& reader, const Release& other,
                    const std::vector<Difference>& found) {
  const auto widens = [&found](Difference::Part part) {
    return std::ranges::any_of(found, [part](const Difference& one) {
      return one.part == part && one.widens && one.effect != Difference::Effect::none;
    });
  };
  if (widens(Difference::Part::state) || widens(Difference::Part::events))
    data_.push_back({reader, other});
  outdates_snapshots_ |= !other.retired && widens(Difference::Part::state) &&
                         own_.description->persistence == Persistence::events;
}

// A snapshot stays in the store, so any field of it can be left out.
ExtraFields Gaps::for_state(const Release& other) const {
  const bool drops = other.retired || own_.description->persistence == Persistence::events;
  return drops ? ExtraFields::drop : ExtraFields::hide;
}

std::optional<Lack> Gaps::lack_in(std::string_view method, std::string_view payload) const {
  const auto others = messages_.find(method);
  if (others == messages_.end()) return std::nullopt;
  const auto own = own_.description->methods.find(method);
  for (const Release& other : others->second) {
    if (own == own_.description->methods.end())
      return lack_of("the method " + others->first, other);
    const Shape& theirs = other.description->methods.find(method)->second.parameters;
    const std::string lack =
        release::narrow(payload, own->second.parameters, theirs, ExtraFields::refuse).lack;
    if (!lack.empty()) return lack_of(lack + " of the method " + others->first, other);
  }
  return std::nullopt;
}

std::optional<Lack> Gaps::lack_in(const Recovery& stored) const {
  const Description& own = *own_.description;
  for (const auto& [reader, other] : data_) {
    if (reader != own_.description) continue;
    if (stored.state.data && stored.state.version == own.version) {
      const std::string lack =
          release::narrow(*stored.state.data, own.state, other.description->state, for_state(other))
              .lack;
      if (!lack.empty()) return lack_of(lack + " of the stored state", other);
    }
    for (const store::Event& event : stored.events) {
      if (event.version != own.version) continue;
      const std::string lack =
          release::narrow(event.data, own.events, other.description->events, for_events(other))
              .lack;
      if (!lack.empty()) return lack_of(lack + " of the stored events", other);
    }
  }
  return std::nullopt;
}

std::string Gaps::narrowed(std::string_view method, std::string_view payload) const {
  const auto others = messages_.find(method);
  const auto own = own_.description->methods.find(method);
  std::string value(payload);
  if (others == messages_.end() || own == own_.description->methods.end()) return value;
  for (const Release& other : others->second) {
    const Shape& theirs = other.description->methods.find(method)->second.parameters;
    Narrowed next = release::narrow(value, own->second.parameters, theirs, ExtraFields::refuse);
    if (!next.lack.empty()) return std::string(payload);
    value = std::move(next.value);
  }
  return value;
}

HiddenFields Gaps::narrow(Recovery& stored) const {
  HiddenFields hidden;
  for (const auto& [reader, other] : data_) {
    const Description& own = *reader;
    const Description& theirs = *other.description;
    if (stored.state.data && stored.state.version == own.version) {
      Narrowed state =
          release::narrow(*stored.state.data, own.state, theirs.state, for_state(other),
                          reader == own_.description ? &hidden : nullptr);
      if (state.lack.empty())
        stored.state.data = std::make_shared<const std::string>(std::move(state.value));
    }
    for (store::Event& event : stored.events) {
      if (event.version != own.version) continue;
      Narrowed one = release::narrow(event.data, own.events, theirs.events, for_events(other));
      if (one.lack.empty()) event.data = std::move(one.value);
    }
  }
  return hidden;
}

}  // namespace shardbus::release
