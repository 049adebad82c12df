#include "runtime/entity/state_baseline.hpp"

#include "runtime/shared/user_code.hpp"

namespace shardbus::runtime {

using detail::SavedAs;

namespace {

SavedAs tracked_changes(Entity& entity, std::string& out) {
  SavedAs form = SavedAs::unsupported;
  out.clear();
  (void)failure_of([&] { form = entity.save_as_patch(out); });
  return form;
}

}  // namespace

std::optional<StateBaseline> StateBaseline::of(Entity& entity, Method method) {
  const detail::StoredScope stored;
  StateBaseline taken;
  std::string bytes;
  if (method == Method::tracked) {
    const SavedAs form = tracked_changes(entity, bytes);
    if (form != SavedAs::unsupported && form != SavedAs::part) return taken;
  }
  if (!failure_of([&] { taken.whole_ = entity.save(bytes); }).empty()) return std::nullopt;
  if (!taken.whole_ && tracked_changes(entity, bytes) != SavedAs::part) return std::nullopt;
  taken.bytes_ = std::move(bytes);
  return taken;
}

bool StateBaseline::proves_untouched(Entity& entity) const {
  if (std::string patch; !bytes_) return tracked_changes(entity, patch) == SavedAs::unchanged;
  const auto now = whole_ ? of(entity, Method::bytes) : std::nullopt;
  return now && now->bytes_ == bytes_;
}

std::optional<std::string> StateBaseline::changed_field(Entity& entity, ArrayOrder order) const {
  if (!bytes_) return proves_untouched(entity) ? std::nullopt : std::optional<std::string>("state");
  const auto now = of(entity, Method::bytes);
  if (!now || now->bytes_ == bytes_) return std::nullopt;
  // A `save` that adds a counter or the time differs from itself.
  if (now->whole_ && !now->proves_untouched(entity)) return std::nullopt;
  return differing_field(*bytes_, now->bytes_.value_or(""), order);
}

}  // namespace shardbus::runtime
