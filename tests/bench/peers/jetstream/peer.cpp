// The publisher and the reader of a JetStream stream on disk.
//   peer URL SEND    SEND: now | buffered
// The reader is an ordered consumer, which like a follower acknowledges and stores nothing.
#include <nats/nats.h>

#include <atomic>

#include "topic_load.hpp"

namespace {

std::atomic<TopicLoad*> running;

void check(natsStatus status) {
  if (status != NATS_OK) fail(natsStatus_GetText(status));
}

void on_ack(jsCtx*, natsMsg* published, jsPubAck* ack, jsPubAckErr* error, void*) {
  if (ack == nullptr) fail(natsStatus_GetText(error->Err));
  running.load()->acked(ack->Sequence);
  natsMsg_Destroy(published);
}

jsCtx* connect(const char* url, bool send_now) {
  natsOptions* options = nullptr;
  natsConnection* connection = nullptr;
  check(natsOptions_Create(&options));
  check(natsOptions_SetURL(options, url));
  check(natsOptions_SetSendAsap(options, send_now));
  check(natsConnection_Connect(&connection, options));
  natsOptions_Destroy(options);
  jsOptions settings;
  jsOptions_Init(&settings);
  settings.PublishAsync.AckHandler = on_ack;
  jsCtx* context = nullptr;
  check(natsConnection_JetStream(&context, connection, &settings));
  return context;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 3) fail("see the head of peer.cpp");
  jsCtx* const publisher = connect(arguments[1], arguments[2] == std::string_view("now"));
  jsStreamConfig stream;
  jsStreamConfig_Init(&stream);
  stream.Name = "bench";
  stream.Storage = js_FileStorage;
  check(js_AddStream(nullptr, publisher, &stream, nullptr, nullptr));
  jsSubOptions ordered;
  jsSubOptions_Init(&ordered);
  ordered.Ordered = true;
  natsSubscription* reader = nullptr;
  check(
      js_SubscribeSync(&reader, connect(arguments[1], true), "bench", nullptr, &ordered, nullptr));

  const auto publish_all = [&](TopicLoad& load) {
    running = &load;
    for (auto messages = load.next(); !messages.empty(); messages = load.next()) {
      for (const Message& one : messages)
        check(js_PublishAsync(publisher, "bench", &one, sizeof one, nullptr));
    }
  };
  serve_topic(publish_all, [&](TopicLoad& load) {
    natsMsg* one = nullptr;
    check(natsSubscription_NextMsg(&one, reader, 60'000));
    load.read({natsMsg_GetData(one), static_cast<std::size_t>(natsMsg_GetDataLength(one))});
    natsMsg_Destroy(one);
  });
}
