// One stable line for every output.
#include "base/model/text.hpp"

#include <array>

#include "core/coordinator/coordinator_types.hpp"

namespace shardbus::coordinator {

std::string to_text(const Output& output) {
  if (const auto* command = std::get_if<Command>(&output)) {
    const ControlMessage message =
        std::visit([](const auto& m) { return ControlMessage(m); }, command->command);
    return "command " + shardbus::to_text(command->to) + " " + shardbus::to_text(message);
  }
  if (const auto* ask = std::get_if<AskReport>(&output)) {
    return "ask " + shardbus::to_text(ask->to) + " " +
           shardbus::to_text(ControlMessage(ask->request));
  }
  if (const auto* publish = std::get_if<Publish>(&output)) {
    return "publish " + shardbus::to_text(publish->delta);
  }
  if (const auto* ordered = std::get_if<Ordered>(&output)) {
    return std::string("ordered ") + std::string(error_info(ordered->code).name) + " " +
           ordered->text;
  }
  const auto& note = std::get<Note>(output);
  return "note " + note.name + " " + note.text;
}

const char* name_of(OrderKind kind) {
  static constexpr std::array kNames = {"cordon", "drain", "uncordon", "suspend", "resume",
                                        "move",   "pin",   "unpin",    "apply",   "confirm",
                                        "split",  "merge", "isolate",  "release"};
  return kNames.at(static_cast<std::size_t>(kind));
}

std::string to_text(const Order& order) {
  std::string out = name_of(order.kind);
  if (!order.id.empty()) return out + " " + order.shard.type + " " + order.id;
  if (!order.shard.type.empty()) out += " " + shardbus::to_text(order.shard);
  if (!order.node.empty()) out += " " + order.node;
  if (!order.plan.empty()) out += " " + order.plan;
  return out;
}

}  // namespace shardbus::coordinator
