// Uses the optional HTTP component of an installation.
#include <shardbus/gateway.hpp>
#include <shardbus/http.hpp>

int main() {
  if (!shardbus::Gateway::check({})) return 1;
  return shardbus::OtlpExporter::check("http://localhost:4318") ? 0 : 1;
}
