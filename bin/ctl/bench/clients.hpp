// The clients of benchmarks, all in this process.
#pragma once

#include <cstdint>
#include <shardbus/client.hpp>
#include <string>
#include <vector>

#include "ctl/session.hpp"

namespace shardbusctl::bench {

// Lets this process hold the descriptors of so many clients, each with a session to every node that
// it may talk to. Errors: where the system allows fewer, the command ends and says how many.
void allow_descriptors(std::uint32_t clients, std::uint32_t sessions_each);

// One after the other. The keys of `globals` are for --node only, so they are not used here.
// Errors end the command.
std::vector<shardbus::Client> connect(const Globals& globals, const std::vector<std::string>& nodes,
                                      std::uint32_t clients, bool smart = true,
                                      const shardbus::ClientSecurity& security = {});

}  // namespace shardbusctl::bench
