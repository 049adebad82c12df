// The publisher and the reader of a Redis stream.
//   peer PORT
// Each message is one pipelined XADD. The reader takes up to 1,000 with each XREAD.
#include <hiredis/hiredis.h>

#include <memory>

#include "topic_load.hpp"

namespace {

using Reply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;

redisContext* connect(const char* port) {
  redisContext* const context = redisConnect("127.0.0.1", std::stoi(port));
  if (context == nullptr || context->err != 0) fail("no connection to Redis");
  return context;
}

// It writes the appended commands only when it has no reply left, so they go out together.
Reply reply_of(redisContext* context, int type) {
  void* raw = nullptr;
  if (redisGetReply(context, &raw) != REDIS_OK) fail(context->errstr);
  Reply reply(static_cast<redisReply*>(raw), &freeReplyObject);
  if (reply->type != type) fail(reply->str != nullptr ? reply->str : "a reply of another type");
  return reply;
}

void publish_all(redisContext* publisher, TopicLoad& load) {
  for (std::size_t open = 0;; --open) {
    for (const Message& one : load.next_now()) {
      const char* words[] = {"XADD", "bench", "0-*", "m", reinterpret_cast<const char*>(&one)};
      const std::size_t sizes[] = {4, 5, 3, 1, sizeof one};
      redisAppendCommandArgv(publisher, 5, words, sizes);
      ++open;
    }
    if (open == 0) return;
    load.acked(std::strtoull(reply_of(publisher, REDIS_REPLY_STRING)->str + 2, nullptr, 10));
  }
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 2) fail("see the head of peer.cpp");
  redisContext* const publisher = connect(arguments[1]);
  redisContext* const reader = connect(arguments[1]);
  std::string last = "0";
  const auto read_some = [&](TopicLoad& load) {
    redisAppendCommand(reader, "XREAD COUNT 1000 BLOCK 0 STREAMS bench %s", last.c_str());
    const Reply streams = reply_of(reader, REDIS_REPLY_ARRAY);
    const redisReply& entries = *streams->element[0]->element[1];
    for (std::size_t i = 0; i < entries.elements; ++i) {
      const redisReply& value = *entries.element[i]->element[1]->element[1];
      load.read({value.str, value.len});
    }
    last = entries.element[entries.elements - 1]->element[0]->str;
  };
  serve_topic([&](TopicLoad& load) { publish_all(publisher, load); }, read_some);
}
