#include "wire/work_probe_codec.hpp"

#include "wire/fields.hpp"

namespace shardbus::wire {
namespace {

constexpr std::uint32_t kProbeItems = 10, kReportItems = 11;

}  // namespace

void encode(std::string& out, const WorkProbe& probe) {
  Writer to(out);
  to.envelope(Kind::work_probe, kProbeItems);
  to.uint(probe.id);
  to.uint(probe.progress.cut);
  to.uint(probe.progress.barrier);
  to.boolean(probe.in_wave);
  to.boolean(probe.for_node);
  to.boolean(probe.with_client_asks);
  to.boolean(probe.holds_timers);
  write_type_names(to, probe.types);
  write_type_names(to, probe.upstream);
  to.boolean(probe.awaits_callers);
}

Errc decode(const Envelope& in, WorkProbe& out) {
  Cursor from = body_of(in, kProbeItems);
  out.id = from.uint();
  out.progress = {from.uint(), from.uint()};
  out.in_wave = from.boolean();
  out.for_node = from.boolean();
  out.with_client_asks = from.boolean();
  out.holds_timers = from.boolean();
  read_type_names(from, out.types);
  read_type_names(from, out.upstream);
  out.awaits_callers = from.boolean();
  return from.error();
}

void encode(std::string& out, const WorkReport& report) {
  Writer to(out);
  to.envelope(Kind::work_report, kReportItems);
  to.uint(report.id);
  to.uint(report.progress.cut);
  to.uint(report.progress.barrier);
  to.boolean(report.done);
  to.uint(report.arrivals);
  to.uint(report.entity_tells);
  to.boolean(report.hooks_due);
  write_type_names(to, report.staying);
  write_type_names(to, report.callers);
  to.uint(report.caller_tells);
  to.uint(report.inputs);
}

Errc decode(const Envelope& in, WorkReport& out) {
  Cursor from = body_of(in, kReportItems);
  out.id = from.uint();
  out.progress = {from.uint(), from.uint()};
  out.done = from.boolean();
  out.arrivals = from.uint();
  out.entity_tells = from.uint();
  out.hooks_due = from.boolean();
  read_type_names(from, out.staying);
  read_type_names(from, out.callers);
  out.caller_tells = from.uint();
  out.inputs = from.uint();
  return from.error();
}

}  // namespace shardbus::wire
