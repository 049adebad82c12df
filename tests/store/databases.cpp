#include "store/databases.hpp"

#include <spawn.h>
#include <sqlite3.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <sstream>

namespace shardbus::store::test {
namespace {

class ServerProcess {
 public:
  ServerProcess() {
    std::array<int, 2> ends{};
    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data());
    socket_ = ends[0];
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    const char* modules = "PYTHONPATH=" SHARDBUS_TESTS "/store/../support";
    const char* script = SHARDBUS_TESTS "/store/server.py";
    std::array<const char*, 6> words{"env", modules, SHARDBUS_PYTHON, "-B", script};
    posix_spawnp(&pid_, "env", &actions, nullptr, const_cast<char**>(words.data()), environ);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
  }
  ~ServerProcess() {
    close(socket_);
    waitpid(pid_, nullptr, 0);
  }

  [[nodiscard]] std::string ask(const std::string& line) const {
    send(socket_, line.data(), line.size(), MSG_NOSIGNAL);
    std::string answer;
    for (char one = 0; read(socket_, &one, 1) == 1; answer += one) {
      if (one == '\n') return answer;
    }
    throw std::runtime_error("server.py failed at: " + line);
  }

 private:
  int socket_ = -1;
  pid_t pid_ = 0;
};

}  // namespace

std::string server(const std::string& command) {
  static const ServerProcess kProcess;
  return kProcess.ask(command + "\n");
}

std::string Psql::operator()(const std::string& sql) const {
  PGresult* result = PQexec(connection_, sql.c_str());
  const bool failed = PQresultStatus(result) == PGRES_FATAL_ERROR;
  std::string value =
      PQntuples(result) > 0 && PQnfields(result) > 0 ? PQgetvalue(result, 0, 0) : "";
  PQclear(result);
  if (failed) throw std::runtime_error(PQerrorMessage(connection_));
  return value;
}

std::string run_sqlite(const std::string& path, const std::string& sql) {
  sqlite3* database = nullptr;
  sqlite3_open(path.c_str(), &database);
  sqlite3_busy_timeout(database, 30'000);
  std::string value;
  const auto keep = [](void* into, int, char** values, char**) {
    *static_cast<std::string*>(into) = values[0];
    return 0;
  };
  const bool failed = sqlite3_exec(database, sql.c_str(), keep, &value, nullptr) != SQLITE_OK;
  if (failed) value = sqlite3_errmsg(database);
  sqlite3_close(database);
  if (failed) throw std::runtime_error(value);
  return value;
}

TemporaryFolder::TemporaryFolder()
    : path_(std::filesystem::temp_directory_path() / "shardbus-store-XXXXXX") {
  if (mkdtemp(path_.data()) == nullptr) throw std::runtime_error("cannot create " + path_);
}

std::string read_file(const std::string& path) {
  std::ostringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  return bytes.str();
}

void write_file(const std::string& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary) << bytes;
}

}  // namespace shardbus::store::test
