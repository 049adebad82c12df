#include "core/delivery/pressed_targets.hpp"

#include <algorithm>

namespace shardbus::core {

void PressedTargets::raise(Pressure& known, Pressure level) {
  changed_ = changed_ || level > known;
  known = std::max(known, level);
}

void PressedTargets::note_type(std::string_view type, Pressure level) {
  auto found = types_.find(type);
  if (found == types_.end()) {
    if (types_.size() >= kTypesMax) return;
    found = types_.emplace(type, Pressure::none).first;
  }
  raise(found->second, level);
}

void PressedTargets::note(std::string_view type, std::string_view id, Pressure level) {
  if (level < floor_) return;
  level_ = std::max(level_, level);
  for (PressureNotice& entity : entities_) {
    if (entity.id == id && entity.type == type) return raise(entity.level, level);
  }
  if (entities_.size() >= kEntitiesMax) {
    // The worst are kept, or a stuck entity could hide behind many that are merely slow.
    const auto mildest = std::ranges::min_element(entities_, {}, &PressureNotice::level);
    if (mildest->level >= level) return note_type(type, level);
    note_type(mildest->type, mildest->level);
    entities_.erase(mildest);
  }
  entities_.push_back({std::string(type), std::string(id), level});
  changed_ = true;
}

void PressedTargets::review(const Read& read) {
  std::vector<Pressure> levels;
  for (PressureNotice& entity : entities_) {
    const Pressure level = read(entity.type, entity.id.value_or(""), entity.level);
    changed_ = changed_ || level != entity.level;
    levels.push_back(entity.level = level);
  }
  std::erase_if(entities_, [this](const PressureNotice& entity) { return entity.level < floor_; });
  std::ranges::sort(levels, std::greater());
  level_ = entities_.empty() ? Pressure::none : levels.front();
  // One stuck entity must not keep its whole type under pressure.
  const Pressure common =
      levels.size() > kEntitiesMax / 2 ? levels[kEntitiesMax / 2] : Pressure::none;
  for (auto& [type, level] : types_) {
    changed_ = changed_ || common < level;
    level = std::min(level, common);
  }
  std::erase_if(types_, [this](const auto& type) { return type.second < floor_; });
}

PressureNotices PressedTargets::notices() const {
  PressureNotices all = entities_;
  for (const auto& [type, level] : types_) all.push_back({type, std::nullopt, level});
  return all;
}

}  // namespace shardbus::core
