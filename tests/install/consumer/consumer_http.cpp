// Uses the optional HTTP component of an installation.
#include <shardbus/http.hpp>

int main() {
  return shardbus::OtlpExporter::check("http://localhost:4318") ? 0 : 1;
}
