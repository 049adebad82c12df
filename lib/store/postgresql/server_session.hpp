// A Session that calls the routines in this folder's SQL files.
#pragma once

#include "store/postgresql/connection.hpp"
#include "store/postgresql/row_array.hpp"

namespace shardbus::store::postgresql {

std::shared_ptr<Session> make_session(std::unique_ptr<Connection> connection, RowTypes row_types,
                                      const DriverOptions& options, const std::string& identity);

}  // namespace shardbus::store::postgresql
