#include "transport/mechanism_probe.hpp"

#include <sys/socket.h>
#include <unistd.h>
#include <array>
#include <cerrno>

#include "transport/probe.hpp"

namespace shardbus::transport {
namespace {

// The layout of a greeting (ZeroMQ RFC 23). A peer sends all of its own once it has our signature
// and major version.
constexpr std::string_view kGreetingStart{"\xff\0\0\0\0\0\0\0\0\x7f\x03", 11};
constexpr std::size_t kMechanismAt = 12;
constexpr std::size_t kMechanismBytes = 20;
constexpr std::size_t kGreetingBytes = 64;

}  // namespace

MechanismProbe::MechanismProbe(const std::string& address, std::string_view own, Time now)
    : own_(own), deadline_(now + std::chrono::seconds(2)) {
  const Result<Endpoint> parsed = parse_endpoint(address);
  const int error = parsed ? begin_connect(descriptor_, *parsed) : EINVAL;
  if (error != 0 && error != EINPROGRESS) deadline_ = now;
}

MechanismProbe::~MechanismProbe() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

std::optional<std::string> MechanismProbe::poll(Time now) {
  if (!sent_) {
    sent_ = ::send(descriptor_, kGreetingStart.data(), kGreetingStart.size(), MSG_NOSIGNAL) > 0;
    if (!sent_ && errno != EAGAIN) return "";
  }
  while (sent_ && received_.size() < kGreetingBytes) {
    std::array<char, kGreetingBytes> bytes{};
    const ssize_t size = ::recv(descriptor_, bytes.data(), kGreetingBytes - received_.size(), 0);
    if (size == 0 || (size < 0 && errno != EAGAIN)) return "";
    if (size < 0) break;
    received_.append(bytes.data(), static_cast<std::size_t>(size));
  }
  if (received_.size() == kGreetingBytes) return finish();
  return now < deadline_ ? std::nullopt : std::optional<std::string>("");
}

// Completing our greeting lets a node with another mechanism log the mismatch, too.
std::string MechanismProbe::finish() {
  if (received_[0] != kGreetingStart[0] || received_[9] != kGreetingStart[9]) return "";
  std::string rest(kGreetingBytes - kGreetingStart.size(), '\0');
  rest.replace(kMechanismAt - kGreetingStart.size(), own_.size(), own_);
  (void)::send(descriptor_, rest.data(), rest.size(), MSG_NOSIGNAL);
  const std::string mechanism = received_.substr(kMechanismAt, kMechanismBytes);
  return mechanism.substr(0, mechanism.find('\0'));
}

}  // namespace shardbus::transport
