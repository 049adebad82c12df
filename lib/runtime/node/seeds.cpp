#include "runtime/node/seeds.hpp"

#include <algorithm>
#include <utility>

#include "base/hash.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kPatience = std::chrono::seconds(2);
constexpr Duration kRetry = std::chrono::milliseconds(200);
// Before whoever may found a cluster does so without an answer.
constexpr Duration kUsualPatience = std::chrono::seconds(1);
constexpr Duration kSilentPatience = std::chrono::seconds(5);
constexpr Duration kListensPatience = std::chrono::seconds(15);
constexpr Duration kLookupRetry = std::chrono::seconds(2);

bool needs_look_up(const transport::SeedSource& source) {
  return source.kind != transport::SeedKind::address;
}

}  // namespace

Seeds::Seeds(transport::ZmqContext& context, const std::vector<std::string>& configured, Tell tell)
    : context_(context), tell_(std::move(tell)) {
  for (const std::string& text : configured) {
    if (const auto source = transport::parse_seed(text)) sources_.push_back(*source);
  }
}

void Seeds::open(Time now) {
  for (const transport::SeedSource& source : sources_) add(source, now);
  if (lookups_.empty()) known_at_ = now;
  look_up(now);
}

void Seeds::add(const std::string& address, Time now) {
  if (const auto source = transport::parse_seed(address)) add(*source, now);
  next_lookup_ = now;
}

void Seeds::add(const transport::SeedSource& source, Time now) {
  if (!needs_look_up(source)) return open_seed(source.text, source.text, now);
  if (lookup_of(source.text) == nullptr) lookups_.emplace_back(context_.resolver(), source);
}

void Seeds::open_seed(const std::string& address, const std::string& source, Time now) {
  const bool known = std::any_of(seeds_.begin(), seeds_.end(),
                                 [&](const Seed& seed) { return seed.address == address; });
  if (known) return;
  auto sockets = transport::MonitoredSocket::open(
      context_, transport::SocketKind::dealer, transport::IoThread::control, wire::kFrameBytesMax,
      transport::SocketEvent::kHandshakes);
  if (!sockets) return tell_(LogLevel::error, "join.no_socket", sockets.error().message());
  Seed seed{address, source, std::move(*sockets), transport::KeySearch(context_.keyring()),
            now,     now};
  const Status connected = connect(seed);
  if (!connected) return tell_(LogLevel::error, "join.bad_seed", connected.message());
  seeds_.push_back(std::move(seed));
}

Status Seeds::connect(Seed& seed) {
  seed.may_have_input = true;
  transport::try_disconnect(seed.sockets.socket(), seed.address);
  seed.keys.prepare(seed.sockets.socket(), seed.address);
  return transport::try_connect(seed.sockets.socket(), seed.address);
}

void Seeds::read_events(Seed& seed, Time now) {
  bool failed = false;  // failures that have queued up are all of the same key
  transport::SocketEvent event;
  while (seed.may_have_input && seed.sockets.read(event)) {
    if (!event.is_failed_handshake()) {
      seed.keys.on_success();
    } else if (std::exchange(failed, true)) {
      continue;
    } else if (seed.keys.on_failure(event, now)) {
      (void)connect(seed);
    } else if (context_.keyring().enabled() || seed.refuses_key()) {
      transport::try_disconnect(seed.sockets.socket(), seed.address);  // until `ask` starts over
    }
  }
  if (seed.keys.revoked()) (void)connect(seed);
  if (seed.keys.poll(now))
    tell_(LogLevel::error, "join.not_authorised",
          "seed=" + seed.address + " " + seed.keys.refusal());
}

// --- looking up ---

void Seeds::look_up(Time now) {
  if (now < next_lookup_) return;
  next_lookup_ = now + kLookupRetry;
  for (SeedLookup& lookup : lookups_) lookup.refresh();
}

const SeedLookup* Seeds::lookup_of(const std::string& source) const {
  const auto found = std::ranges::find_if(
      lookups_, [&](const SeedLookup& lookup) { return lookup.source().text == source; });
  return found == lookups_.end() ? nullptr : &*found;
}

void Seeds::take_findings(Time now) {
  // Before a refresh too, to retry sockets that could not be opened.
  bool changed = now >= next_lookup_;
  for (SeedLookup& lookup : lookups_) {
    const std::string before = lookup.found().trouble;
    if (!lookup.poll()) continue;
    changed = true;
    const std::string& trouble = lookup.found().trouble;
    if (!trouble.empty() && trouble != before)
      tell_(LogLevel::warn, "join.bad_seed", lookup.source().text + ": " + trouble);
    drop_stale(lookup);
  }
  if (!changed) return;
  // Of all sources, as an address that one has dropped may belong to another as well.
  for (const SeedLookup& lookup : lookups_) {
    for (const std::string& address : lookup.found().addresses)
      open_seed(address, lookup.source().text, now);
  }
  if (std::ranges::all_of(lookups_, [](const SeedLookup& one) { return one.found().known; }))
    known_at_ = std::min(known_at_, now);
}

// From a failed look-up only what it found follows: what was known before stays.
void Seeds::drop_stale(const SeedLookup& lookup) {
  const LookedUp& found = lookup.found();
  if (!found.known) return;
  std::erase_if(seeds_, [&](const Seed& seed) {
    return seed.source == lookup.source().text &&
           !std::ranges::binary_search(found.addresses, seed.address);
  });
}

bool Seeds::heard_out(Time now) const {
  using Outcome = transport::Prober::Outcome;
  if (known_at_ == kNever || now - known_at_ < kUsualPatience) return false;
  return std::all_of(seeds_.begin(), seeds_.end(), [now](const Seed& seed) {
    if (seed.refuses_key()) return false;
    const bool listens = seed.port == Outcome::connected;
    return seed.answered || seed.port == Outcome::refused ||
           now - seed.since >= (listens ? kListensPatience : kSilentPatience);
  });
}

// --- asking ---

void Seeds::ask(Time now) {
  take_findings(now);
  look_up(now);
  read_probes(now);
  std::string who;
  wire::encode_empty(who, wire::Kind::who);
  for (Seed& seed : seeds_) ask_one(seed, who, now);
}

void Seeds::ask_one(Seed& seed, std::string_view who, Time now) {
  if (seed.next_who > now) return;
  seed.next_who = now + kRetry;
  if (!seed.answered && seed.trouble.empty()) {
    seed.trouble = "no answer";
    prober_.start(fnv1a64(seed.address), seed.address, now);
  }
  if (now - seed.alive >= kPatience) {
    // After a handshake that failed, with whatever answered there, ZeroMQ never tries again.
    seed.alive = now;
    seed.answered = false;
    seed.trouble.clear();  // and looked at again
    seed.port.reset();
    (void)connect(seed);
  }
  (void)transport::try_send(seed.sockets.socket(), who);
  seed.may_have_input = true;
}

// Only to tell a closed port from a machine that does not answer.
void Seeds::read_probes(Time now) {
  for (const transport::Prober::Finding& finding : prober_.collect(now)) {
    for (Seed& seed : seeds_) {
      if (fnv1a64(seed.address) != finding.peer || seed.answered) continue;
      seed.port = finding.outcome;
      if (finding.outcome == transport::Prober::Outcome::refused) {
        seed.trouble = "connection refused";
      } else if (finding.outcome == transport::Prober::Outcome::connected) {
        seed.trouble = "takes connections, but does not answer as a node";
      }
    }
  }
}

std::vector<Seeds::Answer> Seeds::read(Time now) {
  poll_descriptors();
  std::vector<Answer> answers;
  for (Seed& seed : seeds_) {
    read_events(seed, now);
    if (!seed.may_have_input) continue;
    read_answers(seed, now, answers);
    seed.may_have_input =
        transport::has_input(seed.sockets.socket()) || transport::has_input(seed.sockets.events());
  }
  return answers;
}

void Seeds::read_answers(Seed& seed, Time now, std::vector<Answer>& answers) const {
  transport::Frame frame;
  while (transport::try_receive(seed.sockets.socket(), frame)) {
    std::string_view rest = frame.to_string_view();
    wire::Envelope envelope;
    wire::Here here;
    if (wire::next_envelope(rest, envelope) != Errc::ok || envelope.kind != wire::Kind::here ||
        wire::decode(envelope, here) != Errc::ok) {
      continue;
    }
    seed.answered = true;
    seed.trouble.clear();
    seed.alive = now;
    answers.push_back({seed.address, is_first(seed), std::move(here)});
  }
}

// A name with several addresses may be that of all nodes, and then each of them would be the first.
bool Seeds::is_first(const Seed& seed) const {
  if (sources_.empty()) return false;
  const transport::SeedSource& first = sources_.front();
  if (first.kind == transport::SeedKind::address) return seed.address == first.text;
  if (first.kind != transport::SeedKind::host) return false;
  const std::vector<std::string>& addresses = lookup_of(first.text)->found().addresses;
  return std::ranges::binary_search(addresses, seed.address) &&
         transport::names_one_node(addresses);
}

// --- telling ---

bool Seeds::all_answered() const {
  return unanswered().empty();
}

std::string Seeds::unanswered() const {
  std::string text;
  const auto add = [&text](const std::string& seed, const std::string& why) {
    text += (text.empty() ? "" : ", ") + seed + " (" + why + ")";
  };
  for (const SeedLookup& lookup : lookups_) {
    const LookedUp& found = lookup.found();
    const std::string& why = found.trouble.empty() ? found.waiting : found.trouble;
    if (!why.empty()) add(lookup.source().text, why);
  }
  for (const Seed& seed : seeds_) {
    if (seed.answered) continue;
    const bool named = seed.source != seed.address;
    const std::string& why = seed.refuses_key() ? seed.keys.refusal() : seed.trouble;
    add(named ? seed.source + " = " + seed.address : seed.address, why.empty() ? "no answer" : why);
  }
  return text;
}

void Seeds::set_unfit(const std::string& address, const std::string& why) {
  for (Seed& seed : seeds_) {
    if (seed.address == address) seed.unfit = why;
  }
}

// A list names this node, too, as a rule: that is worth a word where it names nobody else.
std::string Seeds::unfit() const {
  const bool alone = std::all_of(seeds_.begin(), seeds_.end(), [](const Seed& seed) {
    return seed.answered && seed.unfit == kItself;
  });
  std::string text;
  for (const Seed& seed : seeds_) {
    if (!seed.answered || seed.unfit.empty() || (seed.unfit == kItself && !alone)) continue;
    text += (text.empty() ? "" : ", ") + seed.address + " " + seed.unfit;
  }
  return text;
}

bool Seeds::list_is_plain() const {
  return std::all_of(sources_.begin(), sources_.end(), [](const transport::SeedSource& source) {
    return source.kind == transport::SeedKind::address || source.kind == transport::SeedKind::host;
  });
}

bool Seeds::may_have_input() const {
  return std::ranges::any_of(seeds_, &Seed::may_have_input);
}

void Seeds::add_waits(std::vector<pollfd>& items) const {
  for (const Seed& seed : seeds_) {
    items.push_back({transport::descriptor_of(seed.sockets.socket()), POLLIN, 0});
    items.push_back({transport::descriptor_of(seed.sockets.events()), POLLIN, 0});
  }
}

void Seeds::poll_descriptors() {
  std::vector<pollfd> items;  // two for each seed
  add_waits(items);
  if (items.empty() || poll(items.data(), items.size(), 0) <= 0) return;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (items[i].revents != 0) seeds_[i / 2].may_have_input = true;
  }
}

Time Seeds::next_deadline() const {
  Time next = kNever;
  for (const Seed& seed : seeds_) next = std::min(next, seed.keys.next_deadline());
  return next;
}

}  // namespace shardbus::runtime
