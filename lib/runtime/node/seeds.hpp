// The seeds of a node while it is in no cluster: looks them up, asks each who it is, and knows of
// each one why it has not answered. It decides nothing.
#pragma once

#include <poll.h>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "runtime/node/seed_lookup.hpp"
#include "shardbus/options.hpp"
#include "transport/key_search.hpp"
#include "transport/probe.hpp"
#include "wire/codec.hpp"

namespace shardbus::runtime {

class Seeds {
 public:
  using Tell = std::function<void(LogLevel, std::string_view event, const std::string& text)>;
  struct Answer {
    std::string address;
    bool first = false;  // of the first seed of the list, if that is one node for sure
    wire::Here here;
  };

  // `configured` was validated.
  Seeds(transport::ZmqContext& context, const std::vector<std::string>& configured, Tell tell);

  void open(Time now);
  void add(const std::string& address, Time now);  // of a former member
  void ask(Time now);
  std::vector<Answer> read(Time now);
  void close() { seeds_.clear(); }
  static constexpr std::string_view kItself = "is this node itself";
  // Why whoever answers there is no way into the cluster; empty: it may be one.
  void set_unfit(const std::string& address, const std::string& why);

  [[nodiscard]] bool none() const { return sources_.empty() && seeds_.empty() && lookups_.empty(); }
  // Whether all sources have been looked up, and each seed has said who it is, refuses connections,
  // or had its time: longer where something listens, as a node may be slow or stand still.
  // Never while one refuses our key: it is probably in the cluster that this node should join.
  [[nodiscard]] bool heard_out(Time now) const;
  [[nodiscard]] bool all_answered() const;
  // "tcp://10.0.0.1:7400 (connection refused), dns://x:7400 (x: Name or service not known)"
  [[nodiscard]] std::string unanswered() const;
  // "tcp://10.0.0.1:7400 is of cluster \"a\", this node of \"b\"", of all that answer so.
  [[nodiscard]] std::string unfit() const;
  [[nodiscard]] std::string first() const { return sources_.empty() ? "" : sources_[0].text; }
  [[nodiscard]] bool list_is_plain() const;
  // Whether `read` is due although no descriptor may say so.
  [[nodiscard]] bool may_have_input() const;
  void add_waits(std::vector<pollfd>& items) const;
  // When `read` is due.
  [[nodiscard]] Time next_deadline() const;

 private:
  struct Seed {
    std::string address;
    std::string source;  // as configured
    transport::MonitoredSocket sockets;
    transport::KeySearch keys;
    Time alive{};  // last connect or answer
    Time since{};  // asked for the first time
    Time next_who{};
    bool answered = false;
    std::optional<transport::Prober::Outcome> port{};  // as seen last
    std::string trouble{};                             // why it has not answered
    std::string unfit{};
    // Asking a socket costs system calls, so it is asked only after its descriptor was ready, or
    // after a use, which may have taken the descriptor's signal.
    bool may_have_input = true;

    [[nodiscard]] bool refuses_key() const {
      return !keys.refusal().empty() && port != transport::Prober::Outcome::refused;
    }
  };

  void add(const transport::SeedSource& source, Time now);
  void look_up(Time now);
  void take_findings(Time now);
  void drop_stale(const SeedLookup& lookup);
  [[nodiscard]] const SeedLookup* lookup_of(const std::string& source) const;
  void open_seed(const std::string& address, const std::string& source, Time now);
  void ask_one(Seed& seed, std::string_view who, Time now);
  static Status connect(Seed& seed);
  void poll_descriptors();
  void read_events(Seed& seed, Time now);
  void read_answers(Seed& seed, Time now, std::vector<Answer>& answers) const;
  void read_probes(Time now);
  [[nodiscard]] bool is_first(const Seed& seed) const;

  transport::ZmqContext& context_;
  Tell tell_;
  std::vector<transport::SeedSource> sources_;  // in the order of the list
  std::vector<SeedLookup> lookups_;  // of the sources and former members that are not literals
  std::vector<Seed> seeds_;
  transport::Prober prober_;
  Time next_lookup_{};
  Time known_at_ = kNever;
};

}  // namespace shardbus::runtime
