#include "runtime/backends/local_storage.hpp"

#include <stdexcept>

#include "runtime/shared/user_code.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {

namespace {

// The result may point into `buffer`.
std::string_view upgraded(const TypeOptions& options, StoredKind kind, std::uint32_t version,
                          std::string_view bytes, std::string& buffer) {
  const std::uint32_t current = options.durability.version;
  if (version == current) return bytes;
  if (version < current && options.upgrade) return buffer = options.upgrade(kind, version, bytes);
  throw std::runtime_error(
      "the stored data has version " + std::to_string(version) + " and the type has " +
      std::to_string(current) +
      (version < current ? "; set TypeOptions::upgrade" : "; run the newer program"));
}

}  // namespace

std::string save_entity(Entity& entity, std::shared_ptr<const std::string>& state) {
  return failure_of([&] {
    std::string saved;
    const detail::StoredScope stored;
    if (!entity.save(saved)) return;
    // The thread would keep a buffer of that size for good.
    if (saved.size() > wire::kPayloadBytesMax) detail::pack_buffer() = msgpack::sbuffer();
    state = std::make_shared<const std::string>(std::move(saved));
  });
}

void recover_entity(Entity& entity, const TypeOptions& options, const Recovery& stored) {
  std::string buffer;
  if (const auto& data = stored.state.data) {
    entity.load(upgraded(options, StoredKind::state, stored.state.version, *data, buffer)).check();
  }
  for (const store::Event& event : stored.events) {
    const auto bytes = upgraded(options, StoredKind::event, event.version, event.data, buffer);
    const Status applied = entity.apply_stored_event(bytes);
    if (applied) continue;
    throw ResultError(
        {applied.code(), "event " + std::to_string(event.revision) + ": " + applied.text()});
  }
}

void capture_state(Entity& entity, const TypeOptions& options, const DurableTurn& turn,
                   Changes& changes) {
  const store::State& last = turn.before.state;
  const std::uint64_t behind = turn.before.revision + changes.events.size() - last.revision;
  const std::uint32_t every = options.durability.snapshot_every;
  if (changes.erase) return;
  if (turn.stores_events) {
    if (changes.events.empty() && !changes.wants_snapshot) return;
    changes.initial = std::move(turn.guard.object->initial_state);
    if (!changes.wants_snapshot && (every == 0 || behind < every)) {
      // The type does not ask for this snapshot, so a write does not fail for it.
      std::shared_ptr<const std::string> state;
      if (changes.initial && save_entity(entity, state).empty() && state)
        changes.state = std::move(state);
      return;
    }
  }
  std::string saved;
  const detail::StoredScope stored;
  using detail::SavedAs;
  const SavedAs form = turn.stores_events ? SavedAs::unsupported : entity.save_as_patch(saved);
  if (form == SavedAs::unchanged) return;
  if (form == SavedAs::patch) return changes.events.push_back(std::move(saved));
  if (form == SavedAs::unsupported && !entity.save(saved)) {
    if (!turn.stores_events && (last.data || behind > 0)) changes.state = nullptr;
    return;
  }
  const bool same = behind == 0 && last.data && *last.data == saved;
  if (same && last.version == changes.version && changes.trim_to == 0) return;
  changes.state = std::make_shared<const std::string>(std::move(saved));
}

}  // namespace shardbus::runtime
