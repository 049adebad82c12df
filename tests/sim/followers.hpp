// Readers of the events of the bank's accounts, which follow EVENTS.md through clients and nodes.
#pragma once

#include "sim/account.hpp"
#include "sim/world.hpp"
#include "wire/events_codec.hpp"

namespace shardbus::sim {

// Checks that each event is committed and continues the one before it, that each error has its
// reason in the database, and that all followers end on the latest event.
class EventFollowers {
 public:
  EventFollowers(World& world, Branch& branch, std::size_t accounts);

  // A follower that lacks the latest event; empty if there is none.
  [[nodiscard]] std::string behind() const;
  void close() { closed_ = true; }

 private:
  struct Reader {
    std::size_t account = 0;
    std::uint64_t pick = 0;  // see World::call_from
    Caller* via = nullptr;   // while an ask is open
    std::uint64_t asks = 0;
    std::string start = "0", cursor{}, last_error{};
    std::optional<std::size_t> seen{};      // since it last started
    std::optional<std::size_t> postings{};  // that there were at its first page
  };

  void revive_later(Reader& reader);
  void poll(Reader& reader);
  [[nodiscard]] Result<wire::EventPosition> position_of(const Reader& reader,
                                                        std::string_view text) const;
  void on_page(Reader& reader, std::string_view payload);
  void on_error(Reader& reader, const ReplyView& reply);
  void fail(const Reader& reader, const std::string& what);

  World& world_;
  Branch& branch_;
  std::deque<Reader> readers_;
  bool closed_ = false;
};

}  // namespace shardbus::sim
