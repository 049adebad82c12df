// The connections of the HTTP endpoint. One thread does all their I/O, so a slow client holds no
// thread, and every connection is bounded in bytes and time. cpp-httplib's own loop has neither.
#pragma once

#include <poll.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "http/listener.hpp"

namespace shardbus::http {

// Serves one request for each connection.
class Server {
 public:
  // Called on several threads with the head of a request; returns the whole response.
  using Respond = std::function<std::string(const std::string& head)>;

  // Requests that must not wait behind the others.
  using IsUrgent = std::function<bool(const std::string& head)>;

  // Throws std::system_error without threads or descriptors.
  Server(Descriptor listener, Respond respond, IsUrgent is_urgent);
  ~Server() { stop(); }
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

 private:
  using Clock = std::chrono::steady_clock;
  struct Connection {
    // It waits for the client to close, because unread input would reset the response.
    enum class Stage : std::uint8_t { reading, working, writing, closing };
    Descriptor socket;
    Clock::time_point deadline;
    Stage stage = Stage::reading;
    std::string bytes{};
    std::size_t written = 0;
  };
  struct Job {
    std::uint64_t connection = 0;
    std::string bytes;
  };

  struct Queue {
    std::deque<Job> jobs;
    std::condition_variable signal;
  };

  void stop();
  void wake();
  void run_io();
  void run_worker(Queue& queue);
  bool take_responses();
  void accept_new();
  bool advance(std::uint64_t number, Connection& connection);
  void submit(std::uint64_t number, Connection& connection);
  static void start_writing(Connection& connection, std::string response);

  Descriptor listener_;
  Descriptor wakeup_;
  Respond respond_;
  IsUrgent is_urgent_;
  std::map<std::uint64_t, Connection> connections_;  // oldest first; of the I/O thread
  std::uint64_t accepted_ = 0;
  Clock::time_point accept_after_{};
  std::mutex mutex_;  // guards the next four
  Queue plain_, urgent_;
  std::deque<Job> responses_;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace shardbus::http
