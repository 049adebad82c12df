#include "wire/error_codec.hpp"

#include "base/model/behaviour.hpp"
#include "wire/calls_codec.hpp"
#include "wire/error_texts_0_3.hpp"
#include "wire/fields.hpp"
#include "wire/text.hpp"

namespace shardbus::wire {

namespace {

constexpr std::uint32_t kExtraPosition = 5, kCausePosition = 6;

// A redelivery policy may wait for longer than a caller is ever advised to.
std::optional<milliseconds> time_to_retry(Errc code, const detail::ErrorFields& fields) {
  if (code != Errc::overloaded || fields.details.empty()) return std::nullopt;
  if (fields.cause != kCauseRedeliver) return unpack_retry_after(fields.details);
  Cursor in(fields.details);
  const milliseconds delay(in.uint(kLongestDelay.count()));
  return in.ok() ? std::optional(delay) : std::nullopt;
}

std::optional<std::uint64_t> number_of(std::optional<milliseconds> delay) {
  if (!delay) return std::nullopt;
  return static_cast<std::uint64_t>(delay->count());
}

std::optional<std::uint64_t> extra_of(Errc code, const detail::ErrorFields& fields) {
  if (fields.cause != kCauseWorkerDied) return number_of(time_to_retry(code, fields));
  Cursor in(fields.details);
  const std::uint64_t session = in.uint();
  return in.ok() ? std::optional(session) : std::nullopt;
}

Status error_with(Errc code, std::string_view text, std::string_view cause,
                  std::optional<std::uint64_t> extra) {
  std::string packed;
  if (extra) Writer(packed).uint(*extra);
  return Status(code, std::string(text), packed).with_cause(cause);
}

std::string_view cause_in(std::string_view element) {
  const auto head = static_cast<unsigned char>(element.empty() ? 0 : element.front());
  if ((head & 0xe0U) != 0xa0 && (head < 0xd9 || head > 0xdb)) return {};
  Cursor in(element);
  const std::string_view cause = in.text(detail::ErrorFields::kCauseBytesMax);
  return in.ok() ? cause : std::string_view();
}

}  // namespace

void encode_error(std::string& out, const Reply& reply) {
  const Errc code{reply.code};
  if (code == Errc::rejected) return encode_rejection(out, reply);
  std::string scratch;
  const std::string_view text = clean_text(reply.text, scratch);
  const auto fields = detail::ErrorFields::of(reply.payload);
  const std::optional<std::uint64_t> extra = extra_of(code, fields);
  // An explicit nil keeps the reader from taking a handler's text for that of an older node.
  const bool has_cause = !fields.cause.empty() || !v0_3::meaning_of(code, text).cause.empty();
  Writer to(out);
  to.array(has_cause ? kCausePosition + 1 : kExtraPosition + (extra ? 1 : 0));
  to.uint(static_cast<std::uint64_t>(Kind::error));
  to.uint(0);
  write_correlation(to, reply.correlation);
  to.uint(reply.code);
  to.str(text);
  if (extra) to.uint(*extra);
  if (!has_cause) return;
  if (!extra) to.nil();
  fields.cause.empty() ? to.nil() : to.str(clean_text(fields.cause, scratch));
}

Status decode_error(const Envelope& envelope) {
  const Reply& reply = envelope.reply;
  const Errc code{reply.code};
  if (code == Errc::rejected) return {code, std::string(reply.text), reply.payload};
  Cursor in(envelope.raw);
  if (in.array() <= kCausePosition) {
    const auto [cause, delay] = v0_3::meaning_of(code, reply.text);
    return error_with(code, reply.text, cause,
                      number_of(delay ? delay : unpack_retry_after(reply.payload)));
  }
  in.skip(kExtraPosition);
  const std::string_view extra = in.raw();
  const std::string_view cause = cause_in(in.raw());
  return error_with(code, reply.text, cause, extra_of(code, {cause, extra}));
}

Status redelivery_error(milliseconds delay, std::string_view failure) {
  return error_with(Errc::overloaded, v0_3::redelivery_text(delay, failure), kCauseRedeliver,
                    number_of(delay));
}

std::optional<milliseconds> redelivery_delay(const ReplyView& reply) {
  const detail::ErrorFields fields = detail::fields_of(reply.error, reply.payload);
  return fields.cause == kCauseRedeliver ? time_to_retry(reply.error, fields) : std::nullopt;
}

Status worker_died_error(WorkerTag lost) {
  return error_with(Errc::unknown_outcome, v0_3::kDiedWhileRunning, kCauseWorkerDied,
                    lost == WorkerTag{} ? std::nullopt : std::optional(lost.value));
}

WorkerTag lost_session(const ReplyView& reply) {
  const detail::ErrorFields fields = detail::fields_of(reply.error, reply.payload);
  if (fields.cause != kCauseWorkerDied) return {};
  return {extra_of(reply.error, fields).value_or(0)};
}

}  // namespace shardbus::wire
