// Input as people type it. The library and shardbusd must agree on every address.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/address.hpp"
#include "common/duration.hpp"
#include "common/words.hpp"
#include "daemon/config.hpp"
#include "transport/endpoint.hpp"
#include "transport/node_addresses.hpp"
#include "transport/seeds.hpp"
#include "transport/validate.hpp"

namespace shardbus::grammar_test {
namespace {

using shardbusd::load_config;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Pairs = std::vector<std::pair<std::string, std::string>>;

TEST(Grammar, Addresses) {
  const Pairs right{{"tcp://db1:7400", "tcp://db1:7400"},
                    {"db1:7400", "tcp://db1:7400"},
                    {" \tTCP://Db_1.example.:07400\r\n", "tcp://Db_1.example.:7400"},
                    {"[0:0::1]:1", "tcp://[::1]:1"},
                    {"Tcp://[FE80::1%lo]:65535", "tcp://[fe80::1%lo]:65535"},
                    {"[127.0.0.1]:1", "tcp://127.0.0.1:1"},
                    {"127.1:1", "tcp://127.0.0.1:1"},
                    {"tcp:1", "tcp://tcp:1"},
                    {"*:0", "tcp://*:0"}};
  for (const auto& [typed, meant] : right) {
    EXPECT_EQ(transport::parse_endpoint(typed).value().text(), meant);
    EXPECT_EQ(shardbus_tools::parse_address(typed).value().text(), meant);
  }
  for (const char* wrong : {"",
                            "db1",
                            "7400",
                            ":7400",
                            "db1:",
                            "db1:65536",
                            "db1:-1",
                            "db1:+1",
                            "db1: 1",
                            "a b:1",
                            "a:1/",
                            "tcp://",
                            "tcp:/a:1",
                            "udp://a:1",
                            "tcp://tcp://a:1",
                            "::1:7400",
                            "[::1]",
                            "[]:1",
                            "[::1:7400",
                            "[::g]:1",
                            "[fe80::1%]:1",
                            "10.0.0.256:1",
                            "a:1,b:2",
                            "a;b:1",
                            "me@a:1"}) {
    EXPECT_FALSE(transport::parse_endpoint(wrong)) << wrong;
    EXPECT_FALSE(shardbus_tools::parse_address(wrong)) << wrong;
  }
}

TEST(Grammar, Seeds) {
  const std::string list = " a:1, DNS://b:2 ,,File:///etc/My Seeds,\ttcp://[::1]:3,";
  const auto meant = ElementsAre("tcp://a:1", "dns://b:2", "file:///etc/My Seeds", "tcp://[::1]:3");
  EXPECT_THAT(transport::normal_seeds({list, ""}).value(), meant);
  EXPECT_THAT(load_config({"--seeds", list}, {}).options.node.seeds, meant);
  EXPECT_THAT(load_config({}, {{"SHARDBUS_SEEDS", list}}).options.node.seeds, meant);
  EXPECT_THAT(transport::normal_seeds({"file:///a,b"}).value(), ElementsAre("file:///a,b"));
  for (const char* wrong : {"a", "a:0", "*:1", "dns://tcp://a:1", "file://a", "a:1 b:2"}) {
    EXPECT_FALSE(transport::normal_seeds({wrong})) << wrong;
    EXPECT_EQ(load_config({"--seeds", wrong}, {}).problems.size(), 1U) << wrong;
  }
}

TEST(Grammar, Durations) {
  const std::vector<std::pair<const char*, std::int64_t>> right{
      {"1.5s", 1500},      {"1m30s", 90'000},      {"5 s", 5000},       {"1h", 3'600'000},
      {"2D", 172'800'000}, {" 1 M 30 S ", 90'000}, {"1m500ms", 60'500}, {".1s", 100},
      {"0.1ms", 1},        {"0.5ms0.5ms", 1},      {"0s", 0},           {"1.001s", 1001}};
  for (const auto& [typed, meant] : right)
    EXPECT_EQ(shardbus_tools::parse_duration(typed), milliseconds(meant)) << typed;
  for (const char* wrong : {" ", "5", "1.5", "1m30", ".s", "1.2.3s", "1,5s", "1 5s", "1m-5s", "+1s",
                            "1e3s", "5 m s", "5min", "1w", "13000000d13000000d"})
    EXPECT_FALSE(shardbus_tools::parse_duration(wrong)) << wrong;
}

TEST(Grammar, BooleansAndChoices) {
  for (const char* yes : {"True", "YES", "on", "1", " true\r"})
    EXPECT_TRUE(load_config({"--proxy", yes}, {}).options.node.proxy) << yes;
  for (const char* no : {"False", "no", "OFF", "0"})
    EXPECT_FALSE(load_config({"--death-proof", no}, {}).options.node.death_proof) << no;
  for (const char* wrong : {"", "2", "tru", "yes no"})
    EXPECT_FALSE(shardbus_tools::parse_bool(wrong)) << wrong;
  for (const char* typed : {"Keep-Oldest", "KEEP_OLDEST", " keep_oldest "})
    EXPECT_EQ(load_config({"--downing", typed}, {}).options.node.downing,
              DowningPolicy::keep_oldest);
}

TEST(Grammar, VariablesOfKubernetesServicesAreIgnored) {
  for (const std::string service : {"SHARDBUS_CLIENT", "SHARDBUS_A_0", "SHARDBUS_LISTEN"}) {
    shardbusd::Environment variables;
    for (const auto& [suffix, value] : Pairs{{"_SERVICE_HOST", "x"},
                                             {"_SERVICE_PORT", "7400"},
                                             {"_SERVICE_PORT_FRONT_END", "7400"},
                                             {"_PORT", "tcp://10.0.0.1:7400"},
                                             {"_PORT_7400_TCP", "tcp://10.0.0.1:7400"},
                                             {"_PORT_7400_TCP_PROTO", "tcp"},
                                             {"_PORT_53_UDP_PORT", "53"},
                                             {"_PORT_1_SCTP_ADDR", "10.0.0.1"}})
      variables.emplace_back(service + suffix, value);
    EXPECT_THAT(load_config({}, variables).problems, IsEmpty());
  }
  for (const char* typo : {"SHARDBUS_SEED", "SHARDBUS_PEER_PORT", "SHARDBUS_LISTEN_ADDR",
                           "SHARDBUS_LISTEN_HOST", "SHARDBUS_LISTEN_TCP", "SHARDBUS_TCP_PORT"})
    EXPECT_THAT(load_config({}, {{typo, "7400"}}).problems, ElementsAre(HasSubstr(typo)));
}

struct Addresses {
  std::string listen, peer, gossip, advertise;
  [[nodiscard]] NodeOptions options() const {
    return {.listen = listen, .peer_listen = peer, .gossip_listen = gossip, .advertise = advertise};
  }
  [[nodiscard]] std::vector<std::string> problems() const {
    return load_config({"--listen=" + listen, "--peer-listen=" + peer, "--gossip-listen=" + gossip,
                        "--advertise=" + advertise},
                       {})
        .problems;
  }
};

TEST(NodeAddresses, WhatCannotWorkIsRefusedWithTheOption) {
  const std::vector<std::pair<Addresses, std::string>> wrong{
      {{"0.0.0.0:7400", "", "", ""}, "listen"},
      {{"[0::0]:7400", "", "", ""}, "listen"},
      {{"[::1]:7400", "0.0.0.0:7401", "", ""}, "peer_listen"},
      {{"127.0.0.1:7400", "127.0.0.1:7400", "", ""}, "peer_listen"},
      {{"127.0.0.1:7400", "127.0.0.1:7402", "", ""}, "peer_listen"},
      {{"127.0.0.1:7400", "", "*:7401", ""}, "gossip_listen"},
      {{"*:7400", "", "", "0.0.0.0"}, "advertise"},
      {{"*:7400", "", "", "[::]:7400"}, "advertise"},
      {{"*:7400", "", "", "a:0"}, "advertise"},
      {{"*:7400", "", "", "a:b"}, "advertise"},
      {{"*:7400", "", "", "a:65534"}, "advertise"},
      {{"*:7400", "*:10", "", "a:7000"}, "advertise"},
      {{"*:0", "", "", "a:7400"}, "advertise"},
      {{"*:7400", "", "", std::string(245, 'a')}, "advertise"}};
  for (const auto& [given, option] : wrong) {
    SCOPED_TRACE(given.listen + " " + given.peer + " " + given.gossip + " " + given.advertise);
    EXPECT_THAT(transport::validate(given.options()).text(), HasSubstr(option));
    EXPECT_THAT(given.problems(), ElementsAre(HasSubstr(": " + option + ": ")));
  }
}

TEST(NodeAddresses, AreAdvertisedAsOthersCanReachThem) {
  const std::vector<std::pair<Addresses, std::string>> right{
      {{"10.0.0.1:1", "0.0.0.0:5", "[::]:6", ""},
       "tcp://10.0.0.1:1 tcp://10.0.0.1:5 tcp://10.0.0.1:6"},
      {{"*:7400", "", "", " a "}, "tcp://a:7400 tcp://a:7401 tcp://a:7402"},
      {{"*:7400", "", "", "a:100"}, "tcp://a:100 tcp://a:101 tcp://a:102"},
      {{"*:7400", "*:8400", "", "tcp://a:17400"}, "tcp://a:17400 tcp://a:18400 tcp://a:17402"},
      {{"[::]:1", "", "", "fd00::1"}, "tcp://[fd00::1]:1 tcp://[fd00::1]:2 tcp://[fd00::1]:3"},
      {{"[::]:1", "", "", "[::1]:7"}, "tcp://[::1]:7 tcp://[::1]:8 tcp://[::1]:9"}};
  transport::Resolver unused;
  for (const auto& [given, meant] : right) {
    EXPECT_THAT(given.problems(), IsEmpty());
    ASSERT_TRUE(transport::validate(given.options()).ok()) << meant;
    const auto bound = transport::listen_addresses(given.options(), unused);
    const auto told = transport::advertised_addresses(given.options(), bound.value());
    EXPECT_EQ(told.value().front + " " + told->peer + " " + told->gossip, meant);
  }
}

TEST(NodeAddresses, GiveValidAndDistinctDefaultNames) {
  EXPECT_EQ(transport::default_node_name("tcp://10.0.0.1:7400"), "10.0.0.1:7400");
  const std::string stem = "tcp://" + std::string(64, 'a');
  std::set<std::string> names;
  for (const std::string& front : std::vector<std::string>{stem + "1:7400", stem + "2:7400",
                                                           stem + "2:7410", "[fe80::1%lo]:7400"}) {
    const std::string name = transport::default_node_name(front);
    EXPECT_TRUE(transport::validate(NodeOptions{.name = name}).ok()) << name;
    EXPECT_TRUE(names.insert(name).second) << name;
  }
}

}  // namespace
}  // namespace shardbus::grammar_test
