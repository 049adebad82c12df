#include "ctl/dead_letters/redelivery.hpp"

#include <algorithm>
#include <thread>

namespace shardbusctl {
namespace {

// A client may send 3,072 bytes of headers, and the ids and the caller need the rest.
constexpr std::size_t kKeptHeaderBytesMax = 2560;

// Empty for anything but a string or bytes.
std::string_view header_text(const msgpack::object& value) {
  const bool text = value.type == msgpack::type::STR || value.type == msgpack::type::BIN;
  return text ? value.as<std::string_view>() : std::string_view();
}

std::string redelivery_headers(const StoredLetter& letter, const std::string& operation) {
  msgpack::sbuffer entries;
  std::uint32_t count = 0;
  const auto add = [&](const auto& key, const auto& value) {
    msgpack::packer(entries).pack(key).pack(value);
    ++count;
  };
  const auto as_bin = [](const std::string& bytes) {
    return std::vector<char>(bytes.begin(), bytes.end());
  };
  const std::string_view packed =
      letter.headers.empty() ? std::string_view("\x80") : letter.headers;
  const msgpack::object_handle stored = msgpack::unpack(packed.data(), packed.size());
  if (stored->type != msgpack::type::MAP)
    fail({shardbus::Errc::store_corrupt,
          "the headers of letter " + std::to_string(letter.number) + " are no map; remove it"});
  std::string own = derived_operation(letter);
  bool needs_caller = !letter.sender_type.starts_with('$');  // a queue is no caller
  bool was_tell = letter.sender_type == "$undelivered";
  for (const msgpack::object_kv& entry : stored->via.map) {
    const std::string_view key = header_text(entry.key);
    if (key == "op" && !header_text(entry.val).empty()) own = header_text(entry.val);
    if (key == "$reminder" || key == "$from" || key == "$interrupted") needs_caller = false;
    if (key == "$interrupted") was_tell = true;
    // The last three describe the way that it took before.
    if (key == "op" || key == "$reminder" || key == "$tries" || key == "$interrupted") continue;
    const std::size_t size = entries.size() + key.size() + shardbus::pack(entry.val).size();
    if (size <= kKeptHeaderBytesMax || key == "$from") add(entry.key, entry.val);
  }
  add("op", as_bin(operation.empty() ? own : operation));
  if (operation.empty()) add("$redeliver", derived_operation(letter));
  if (was_tell) add("$tell", true);
  if (needs_caller) add("$from", std::pair(letter.sender_type, as_bin(letter.sender_id)));
  add("$outbox", true);
  add("$undeclared", "");  // A method that is still missing is reported, not waited for.
  msgpack::sbuffer head;
  msgpack::packer(head).pack_map(count);
  return std::string(head.data(), head.size()).append(entries.data(), entries.size());
}

}  // namespace

std::string derived_operation(const StoredLetter& letter) {
  return "dead-letter-" + std::to_string(letter.number) + "-" + std::to_string(letter.time_ms);
}

LetterRedelivery::LetterRedelivery(Session& session, StoredLetter letter,
                                   const std::string& operation)
    : session_(session),
      letter_(std::move(letter)),
      headers_(redelivery_headers(letter_, operation)),
      deadline_(std::chrono::steady_clock::now() + session.globals().timeout),
      outcome_(send()) {}

std::future<shardbus::Status> LetterRedelivery::send() {
  return session_.start_call({letter_.type, letter_.id, letter_.method, letter_.payload, headers_});
}

shardbus::Status LetterRedelivery::finish() {
  using shardbus::Errc;
  for (milliseconds pause(5);; pause = std::min(2 * pause, milliseconds(250))) {
    shardbus::Status outcome = outcome_.get();
    const Errc code = outcome.code();
    if (code == Errc::ok || code == Errc::no_reply || code == Errc::reply_evicted) return {};
    // An unknown outcome is not tried again, because the letter may be what kills its worker.
    const shardbus::ErrorInfo& info = shardbus::error_info(code);
    const bool passing = (info.retry == shardbus::Retry::same_call && !info.may_have_happened) ||
                         code == Errc::stale_owner;
    if (!passing || std::chrono::steady_clock::now() >= deadline_) return outcome;
    std::this_thread::sleep_for(pause);
    outcome_ = send();
  }
}

}  // namespace shardbusctl
