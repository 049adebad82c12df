// Seeds as addresses, names and files. Lookups are tested in tests/network.
#include "transport/seeds.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>

#include "transport/validate.hpp"

namespace shardbus::transport {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

TEST(Seeds, AreToldApart) {
  EXPECT_EQ(parse_seed("tcp://10.0.0.1:7400")->kind, SeedKind::address);
  EXPECT_EQ(parse_seed("tcp://[::1]:7400")->kind, SeedKind::address);
  EXPECT_EQ(parse_seed("tcp://localhost:7400")->kind, SeedKind::host);
  EXPECT_EQ(parse_seed("dns://localhost:7400")->kind, SeedKind::name);
  EXPECT_EQ(parse_seed("file:///etc/seeds")->path, "/etc/seeds");
  for (const char* wrong : {"", "seed", "tcp://a", "dns://a", "dns://:1", "file://", "file://a/b",
                            "file:///", "http://a:1"}) {
    EXPECT_EQ(parse_seed(wrong).error().code(), Errc::bad_address) << wrong;
  }
}

TEST(Seeds, SeveralAddressesOfANetworkAreNotOneNode) {
  EXPECT_TRUE(names_one_node({"tcp://10.0.0.1:1"}));
  EXPECT_TRUE(names_one_node({"tcp://127.0.0.1:1", "tcp://127.0.1.1:1"}));
  EXPECT_FALSE(names_one_node({"tcp://10.0.0.1:1", "tcp://10.0.0.2:1"}));
  EXPECT_FALSE(names_one_node({}));
  EXPECT_TRUE(names_one_node({"tcp://10.0.0.1:1", "tcp://[fd00::1]:1"}));
  EXPECT_FALSE(names_one_node({"tcp://[fd00::1]:1", "tcp://[fd00::2]:1"}));
}

class SeedFileTest : public testing::Test {
 protected:
  SeedFileTest() : path_(testing::TempDir() + "seeds_" + std::to_string(getpid())) {}
  ~SeedFileTest() override { std::remove(path_.c_str()); }
  void write(const std::string& text) const { std::ofstream(path_) << text; }
  struct Read {
    std::vector<std::string> addresses;
    std::string trouble;
  };
  [[nodiscard]] Read read() const {
    const SeedFile file = read_seed_file(path_);
    Read found{{}, file.trouble};
    for (const SeedSource& entry : file.entries) found.addresses.push_back(entry.text);
    return found;
  }
  std::string path_;
};

TEST_F(SeedFileTest, IsReadAnewEachTime) {
  write("# the first two\n\n tcp://10.0.0.2:7400 \r\ntcp://10.0.0.1:7400\n");
  EXPECT_THAT(read().addresses, ElementsAre("tcp://10.0.0.2:7400", "tcp://10.0.0.1:7400"));
  write("tcp://10.0.0.3:7400\ntcp://10.0.0.3:7400");
  EXPECT_THAT(read().addresses, ElementsAre("tcp://10.0.0.3:7400"));
  write("tcp://10.0.0.3:7400 # the third\n \t# none\ntcp://10.0.0.4:7400\t#the fourth\n");
  EXPECT_THAT(read().addresses, ElementsAre("tcp://10.0.0.3:7400", "tcp://10.0.0.4:7400"));
  write("");
  EXPECT_THAT(read().addresses, IsEmpty());
  EXPECT_EQ(read().trouble, "");
}

TEST_F(SeedFileTest, IsReadAsEditorsSaveIt) {
  write(
      "\xef\xbb\xbf"
      "a:1, TCP://b:2,\r\nDNS://c:3\r[0:0::1]:4");
  EXPECT_THAT(read().addresses,
              ElementsAre("tcp://a:1", "tcp://b:2", "dns://c:3", "tcp://[::1]:4"));
  EXPECT_EQ(read().trouble, "");
  write(
      std::string("\xff\xfe"
                  "a\0:\0"
                  "1\0",
                  8));
  EXPECT_THAT(read().trouble, HasSubstr("save it as UTF-8"));
}

TEST_F(SeedFileTest, MistakesNameFileAndLine) {
  EXPECT_THAT(read().trouble, HasSubstr(path_ + ": No such file"));
  write("file:///etc/seeds\n");
  EXPECT_THAT(read().trouble, HasSubstr(":1: a file of seeds names no other file"));
}

TEST_F(SeedFileTest, AMistakeCostsItsLineAlone) {
  write("tcp://10.0.0.1:7400\n10.0.0.2\ntcp://10.0.0.3:7400\ntcp://10.0.0.4:0\n");
  const Read found = read();
  EXPECT_THAT(found.addresses, ElementsAre("tcp://10.0.0.1:7400", "tcp://10.0.0.3:7400"));
  EXPECT_THAT(found.trouble, HasSubstr(path_ + ":2: \"10.0.0.2\""));
  EXPECT_THAT(found.trouble, HasSubstr(path_ + ":4: "));
}

// One such text in a frame made its receiver drop what others had in it.
TEST(Validate, TextsAreUtf8) {
  for (const std::string text : {"m\xff", "caf\xe9", "a name of several words \xc3"}) {
    EXPECT_EQ(fault_of({text, "id", "get", {}}), Fault::type);
    EXPECT_EQ(fault_of({"cart", text, text, {}}), Fault::method) << "an id may have any bytes";
    EntityType type;
    type.name = text;
    EXPECT_THAT(validate(type).text(), HasSubstr("1 to 64 bytes of UTF-8"));
    NodeOptions options;
    options.cluster = text;
    EXPECT_THAT(validate(options).text(), HasSubstr("1 to 64 bytes of UTF-8"));
  }
  EXPECT_EQ(fault_of({"caf\xc3\xa9", "id", "get", {}}), Fault::none);
}

TEST(Validate, DowningNeedsWhatBelongsToIt) {
  NodeOptions options;
  EXPECT_TRUE(validate(options).ok());
  options.downing = DowningPolicy::static_quorum;
  EXPECT_THAT(validate(options).text(), HasSubstr("needs quorum_size"));
  options.quorum_size = 2;
  EXPECT_TRUE(validate(options).ok());
  options.downing = DowningPolicy::keep_oldest;
  EXPECT_THAT(validate(options).text(), HasSubstr("belongs to downing = static-quorum"));
  options.quorum_size = 0;
  options.downing = DowningPolicy::lease_majority;
  EXPECT_THAT(validate(options).text(),
              HasSubstr("needs a lease store; set store to a PostgreSQL URL"));
  options.downing = DowningPolicy::down_all;
  options.min_members = 0;
  EXPECT_THAT(validate(options).text(), HasSubstr("min_members"));
  options.min_members = 3;
  options.seeds = {"tcp://10.0.0.1:7400", "dns://shardbus:7400", "file:///etc/seeds"};
  EXPECT_TRUE(validate(options).ok());
  options.seeds = {"dns://shardbus:0"};
  EXPECT_THAT(validate(options).text(), HasSubstr("nobody can be reached at port 0"));
  options.seeds = {"file://seeds"};
  EXPECT_EQ(validate(options).code(), Errc::bad_address);
}

}  // namespace
}  // namespace shardbus::transport
