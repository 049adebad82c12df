// A Session that calls the routines in this folder's SQL files.
#pragma once

#include "store/history.hpp"
#include "store/postgresql/connection.hpp"
#include "store/postgresql/hosts.hpp"
#include "store/postgresql/row_array.hpp"

namespace shardbus::store::postgresql {

std::shared_ptr<Session> make_session(Hosts::Found server, RowTypes row_types,
                                      const DriverOptions& options, const std::string& identity,
                                      History& history);

}  // namespace shardbus::store::postgresql
