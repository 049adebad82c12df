#include "support/golden.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <vector>

#include "support/rewrite.hpp"

namespace shardbus::golden {
namespace {

namespace fs = std::filesystem;

std::string read(const fs::path& path) {
  std::ifstream in(path);
  std::stringstream text;
  text << in.rdbuf();
  return text.str();
}

void expect_probe(const Player& player, std::string_view name) {
  const auto* const found = std::ranges::find(kMarkNames, name);
  ASSERT_NE(found, kMarkNames.end()) << "marks.def has no probe " << name;
  EXPECT_TRUE(player.marks().has(static_cast<Mark>(found - kMarkNames.begin())))
      << "the transcript has not reached the probe " << name;
}

// The file as it should be: comments and commands as they are, each with its transcript.
std::string perform(const std::string& script, Player& player) {
  constexpr std::string_view kProbe = "> probe ";
  std::string out;
  std::istringstream lines(script);
  for (std::string line; std::getline(lines, line);) {
    const bool command = line.rfind("> ", 0) == 0;
    if (command || line.empty() || line[0] == '#') out += line + "\n";
    if (line.starts_with(kProbe)) {
      expect_probe(player, line.substr(kProbe.size()));
    } else if (command) {
      out += player.play(line.substr(2));
    }
  }
  return out;
}

class GoldenTest : public testing::Test {
 public:
  GoldenTest(fs::path path, MakePlayer make) : path_(std::move(path)), make_(std::move(make)) {}

  void TestBody() override {
    const std::string expected = read(path_);
    const auto player = make_();
    const std::string actual = perform(expected, *player);
    if (test::rewrites_files()) {
      std::ofstream(path_) << actual;
    } else {
      EXPECT_EQ(actual, expected) << path_ << "\nIf the change is wanted: set SHARDBUS_REWRITE=1";
    }
  }

 private:
  fs::path path_;
  MakePlayer make_;
};

}  // namespace

void register_folder(const std::string& folder, const MakePlayer& make) {
  std::vector<fs::path> files;
  for (const auto& entry : fs::directory_iterator(folder)) {
    if (entry.path().extension() == ".txt") files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  for (const fs::path& path : files) {
    testing::RegisterTest(fs::path(folder).filename().c_str(), path.stem().c_str(), nullptr,
                          nullptr, path.c_str(), 1,
                          [=]() -> testing::Test* { return new GoldenTest(path, make); });
  }
}

}  // namespace shardbus::golden
