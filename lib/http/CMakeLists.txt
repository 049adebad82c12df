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

# libshardbus does not export its address parser.
add_library(shardbus_http SHARED collector.cpp console_api.cpp endpoint.cpp health.cpp listener.cpp
            metrics.cpp metrics_page.cpp node_queries.cpp otlp_encoding.cpp otlp_exporter.cpp
            application_data.cpp preview.cpp worker_metrics.cpp
            protocol.cpp server.cpp text.cpp token.cpp ../transport/endpoint.cpp
            ../transport/ip_address.cpp ${console_source})
add_library(shardbus::http ALIAS shardbus_http)
shardbus_unity(shardbus_http)
shardbus_compile_quickly(shardbus_http)
target_include_directories(shardbus_http PRIVATE ${PROJECT_SOURCE_DIR}/lib)
target_include_directories(shardbus_http SYSTEM PRIVATE ${SHARDBUS_JSON_INCLUDE_DIR}
                           ${SHARDBUS_PROTOZERO_INCLUDE_DIR})
target_link_libraries(shardbus_http PUBLIC shardbus
                      PRIVATE PkgConfig::shardbus_http_deps Threads::Threads
                              $<BUILD_INTERFACE:shardbus_flags>)
set_target_properties(shardbus_http PROPERTIES OUTPUT_NAME shardbus-http EXPORT_NAME http
                      VERSION ${SHARDBUS_SOVERSION}.${PROJECT_VERSION}
                      SOVERSION ${SHARDBUS_SOVERSION} INSTALL_RPATH $ORIGIN)
