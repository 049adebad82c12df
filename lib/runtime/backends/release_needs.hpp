// Works out what an entity and its next message need of a host, and whether to wait for one.
#pragma once

#include <optional>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// Something that an entity waits for.
struct Missing {
  Need need;
  std::string what;           // such as "the method gift"
  std::uint32_t release = 0;  // the number of one that has it; 0: none is known
  bool of_data = false;       // otherwise only the first message lacks it
  bool expected = true;       // otherwise its callers get a final error
  bool earlier = false;       // that release precedes the host's
  bool hopeless = false;      // only a retired release has it
};

class ReleaseNeeds {
 public:
  ReleaseNeeds(DataContext& context, Catalog& catalog) : context_(context), catalog_(catalog) {}

  // For a prepared entity. What an active one has stored since it was loaded is not examined.
  static Need of_data(const Work& work);
  static Need with_message(Need data, const Work& work, const Letter& letter);

  // Whether the message is an event or a notice that this release has not subscribed to. It may
  // still have a method of that name, for another source or for none.
  static bool is_unsubscribed(const Work& work, const Letter& letter, std::uint64_t release) {
    return letter.traits.event && !subscribes(*work.shard->kind.info->releases, release, letter);
  }

  // For an inactive entity that `host` cannot load.
  static Missing missing_data(const Work& work, const Need& need, const Profile& host,
                              bool hosts_move);
  // For an event whose subscription the host does not declare.
  static Missing missing_subscription(const Work& work, const Letter& event, const Need& need);
  // For a message that `host` cannot take. Nothing: no release is awaited, so `host` refuses it.
  std::optional<Missing> missing_for(const Work& work, const Letter& letter, const Need& need,
                                     const Profile& host);

 private:
  struct Miss {
    Time first, last;
  };

  static bool subscribes(const TypeReleases& releases, std::uint64_t release, const Letter& letter);
  bool may_turn_up(const TypeInfo& type, const Letter& letter, std::uint32_t method);

  DataContext& context_;
  Catalog& catalog_;
  std::map<std::pair<std::uint32_t, std::uint32_t>, Miss> misses_;  // by type and method
};

inline bool has_adaptable_payload(Turn& turn) {
  return turn.letters.find([](const Letter& one) { return one.traits.adaptable; }) != nullptr;
}
// Gives the turn the payloads without the parameters that its host does not know, and that have
// their default values. For a defined host, it also applies the headers `$unset` and `$json`.
void narrow_payloads(Turn& turn, std::uint64_t release);
// Takes the fields that its host does not know out of the saved state that the turn loads.
void narrow_state(Turn& turn, std::uint64_t release);

}  // namespace shardbus::runtime
