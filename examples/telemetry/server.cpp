// A TCP front end for the meters, with the node in the same process. See README.md.
#include <utility>  // asio 1.22 uses it without including it

#include <asio.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <shardbus/asio.hpp>
#include <sstream>

#include "entities.hpp"

namespace {

using asio::awaitable;
using asio::use_awaitable;
using asio::ip::tcp;
using namespace asio::experimental::awaitable_operators;

template <class T>
std::string line_of(const T& value) {
  return (std::ostringstream() << value << '\n').str();
}

awaitable<void> follow(tcp::socket& socket, shardbus::Watch<std::uint64_t>& totals) {
  for (bool open = true; open;) {
    const auto total = co_await shardbus::async_next(totals, use_awaitable);
    const std::string line = line_of(total);
    co_await async_write(socket, asio::buffer(line), use_awaitable);
    open = total.has_value();
  }
}

// Unlike a watch, it skips nothing, and a peer can resume from the last cursor that it has read.
awaitable<void> audit(tcp::socket& socket, shardbus::Follower<telemetry::SiteEvent>& events) {
  for (bool open = true; open;) {
    const auto one = co_await shardbus::async_next(events, use_awaitable);
    open = one.has_value();
    const auto wh = [](const auto& event) { return line_of(event.wh); };
    const std::string line =
        open ? one->cursor + (one->event.index() == 0 ? " +" : " -") + std::visit(wh, one->event)
             : line_of(one.error());
    co_await async_write(socket, asio::buffer(line), use_awaitable);
  }
}

awaitable<void> serve(tcp::socket socket, const shardbus::Node& node) {
  for (std::string input;;) {
    const std::size_t size =
        co_await async_read_until(socket, asio::dynamic_buffer(input, 1024), '\n', use_awaitable);
    std::istringstream words(input.substr(0, size));
    input.erase(0, size);
    std::string command, id,
        answer = "usage: report DEVICE SITE WH | watch SITE | audit SITE AFTER\n";
    telemetry::Reading reading;
    if (words >> command >> id && command == "watch") {
      auto totals = node.entity<telemetry::Site>(id).watch(telemetry::Total{});
      // The watch is cancelled when the peer closes the connection, or sends anything.
      co_await (follow(socket, totals) || socket.async_wait(tcp::socket::wait_read, use_awaitable));
      co_return;
    }
    if (std::string after; command == "audit" && words >> after) {
      auto events = node.entity<telemetry::Site>(id).follow<telemetry::SiteEvent>(after);
      co_await (audit(socket, events) || socket.async_wait(tcp::socket::wait_read, use_awaitable));
      co_return;
    }
    if (command == "report" && words >> reading.site >> std::ws && words.peek() != '-' &&
        words >> reading.counter_wh) {
      const auto device = node.entity<telemetry::Device>(id).with_retry();
      answer = line_of(co_await shardbus::async_ask(device, reading, use_awaitable));
    }
    co_await async_write(socket, asio::buffer(answer), use_awaitable);
  }
}

awaitable<void> accept_all(tcp::acceptor& acceptor, const shardbus::Node& node) {
  for (;;) {
    tcp::socket socket = co_await acceptor.async_accept(use_awaitable);
    co_spawn(acceptor.get_executor(), serve(std::move(socket), node), asio::detached);
  }
}

}  // namespace

int main(int count, char** words) try {
  if (count == 2 && words[1] == std::string_view("describe")) {
    std::cout << shardbus::describe_as_json(telemetry::types());
    return 0;
  }
  if (count != 3 && count != 5)
    throw std::invalid_argument("usage: telemetry STORE PORT [PULL PUB] | telemetry describe");
  asio::io_context io;  // before the node, whose end completes the open calls
  shardbus::NodeOptions options{.listen = "tcp://127.0.0.1:0", .run_on_caller = false};
  options.store.url = words[1];
  shardbus::PlainPorts ports;
  if (count == 5) ports = {.pull_listen = words[3], .pub_listen = words[4], .pub_types = {"site"}};
  auto node = shardbus::Node::start_with_ports(options, ports).value();
  for (const shardbus::EntityType& type : telemetry::types()) node.host(type).check();

  tcp::acceptor acceptor(io, *tcp::resolver(io).resolve("127.0.0.1", words[2]).begin());
  co_spawn(io, accept_all(acceptor, node),
           [](const std::exception_ptr& error) { std::rethrow_exception(error); });
  shardbus::Status left;
  asio::signal_set signals(io, SIGINT, SIGTERM);
  signals.async_wait([&](auto... /*signal*/) {
    node.leave_async(std::chrono::seconds(20), [&](const shardbus::Status& outcome) {
      asio::post(io, [&, outcome] {
        left = outcome;
        io.stop();
      });
    });
  });
  std::cout << "listening on " << acceptor.local_endpoint() << std::endl;
  io.run();
  left.check();
} catch (const std::exception& error) {
  std::cerr << "telemetry: " << error.what() << '\n';
  return 1;
}
