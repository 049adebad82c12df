// Values of Status::cause, which tell errors with the same code apart. Later releases may add more.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace shardbus {

// no_such_type: the type is known, but nobody hosts it now.
inline constexpr std::string_view kCauseNoWorker = "no_worker";
// no_such_type: the node has not joined a cluster, so it knows no types.
inline constexpr std::string_view kCauseNoCluster = "no_cluster";
// invalid_argument: a watch or a GET named a method that is not declared read-only.
inline constexpr std::string_view kCauseNotReadOnly = "not_read_only";
// invalid_argument: the type has no view.
inline constexpr std::string_view kCauseNoView = "no_view";
// unknown_outcome: the handler ran, but the link to its caller had no capacity for the reply.
inline constexpr std::string_view kCauseReplyDropped = "reply_dropped";
// stopped, unknown_outcome: the node stopped while the ask was open.
inline constexpr std::string_view kCauseNodeStopped = "node_stopped";
// invalid_argument: an index, constraint or trigger of the database refused the call's changes.
// store_unavailable: it refused the changes of several calls to this entity, or of a hook.
inline constexpr std::string_view kCauseRowRefused = "row_refused";
// expired, recovery_failed: no host runs a release that can take the message or load the entity.
inline constexpr std::string_view kCauseNoRelease = "no_release";

namespace detail {

// The optional fields of an error share one string, so that a success pays nothing for them. It
// holds the details alone, or kMarker, the length of the cause, the cause and the details.
struct ErrorFields {
  static constexpr char kMarker = '\xc1';  // starts no MessagePack value
  static constexpr std::size_t kCauseBytesMax = 64;

  static ErrorFields of(std::string_view packed) noexcept {
    if (packed.size() < 2 || packed[0] != kMarker) return {{}, packed};
    const std::size_t size = static_cast<unsigned char>(packed[1]);
    if (size > kCauseBytesMax || 2 + size > packed.size()) return {{}, packed};
    return {{packed.data() + 2, size}, {packed.data() + 2 + size, packed.size() - 2 - size}};
  }
  [[nodiscard]] std::string packed() const {
    if (cause.empty() || cause.size() > kCauseBytesMax) return std::string(details);
    return std::string{kMarker, static_cast<char>(cause.size())}.append(cause).append(details);
  }

  std::string_view cause;
  std::string_view details{};
};

}  // namespace detail
}  // namespace shardbus
