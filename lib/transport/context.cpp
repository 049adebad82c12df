#include "transport/context.hpp"

#include <cerrno>
#include <cstdint>
#include <string>

#include "os/threads.hpp"

namespace shardbus::transport {
namespace {

constexpr int kZeroCopyReceive = 10;  // draft number; honoured by 4.3.4 (zeromq finding 10)

// The kernel keeps 15 characters of a thread's name: four are left for this.
int number_of(const void* context) {
  return static_cast<int>((reinterpret_cast<std::uintptr_t>(context) >> 6) % 10'000);
}

}  // namespace

ZmqContext::ZmqContext() {
  try {
    // The first context starts libpgm and the last one ends it, without a lock. This one has no
    // threads and never ends, so that nodes and clients can start and stop concurrently.
    [[maybe_unused]] static const auto* const volatile kFirst = new zmq::context_t();
    context_.emplace(/*io_threads_=*/2, /*max_sockets_=*/8192);
    number_ = number_of(context_->handle());
    context_->set(zmq::ctxopt::thread_name_prefix, number_);
    context_->set(static_cast<zmq::ctxopt>(kZeroCopyReceive), 0);
  } catch (const zmq::error_t&) {
    // Both options are only tuning. A missing context is reported by make_socket.
  }
}

zmq::socket_t ZmqContext::make_socket(zmq::socket_type type) {
  if (!context_) throw zmq::error_t(EMFILE);
  return {*context_, type};
}

int ZmqContext::data_thread() {
  try {
    make_socket(zmq::socket_type::pair).close();  // the threads start with the first socket
  } catch (const zmq::error_t&) {
    return 0;
  }
  return os::thread_named(std::to_string(number_) + "/ZMQbg/IO/0");
}

}  // namespace shardbus::transport
