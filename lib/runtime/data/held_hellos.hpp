// The HELLOs of workers whose new subscriptions have not begun yet.
#pragma once

#include <functional>
#include <map>

#include "runtime/catalog/catalog.hpp"
#include "runtime/subscriptions/host_verdict.hpp"
#include "wire/codec.hpp"

namespace shardbus::runtime {

// A worker's start ends with its WELCOME, and what is written after that must reach it. This keeps
// the latest HELLO of each such connection, within a limit, until it can be answered.
class HeldHellos {
 public:
  using Judge = std::function<HostVerdict(const std::string&, const release::Description&)>;
  struct Greeting {
    std::uint32_t connection = 0;
    bool delimited = false;
    std::string envelope;
  };

  explicit HeldHellos(const Catalog& catalog) : catalog_(catalog) {}

  // Without one, each worker is accepted.
  void set_judge(Judge judge) { judge_ = std::move(judge); }
  // For a HELLO to which the node has no other objection. None: it is held. Code 0: it is accepted.
  std::optional<wire::Reject> screen(const wire::Hello& hello, std::uint32_t connection,
                                     bool delimited, std::string_view envelope);
  void forget(std::uint32_t connection) { held_.erase(connection); }
  // Those that `screen` would no longer hold.
  std::vector<Greeting> take_decided();
  [[nodiscard]] bool empty() const { return held_.empty(); }

 private:
  using Subscribers = std::map<std::string, release::DescriptionPtr>;
  struct Held {
    Greeting greeting;
    Subscribers subscribers;
  };

  [[nodiscard]] HostVerdict judge(const Subscribers& subscribers) const;
  [[nodiscard]] bool has_room(std::size_t bytes) const;

  const Catalog& catalog_;
  Judge judge_;
  std::map<std::uint32_t, Held> held_;  // by connection
};

}  // namespace shardbus::runtime
