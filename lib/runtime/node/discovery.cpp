#include "runtime/node/discovery.hpp"

#include "transport/now.hpp"

namespace shardbus::runtime {

namespace {

constexpr Duration kSeedLook = std::chrono::seconds(1);
constexpr Duration kSeedReport = std::chrono::seconds(5);

}  // namespace

Discovery::Discovery(transport::ZmqContext& context, Driver& driver, ControlLog& log,
                     Options options)
    : driver_(driver),
      log_(log),
      options_(std::move(options)),
      seeds_(context, options_.seeds,
             [this](LogLevel level, std::string_view event, const std::string& text) {
               log_.tell(level, event, text);
             }),
      former_members_(context) {}

void Discovery::open() {
  seeds_.open(transport::now());
  next_seed_report_ = transport::now() + kSeedReport;
  if (seeds_.none()) begin_control(options_.may_bootstrap);
}

void Discovery::step() {
  probe_former_members();
  ask_seeds();
  for (const Seeds::Answer& answer : seeds_.read(transport::now())) take(answer);
  decide_bootstrap();
}

void Discovery::close() {
  former_members_.close();
  seeds_.close();
}

void Discovery::observe(const control::Event& event) {
  refused_ = refused_ || event.name == "join.refused";
  if (event.name == "join.refused") refusal_ = "refused: " + event.text + way_out(event);
  if (event.name == "join.accepted") refusal_.clear();
}

void Discovery::on_removed() {
  std::vector<std::string> others;
  for (const auto& member : driver_.control().status().members) {
    if (member.member.node.key == driver_.self().key) continue;
    seeds_.add(member.member.node.front, transport::now());
    others.push_back(member.member.node.name);
  }
  const bool minority_may_win = options_.downing == DowningPolicy::lease_majority;
  if (!others.empty()) refounding_.lost(std::move(others), minority_may_win);
  founder_ = false;
}

void Discovery::probe_former_members() {
  if (!driver_.in_cluster()) return;
  for (const auto& answer : former_members_.poll(transport::now(), driver_.former_members())) {
    driver_.on_former_member(transport::now(), answer.here);
  }
}

void Discovery::ask_seeds() {
  if (driver_.in_cluster()) return look_for_others();
  seeds_.ask(transport::now());
  if (seeds_.none() || transport::now() < next_seed_report_) return;
  next_seed_report_ = transport::now() + kSeedReport;
  report_waiting();
}

// Somebody else may have founded a cluster of the same name at the same time: that is told, but not
// mended. The coordinator and nodes without a quorum look too, because a side of a split brain may
// have removed nobody.
void Discovery::look_for_others() {
  if (transport::now() < next_seed_look_) return;
  next_seed_look_ = transport::now() + kSeedLook;
  const control::ControlPlane& control = driver_.control();
  const bool follows = control.authority() == Authority::none && control.possible_side().quorum;
  if (follows && !founder_) return;
  seeds_.ask(transport::now());
}

void Discovery::report_waiting() {
  const std::string unanswered = seeds_.unanswered();
  // Why it waits has been said then, and more exactly.
  if (std::exchange(refused_, false) && unanswered.empty()) return;
  log_.tell(LogLevel::warn, "join.waiting", waits_for());
}

std::string Discovery::waits_for() const {
  if (seeds_.none()) return "it has no seeds";
  const std::string unanswered = seeds_.unanswered();
  if (unanswered.empty() && !refusal_.empty()) return refusal_;
  std::string text = "no answer from seeds " + unanswered + "; trying on";
  if (unanswered.empty()) {
    text = !driver_.started() ? "seeds answer, but none is in a cluster yet"
                              : "a seed is in a cluster, which has not taken this node in yet";
  }
  if (const std::string unfit = seeds_.unfit(); !driver_.started() && !unfit.empty())
    text = unanswered.empty() ? unfit : text + "; " + unfit;
  if (!driver_.started() && !options_.may_bootstrap) {
    text += seeds_.list_is_plain()
                ? "; only the first seed of the list, " + seeds_.first() + ", may found the cluster"
                : "; only a node with bootstrap may found the cluster";
  }
  return text;
}

void Discovery::take(const Seeds::Answer& answer) {
  const wire::Here& here = answer.here;
  if (here.node.key == driver_.self().key) {
    // Our own address under another name, such as that of the host.
    options_.may_bootstrap = options_.may_bootstrap || answer.first;
    return seeds_.set_unfit(answer.address, std::string(Seeds::kItself));
  }
  const std::string& cluster = options_.cluster;
  const bool fits = here.cluster == cluster;
  seeds_.set_unfit(
      answer.address,
      fits ? "" : "is of cluster \"" + here.cluster + "\", this node of \"" + cluster + "\"");
  if (!fits) {
    refused_ = true;
    log_.tell(LogLevel::error, "join.cluster_mismatch",
              "seed=" + answer.address + " cluster_there=" + here.cluster +
                  " cluster_here=" + cluster +
                  "; set --cluster to that of the seeds, or --seeds to nodes of this cluster");
    return;
  }
  refounding_.heard(here.node.name, here.cluster_id != 0, transport::now());
  if (!driver_.started() && here.cluster_id != 0 && !driver_.leaving()) begin_control(false);
  if (driver_.started()) driver_.on_seed(transport::now(), here);
}

// The first seed, or the node with `bootstrap`, makes a cluster only when no other seed is in one.
void Discovery::decide_bootstrap() {
  if (!options_.may_bootstrap || driver_.leaving()) return;
  if (!driver_.started()) {
    if (seeds_.heard_out(transport::now())) begin_control(true);
    return;
  }
  if (driver_.in_cluster()) return refounding_.over();
  if (!refounding_.due(transport::now())) return;
  refounding_.over();
  founded_anew_ = transport::now();
  log_.tell(LogLevel::warn, "join.founds_anew",
            "most of the last members are in no cluster any more");
  begin_control(true);
}

void Discovery::begin_control(bool bootstrap) {
  founder_ = bootstrap;
  driver_.start(transport::now(), bootstrap);
}

}  // namespace shardbus::runtime
