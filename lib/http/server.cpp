#include "http/server.hpp"

#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include "transport/threads.hpp"

namespace shardbus::http {

namespace {

constexpr std::size_t kPlainThreads = 4;
constexpr std::size_t kUrgentThreads = 2;
constexpr std::size_t kConnectionsMax = 128;
constexpr std::size_t kWaitingRequestsMax = 48;
constexpr std::size_t kHeadBytesMax = std::size_t{16} << 10;
constexpr std::size_t kUnsentBytesMax = std::size_t{32} << 20;
constexpr std::chrono::seconds kConnectionPatience{10};

std::string refusal(const std::string& status) {
  return "HTTP/1.1 " + status + "\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
}

bool would_block() {
  return errno == EAGAIN || errno == EINTR;
}

}  // namespace

Server::Server(Descriptor listener, Respond respond, IsUrgent is_urgent)
    : listener_(std::move(listener)),
      wakeup_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      respond_(std::move(respond)),
      is_urgent_(std::move(is_urgent)) {
  if (wakeup_.get() < 0) throw std::system_error(errno, std::generic_category());
  try {
    threads_.push_back(transport::start_thread("sb-http", [this] { run_io(); }));
    for (std::size_t i = 0; i < kPlainThreads + kUrgentThreads; ++i) {
      Queue& queue = i < kPlainThreads ? plain_ : urgent_;
      threads_.push_back(transport::start_thread("sb-http", [this, &queue] { run_worker(queue); }));
    }
  } catch (const std::system_error&) {
    stop();
    throw;
  }
}

void Server::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  plain_.signal.notify_all();
  urgent_.signal.notify_all();
  wake();
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
}

void Server::wake() {
  ::eventfd_write(wakeup_.get(), 1);
}

void Server::run_worker(Queue& queue) {
  std::unique_lock lock(mutex_);
  for (;;) {
    queue.signal.wait(lock, [&] { return stopping_ || !queue.jobs.empty(); });
    if (stopping_) return;
    Job job = std::move(queue.jobs.front());
    queue.jobs.pop_front();
    lock.unlock();
    try {
      job.bytes = respond_(job.bytes);
    } catch (const std::exception&) {
      job.bytes = refusal("500 Internal Server Error");
    }
    lock.lock();
    responses_.push_back(std::move(job));
    wake();
  }
}

void Server::run_io() {
  using Stage = Connection::Stage;
  while (take_responses()) {
    const bool accepts = Clock::now() >= accept_after_;
    std::vector<pollfd> waits{{wakeup_.get(), POLLIN, 0},
                              {accepts ? listener_.get() : -1, POLLIN, 0}};
    for (const auto& [number, one] : connections_) {
      const short event = one.stage == Stage::writing ? POLLOUT : POLLIN;
      waits.push_back({one.stage == Stage::working ? -1 : one.socket.get(), event, 0});
    }
    ::poll(waits.data(), waits.size(), accepts && connections_.empty() ? -1 : 100);
    auto wait = waits.begin() + 2;
    for (auto one = connections_.begin(); one != connections_.end(); ++wait) {
      const bool stays = (wait->revents == 0 || advance(one->first, one->second)) &&
                         Clock::now() < one->second.deadline;
      one = stays ? std::next(one) : connections_.erase(one);
    }
    if (waits[1].revents != 0) accept_new();
  }
}

// False: the server stops.
bool Server::take_responses() {
  eventfd_t wakes = 0;
  ::eventfd_read(wakeup_.get(), &wakes);
  const std::lock_guard lock(mutex_);
  for (Job& job : std::exchange(responses_, {})) {
    std::size_t unsent = 0;
    for (const auto& [number, one] : connections_) unsent += one.bytes.size();
    const auto found = connections_.find(job.connection);
    if (found == connections_.end()) continue;
    const bool fits = unsent < kUnsentBytesMax || job.bytes.size() <= kHeadBytesMax;
    start_writing(found->second, fits ? std::move(job.bytes) : refusal("503 Service Unavailable"));
  }
  return !stopping_;
}

// One at a time, so that a request that has arrived is read before its connection is the oldest.
void Server::accept_new() {
  Descriptor socket(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  if (socket.get() < 0) {
    // Without a free descriptor, the listener stays readable.
    if (!would_block()) accept_after_ = Clock::now() + std::chrono::milliseconds(100);
    return;
  }
  if (connections_.size() >= kConnectionsMax) {
    const auto idle = std::ranges::find_if(connections_, [](const auto& one) {
      return one.second.stage != Connection::Stage::working;
    });
    connections_.erase(idle == connections_.end() ? connections_.begin() : idle);
  }
  connections_.emplace(++accepted_,
                       Connection{std::move(socket), Clock::now() + kConnectionPatience});
}

// False: the connection is over.
bool Server::advance(std::uint64_t number, Connection& connection) {
  const int socket = connection.socket.get();
  std::string& bytes = connection.bytes;
  if (connection.stage == Connection::Stage::writing) {
    const ssize_t sent = ::send(socket, bytes.data() + connection.written,
                                bytes.size() - connection.written, MSG_NOSIGNAL);
    if (sent < 0) return would_block();
    connection.written += static_cast<std::size_t>(sent);
    if (connection.written < bytes.size()) return true;
    std::string().swap(bytes);
    connection.stage = Connection::Stage::closing;
    return ::shutdown(socket, SHUT_WR) == 0;
  }
  std::array<char, 4096> buffer{};
  const ssize_t received = ::recv(socket, buffer.data(), buffer.size(), 0);
  if (received <= 0) return received < 0 && would_block();
  if (connection.stage == Connection::Stage::closing) return true;
  bytes.append(buffer.data(), static_cast<std::size_t>(received));
  if (bytes.find("\n\r\n") != std::string::npos || bytes.find("\n\n") != std::string::npos) {
    submit(number, connection);
  } else if (bytes.size() >= kHeadBytesMax) {
    start_writing(connection, refusal("431 Request Header Fields Too Large"));
  }
  return true;
}

void Server::submit(std::uint64_t number, Connection& connection) {
  Queue& queue = is_urgent_(connection.bytes) ? urgent_ : plain_;
  const std::lock_guard lock(mutex_);
  if (queue.jobs.size() >= kWaitingRequestsMax)
    return start_writing(connection, refusal("503 Service Unavailable"));
  queue.jobs.push_back({number, std::exchange(connection.bytes, {})});
  connection.stage = Connection::Stage::working;
  connection.deadline = Clock::time_point::max();
  queue.signal.notify_one();
}

void Server::start_writing(Connection& connection, std::string response) {
  connection.bytes = std::move(response);
  connection.stage = Connection::Stage::writing;
  connection.deadline = Clock::now() + kConnectionPatience;
}

}  // namespace shardbus::http
