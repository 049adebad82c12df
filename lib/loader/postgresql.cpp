// The functions of libpq that the shared library calls.
#include <libpq-fe.h>

#include "loader/database_library.hpp"
#include "loader/forward.hpp"

namespace {

void* find_symbol(const char* name) {
  static const shardbus::loader::DatabaseLibrary kLibrary("libpq.so.5", "libpq5",
                                                          "PQconnectdbParams");
  return kLibrary.find(name);
}

}  // namespace

SHARDBUS_FORWARD(PQbackendPID, 1)
SHARDBUS_FORWARD(PQcancel, 3)
SHARDBUS_FORWARD(PQclear, 1)
SHARDBUS_FORWARD(PQconnectdbParams, 3)
SHARDBUS_FORWARD(PQconnectionNeedsPassword, 1)
SHARDBUS_FORWARD(PQconnectionUsedPassword, 1)
SHARDBUS_FORWARD(PQconninfoFree, 1)
SHARDBUS_FORWARD(PQconninfoParse, 2)
SHARDBUS_FORWARD(PQconsumeInput, 1)
SHARDBUS_FORWARD(PQerrorMessage, 1)
SHARDBUS_FORWARD(PQfinish, 1)
SHARDBUS_FORWARD(PQflush, 1)
SHARDBUS_FORWARD(PQfreeCancel, 1)
SHARDBUS_FORWARD(PQfreemem, 1)
SHARDBUS_FORWARD(PQgetCancel, 1)
SHARDBUS_FORWARD(PQgetResult, 1)
SHARDBUS_FORWARD(PQgetisnull, 3)
SHARDBUS_FORWARD(PQgetlength, 3)
SHARDBUS_FORWARD(PQgetvalue, 3)
SHARDBUS_FORWARD(PQhost, 1)
SHARDBUS_FORWARD(PQisBusy, 1)
SHARDBUS_FORWARD(PQntuples, 1)
SHARDBUS_FORWARD(PQpingParams, 3)
SHARDBUS_FORWARD(PQport, 1)
SHARDBUS_FORWARD(PQputCopyData, 3)
SHARDBUS_FORWARD(PQputCopyEnd, 2)
SHARDBUS_FORWARD(PQreset, 1)
SHARDBUS_FORWARD(PQresultErrorField, 2)
SHARDBUS_FORWARD(PQresultErrorMessage, 1)
SHARDBUS_FORWARD(PQresultMemorySize, 1)
SHARDBUS_FORWARD(PQresultStatus, 1)
SHARDBUS_FORWARD(PQsendPrepare, 5)
SHARDBUS_FORWARD(PQsendQuery, 2)
SHARDBUS_FORWARD(PQsendQueryParams, 8)
SHARDBUS_FORWARD(PQsendQueryPrepared, 7)
SHARDBUS_FORWARD(PQserverVersion, 1)
SHARDBUS_FORWARD(PQsetErrorVerbosity, 2)
SHARDBUS_FORWARD(PQsetNoticeReceiver, 3)
SHARDBUS_FORWARD(PQsetSingleRowMode, 1)
SHARDBUS_FORWARD(PQsetnonblocking, 2)
SHARDBUS_FORWARD(PQsocket, 1)
SHARDBUS_FORWARD(PQstatus, 1)
