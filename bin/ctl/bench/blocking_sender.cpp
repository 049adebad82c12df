#include <thread>
#include <utility>

#include "ctl/bench/sender.hpp"

namespace shardbusctl::bench {
namespace {

class BlockingSender final : public Sender {
 public:
  BlockingSender(std::shared_ptr<shardbus::Messenger> via, SenderOptions options)
      : Sender(std::move(via), std::move(options)) {}

 private:
  void begin() override {
    thread_ = std::jthread([this] {
      while (left() > 0) ask_one();
      finish();
    });
  }

  void ask_one() {
    const auto begin = steady_clock::now();
    const Sent sent = next();
    ++tally_.asks;
    const auto reply = via().ask_and_wait(message(sent), kAskTimeout);
    tally_.latency_ns.add(static_cast<std::uint64_t>((steady_clock::now() - begin).count()));
    if (reply) {
      check(sent, {shardbus::Errc::ok, {}, *reply});
    } else {
      note_error(reply.error());
    }
    note_ended(1);
  }

  std::jthread thread_;
};

}  // namespace

std::unique_ptr<Sender> make_blocking_sender(std::shared_ptr<shardbus::Messenger> via,
                                             SenderOptions options) {
  return std::make_unique<BlockingSender>(std::move(via), std::move(options));
}

}  // namespace shardbusctl::bench
