#include "ctl/bench/sender.hpp"

#include <cstring>
#include <shardbus/codec.hpp>
#include <utility>

namespace shardbusctl::bench {
namespace {

// {"amount": 1, "_": filling}, of exactly `bytes` bytes (16 or more).
std::string increment_of_size(std::size_t bytes) {
  std::string payload = std::string("\x82\xa6") + "amount\x01\xa1_\xc6";
  const std::size_t filling = bytes - payload.size() - 4;
  for (const int shift : {24, 16, 8, 0}) payload += static_cast<char>(filling >> shift);
  payload.resize(bytes);
  return payload;
}

}  // namespace

void Tally::add(const Tally& other) {
  asks += other.asks;
  tells += other.tells;
  replies += other.replies;
  errors += other.errors;
  duplicates += other.duplicates;
  out_of_order += other.out_of_order;
  lost += other.lost;
  if (first_error.empty()) {
    first_error = other.first_error;
    overloaded = other.overloaded;
  }
  latency_ns.add(other.latency_ns);
  late_ns.add(other.late_ns);
}

Sender::Sender(std::shared_ptr<shardbus::Messenger> via, SenderOptions options)
    : via_(std::move(via)),
      options_(std::move(options)),
      sent_(options_.entities->size()),
      answered_(options_.entities->size()),
      random_(options_.sender),
      payload_(options_.counts ? increment_of_size(options_.payload)
                               : std::string(options_.payload, '\0')) {}

void Sender::start(std::uint64_t count) {
  start(count, false);
}

void Sender::start_with_each() {
  start(options_.entities->size(), true);
}

void Sender::start(std::uint64_t count, bool with_each) {
  with_each_ = with_each;
  planned_ = count;
  started_ = 0;
  tally_ = {};
  ended_ = 0;
  failed_ = false;
  done_ = count == 0;
  if (count > 0) begin();
}

bool Sender::wait_until(steady_clock::time_point deadline) {
  std::unique_lock lock(mutex_);
  return finished_.wait_until(lock, deadline, [this] { return done_; });
}

Sender::Sent Sender::next() {
  return next_to(with_each_ ? static_cast<std::uint32_t>(started_)
                            : options_.entities->pick(random_));
}

Sender::Sent Sender::next_to(std::uint32_t entity) {
  Sent sent;
  sent.ask = static_cast<std::uint32_t>(started_++);
  sent.entity = entity;
  sent.sequence = sent_[sent.entity]++;
  if (options_.counts) return sent;
  const Stamp stamp{sent.ask, sent.entity, sent.sequence, options_.sender};
  std::memcpy(payload_.data(), &stamp, sizeof stamp);
  return sent;
}

shardbus::Outgoing Sender::message(const Sent& sent) const {
  return {options_.type, options_.entities->id(sent.entity), options_.counts ? "add" : "echo",
          std::string_view(payload_).substr(0, payload_size())};
}

void Sender::check(const Sent& sent, const shardbus::ReplyView& reply) {
  if (!reply.ok()) return note_error(reply.status());
  if (options_.counts) return check_count(sent, reply.payload);
  if (reply.payload.size() != payload_size())
    return note_error("a reply has another size than its ask");
  Stamp stamp;
  std::memcpy(&stamp, reply.payload.data(), sizeof stamp);
  if (stamp.sender != options_.sender || stamp.ask != sent.ask || stamp.entity != sent.entity)
    return note_error("a reply belongs to another ask");
  ++tally_.replies;
  // Tells have no reply, so between two replies there may be numbers without one.
  std::uint32_t& answered = answered_[sent.entity];
  const bool in_order =
      stamp.in_order != 0 && stamp.sequence == sent.sequence && stamp.sequence >= answered;
  // An ask that was refused leaves a gap behind it, and that is no disorder.
  if (!in_order && tally_.errors == 0) ++tally_.out_of_order;
  answered = stamp.sequence + 1;
}

void Sender::check_count(const Sent& sent, std::string_view payload) {
  ++tally_.replies;
  if (payload != shardbus::pack(sent.sequence + 1) && tally_.errors == 0) ++tally_.out_of_order;
}

void Sender::note_error(const shardbus::Status& error, const char* prefix) {
  if (tally_.errors == 0) {
    tally_.overloaded = error.code() == shardbus::Errc::mailbox_full ||
                        error.code() == shardbus::Errc::overloaded ||
                        error.cause() == shardbus::kCauseReplyDropped;
  }
  note_error(prefix + error.message());
}

void Sender::note_error(const std::string& text) {
  if (tally_.errors++ == 0) tally_.first_error = text;
  failed_ = true;
}

void Sender::note_ended(std::uint64_t messages) {
  ended_.store(ended() + messages, std::memory_order_relaxed);  // nobody else writes it
}

void Sender::finish() {
  const std::lock_guard lock(mutex_);
  done_ = true;
  finished_.notify_all();
}

}  // namespace shardbusctl::bench
