// Chooses the literal address to connect to for one endpoint. Never blocks.
//
// A literal endpoint is its own answer. For a name, the picker searches until its owner reports a
// working connection: each round resolves the name again and, if it has several records, takes
// one that accepts TCP connections and has not had its turn yet.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "transport/endpoint.hpp"
#include "transport/probe.hpp"
#include "transport/resolver.hpp"

namespace shardbus::transport {

class AddressPicker {
 public:
  // `resolver` must outlive the picker. The first search starts with the first `poll`.
  AddressPicker(Resolver& resolver, Endpoint endpoint);

  // The connection to address() works, or does not.
  void on_connected();
  void on_lost();
  // True: address() has changed.
  bool poll(Time now) { return due_ <= now && advance(now); }
  [[nodiscard]] Time next_deadline() const { return due_; }

  // "tcp://LITERAL:PORT"; empty until the name has been resolved.
  [[nodiscard]] const std::string& address() const { return address_; }
  // Why the last round found no address at all; empty otherwise.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }

 private:
  enum class Stage : std::uint8_t { idle, resolving, probing };
  bool advance(Time now);
  void start_probes(const std::vector<std::string>& hosts, Time now);
  // Nothing while a probe may still succeed.
  std::optional<std::string> read_probes(Time now);
  bool keep_waiting(Time now);
  bool end_round(const std::string& address, Time now);

  Resolver* resolver_;
  Endpoint endpoint_;
  bool named_;
  std::string address_;
  std::string trouble_;
  Time due_ = kNever;  // never: no search is running

  Stage stage_ = Stage::idle;
  Time stage_began_{};
  Duration pause_{};  // between rounds
  LookupNumber lookup_ = 0;
  std::unique_ptr<Prober> prober_;
  std::vector<std::string> candidates_;  // of this round
  std::string fallback_;                 // if none of them accepts
  std::size_t probes_left_ = 0;
  std::set<std::string> tried_;  // in this search
};

}  // namespace shardbus::transport
