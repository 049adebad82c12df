// The publisher and the reader of a built-in topic.
//   peer ADDRESS
#include <shardbus/client.hpp>
#include <shardbus/follower.hpp>

#include "topic_load.hpp"

int main(int count, char** arguments) {
  if (count != 2) fail("see the head of peer.cpp");
  const auto publisher = shardbus::Client::connect({.nodes = {arguments[1]}}).value();
  const auto reader = shardbus::Client::connect({.nodes = {arguments[1]}}).value();
  shardbus::RawFollower events(reader.messenger(), "topic", "bench", 0);
  const std::string head{'\xc4', sizeof(Message)};  // of a MessagePack `bin`

  const auto publish_all = [&](TopicLoad& load) {
    const auto on_ack = [&load](const shardbus::ReplyView& reply) {
      if (!reply.ok()) fail(reply.status().message());
      load.acked(shardbus::unpack<std::uint64_t>(reply.payload).value());
    };
    std::string payload;
    for (auto messages = load.next(); !messages.empty(); messages = load.next()) {
      for (const Message& one : messages) {
        payload.assign(head).append(reinterpret_cast<const char*>(&one), sizeof one);
        publisher.messenger()->ask({"topic", "bench", "publish", payload}, std::chrono::minutes(1),
                                   on_ack);
      }
    }
  };
  serve_topic(publish_all, [&](TopicLoad& load) {
    const shardbus::RawEvent one = events.next().value();
    load.read(std::string_view(one.event).substr(head.size()));
  });
}
