#include "ctl/bench/driver.hpp"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <string>

#include "ctl/bench/progress.hpp"

namespace shardbusctl::bench {
namespace {

std::unique_ptr<Cluster> make_cluster(const Globals& globals, const ThroughputOptions& options) {
  const ClusterOptions cluster{options.nodes,
                               options.workers,
                               options.shards,
                               options.blocking ? options.threads : options.window,
                               options.clients,
                               options.route == "smart",
                               options.transport == "unix",
                               options.keys};
  if (options.in_process()) return start_in_process(cluster);
  if (options.layout == "processes") return start_processes(globals, cluster);
  return join_running(globals, cluster);
}

// What to do about an error of too many messages in flight.
std::string way_out(const ThroughputOptions& options) {
  const std::string fewer = options.fewer;
  return "; too many messages are in flight: take a lower " + fewer +
         (fewer == "--window" ? ", such as " + std::to_string(std::max(options.window / 2, 1U))
                              : "");
}

}  // namespace

Driver::Driver(const Globals& globals, const ThroughputOptions& options, std::optional<Pace> pace)
    : globals_(globals),
      options_(options),
      entities_(std::make_shared<const Entities>(options.entities, options.skew)),
      cluster_(make_cluster(globals, options)) {
  if (pace) {
    this->pace(*pace);
    send(static_cast<std::uint64_t>(std::ceil(pace->rate)), "asks to warm up");
    check_warm_up();
    return;
  }
  make_senders();
  warm_up();
}

std::vector<std::shared_ptr<shardbus::Messenger>> Driver::ways_in() const {
  auto ways = cluster_->ways_in();
  if (options_.senders == "one") ways.resize(1);
  return ways;
}

// Entities take each number for a sender of its own.
SenderOptions Driver::next_sender() {
  const bool counts = options_.handler == "count";
  const auto senders = static_cast<std::uint32_t>(ways_in().size());
  const std::uint32_t share = std::max(shardbus::TypeOptions{}.mailbox_messages / senders, 1U);
  return {counts ? "counter" : cluster_->type(),
          numbered_++,
          entities_,
          options_.window,
          options_.payload,
          counts,
          options_.workers > 0 ? share : 0};
}

void Driver::make_senders() {
  const auto ways = ways_in();
  const std::size_t count = options_.blocking ? options_.threads : ways.size();
  for (std::size_t i = 0; i < count; ++i) {
    const auto& way = ways[i % ways.size()];
    senders_.push_back(options_.blocking
                           ? make_blocking_sender(way, next_sender())
                           : make_callback_sender(way, next_sender(), options_.tells));
  }
}

void Driver::pace(Pace pace) {
  senders_.clear();
  const auto ways = ways_in();
  pace.rate /= static_cast<double>(ways.size());
  for (const auto& way : ways) senders_.push_back(make_paced_sender(way, next_sender(), pace));
  runs_ = 0;  // what was measured before only told the pace
}

void Driver::describe(Json& json) const {
  json["layout"] = options_.layout;
  json["route"] = options_.in_process() ? "node" : options_.route;
  if (!options_.transport.empty()) json["transport"] = options_.transport;
  json["handler"] = options_.handler;
  json["nodes"] = cluster_->nodes();
  json["senders"] = senders_.size();
  json["entities"] = options_.entities;
  json["skew"] = options_.skew;
  json["payload"] = options_.payload;
  json["workers"] = options_.workers;
}

void Driver::warm_up() {
  constexpr std::uint64_t kAsksMax = 200'000, kBytesMax = 256 << 20;
  send_to_each("first asks");
  check_warm_up();
  send(std::min({kAsksMax, kBytesMax / options_.payload, std::uint64_t{10} * options_.entities}),
       "asks to warm up");
  check_warm_up();
}

void Driver::check_warm_up() const {
  if (const Tally all = tally(); all.errors + all.duplicates + all.out_of_order != 0)
    fail(Exit::not_met, "the warm-up failed: " + all.first_error);
}

void Driver::send(std::uint64_t messages, const std::string& what) {
  std::uint64_t left = messages;
  for (std::size_t i = 0; i < senders_.size(); ++i) {
    const std::uint64_t share = left / (senders_.size() - i);
    left -= share;
    senders_[i]->start(share);
  }
  wait(messages, what);
}

void Driver::send_to_each(const std::string& what) {
  for (const auto& sender : senders_) sender->start_with_each();
  wait(std::uint64_t{options_.entities} * senders_.size(), what);
}

void Driver::wait(std::uint64_t messages, const std::string& what) {
  Progress progress(globals_, messages, what);
  for (const auto& sender : senders_) {
    while (!sender->wait_until(progress.next_look())) {
      std::uint64_t ended = 0;
      for (const auto& one : senders_) ended += one->ended();
      progress.show(ended);
    }
  }
}

Tally Driver::tally() const {
  Tally all;
  for (const auto& sender : senders_) all.add(sender->tally());
  if (all.overloaded) all.first_error += way_out(options_);
  return all;
}

Measured Driver::measure(std::uint64_t messages) {
  const std::uint64_t delivered = options_.tells ? cluster_->delivered().value_or(0) : 0;
  Measured measured;
  const auto cpu = cluster_->cpu_time();
  const auto begin = steady_clock::now();
  const std::uint32_t runs = options_.rounds * (options_.busy == 0 ? 1 : 2);
  const std::string what = options_.tells ? "tells" : "asks";
  ++runs_;
  send(messages, runs == 1
                     ? what
                     : what + " of run " + std::to_string(runs_) + " of " + std::to_string(runs));
  measured.wall = steady_clock::now() - begin;
  measured.cpu = cluster_->cpu_time() - cpu;
  measured.resident = cluster_->resident_bytes();
  measured.tally = tally();
  if (options_.tells && measured.tally.clean()) add_audit(delivered, measured.tally);
  return measured;
}

// What an entity answers now comes after all tells of the same sender to it.
void Driver::add_audit(std::uint64_t delivered_before, Tally& measured) {
  send_to_each("last asks");
  const Tally audit = tally();
  measured.errors += audit.errors;
  measured.duplicates += audit.duplicates;
  measured.out_of_order += audit.out_of_order;
  if (measured.first_error.empty()) measured.first_error = audit.first_error;
  const auto delivered = cluster_->delivered();
  if (!delivered) return;
  const std::uint64_t got = *delivered - delivered_before;
  const std::uint64_t sent = measured.tells + measured.asks + audit.asks;
  if (got < sent) measured.lost += sent - got;
  // Others may use a cluster that was there before.
  if (got > sent && options_.layout != "running") measured.duplicates += got - sent;
}

void Driver::stop() {
  senders_.clear();
  cluster_->stop();
}

}  // namespace shardbusctl::bench
