# libshardbus-http: a library of its own, so that only programs that use it need its dependencies.
if(NOT SHARDBUS_HTTP)
  return()
endif()

file(GLOB console_paths CONFIGURE_DEPENDS console/*.html console/*.css console/*.js console/*.svg)
set(console_rows "")
foreach(path IN LISTS console_paths)
  cmake_path(GET path FILENAME name)
  file(READ ${path} content)
  string(APPEND console_rows "    {\"${name}\", R\"console(${content})console\"},\n")
endforeach()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${console_paths})
set(console_source ${CMAKE_CURRENT_BINARY_DIR}/console_files.cpp)
file(CONFIGURE OUTPUT ${console_source} @ONLY CONTENT [[
#include "http/console_files.hpp"
std::span<const shardbus::http::ConsoleFile> shardbus::http::console_files() {
  static constexpr ConsoleFile kFiles[] = {
@console_rows@  };
  return kFiles;
}
]])
set_source_files_properties(${console_source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
                            COMPILE_OPTIONS -Wno-overlength-strings)

# What every request to the gateway passes is fully optimised.
add_library(shardbus_gateway OBJECT gateway/admission.cpp gateway/from_json.cpp gateway/gateway.cpp
            gateway/origins.cpp gateway/problem.cpp gateway/query.cpp gateway/routes.cpp
            gateway/events.cpp gateway/negotiation.cpp gateway/proxies.cpp server/handshakes.cpp
            server/request_head.cpp
            gateway/static_files.cpp gateway/streams.cpp gateway/to_json.cpp server/exchange.cpp
            server/graceful_close.cpp server/message.cpp server/server.cpp text.cpp
            ../core/access/policy.cpp ../wire/text.cpp)
shardbus_precompile(shardbus_gateway optimised)

# The sources of other folders are those that libshardbus does not export.
add_library(shardbus_http SHARED application_data.cpp collector.cpp console_api.cpp endpoint.cpp
            health.cpp metrics.cpp metrics_page.cpp node_queries.cpp otlp_encoding.cpp
            otlp_exporter.cpp preview.cpp server/listener.cpp server/tls.cpp
            gateway/failures.cpp gateway/readiness.cpp openapi/document.cpp openapi/request.cpp
            openapi/schemas.cpp
            token.cpp worker_metrics.cpp ../security/files.cpp ../security/key_text.cpp
            ../transport/endpoint.cpp ../transport/ip_address.cpp ${console_source}
            $<TARGET_OBJECTS:shardbus_gateway> $<TARGET_OBJECTS:shardbus_access_file>
            $<TARGET_OBJECTS:shardbus_os>)
add_library(shardbus::http ALIAS shardbus_http)
shardbus_compile_quickly(shardbus_http)
target_link_libraries(shardbus_http PUBLIC shardbus)
foreach(target IN ITEMS shardbus_gateway shardbus_http)
  shardbus_unity(${target})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/include
                             ${PROJECT_SOURCE_DIR}/lib)
  target_include_directories(${target} SYSTEM PRIVATE ${SHARDBUS_JSON_INCLUDE_DIR}
                             ${SHARDBUS_PROTOZERO_INCLUDE_DIR})
  target_link_libraries(${target} PRIVATE PkgConfig::shardbus_http_deps Threads::Threads
                        $<BUILD_INTERFACE:shardbus_flags>)
endforeach()
set_target_properties(shardbus_http PROPERTIES OUTPUT_NAME shardbus-http EXPORT_NAME http
                      VERSION ${SHARDBUS_SOVERSION}.${PROJECT_VERSION}
                      SOVERSION ${SHARDBUS_SOVERSION} INSTALL_RPATH $ORIGIN)
