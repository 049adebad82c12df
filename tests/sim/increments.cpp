#include "sim/increments.hpp"

#include <algorithm>

#include "wire/headers.hpp"

namespace shardbus::sim {

void Increments::begin(Caller& via, std::uint32_t entity, std::string_view type,
                       std::string_view id) {
  operations_.push_back({entity, type, id});
  ledger_.count("increments");
  attempt(via, operations_.size() - 1);
}

void Increments::retry(Caller& via) {
  for (const std::size_t number : std::exchange(due_, {})) attempt(via, number);
}

void Increments::attempt(Caller& via, std::size_t number) {
  Operation& operation = operations_[number];
  if (++operation.attempts == 2) ledger_.count("increments_retried");
  const std::string payload = std::to_string(number);
  const std::string suffix = ids_change_ ? "/" + std::to_string(operation.attempts) : "";
  const std::string headers = wire::with_operation({}, payload + suffix);
  // The first timeouts are so short that they often strike while the handler runs.
  const milliseconds timeout(random_.between(1, 8) << (2 * std::min(operation.attempts - 1, 4)));
  via.ask({operation.type, operation.id, kIncrement, payload, headers}, timeout,
          [this, number](const ReplyView& reply) { ended(number, reply); });
}

void Increments::ended(std::size_t number, const ReplyView& reply) {
  Operation& operation = operations_[number];
  operation.succeeded = reply.ok();
  if (!reply.ok()) {
    operation.last_error = Status(reply.error, std::string(reply.text)).message();
  } else if (operation.reply.empty() || reply.payload != operation.reply) {
    ledger_.fail(operation.entity, "gave a wrong reply to increment " + std::to_string(number));
  }
  // Sometimes as if the reply had been lost.
  if (!reply.ok() || random_.chance(0.2)) due_.push_back(number);
}

std::string Increments::applied(std::string_view payload, std::uint64_t count) {
  const std::string number(payload);
  Operation& operation = operations_.at(std::stoull(number));
  const std::string what = "applied increment " + number;
  ledger_.note(operation.entity, what);
  if (!operation.reply.empty()) ledger_.fail(operation.entity, what + " twice");
  ledger_.check_state(operation.entity, count);
  return operation.reply = number + "=" + std::to_string(count);
}

std::string Increments::unfinished() const {
  const auto open = std::ranges::find(operations_, false, &Operation::succeeded);
  if (open == operations_.end()) return {};
  return "increment " + std::to_string(open - operations_.begin()) + " of " +
         ledger_.name(open->entity) + " does not succeed: " + open->last_error;
}

}  // namespace shardbus::sim
