#include "runtime/node/admin_desk.hpp"

#include <array>

#include "runtime/node/admin.hpp"
#include "runtime/node/admin_orders.hpp"
#include "runtime/node/database_pilot.hpp"
#include "transport/now.hpp"

namespace shardbus::runtime {

// What only members can do. It says why this node cannot, rather than whom it does not know.
bool AdminDesk::refuse_outside(const AdminCall& call) {
  static constexpr std::array kOfMembers{"down",    "order",       "plan",      "moves",
                                         "history", "repartition", "partitions"};
  const bool outside = !driver_.in_cluster();
  if (!outside || std::find(kOfMembers.begin(), kOfMembers.end(), call.method) == kOfMembers.end())
    return false;
  link_.run([to = ReplyAddress{call.asker.value, call.slot},
             text = "this node is in no cluster: " + discovery_.waits_for()](DataPlane& plane) {
    plane.answer(to, {Errc::not_ready, text, {}});
  });
  return true;
}

// A copy of the database would give outdated rows, and take changes that nobody sees.
bool AdminDesk::refuse_on_copy(const AdminCall& call) {
  const bool uses_rows = AdminViews::answers(call.method) ||
                         (AdminStore::answers(call.method) && call.method != "store_status" &&
                          call.method != "store_types");
  const std::string why = uses_rows && driver_.started() ? driver_.control().server_refusal() : "";
  if (why.empty()) return false;
  link_.run([to = ReplyAddress{call.asker.value, call.slot}, why](DataPlane& plane) {
    plane.answer(to, {Errc::store_unavailable, why, {}});
  });
  return true;
}

void AdminDesk::down(const AdminCall& call) {
  const Result<DownArguments> given = admin_down(call.payload);
  const std::vector<Member>& members = driver_.control().members().members;
  const bool member = given && std::any_of(members.begin(), members.end(), [&](const Member& m) {
                        return m.node.name == given->node;
                      });
  Status refused;
  if (!given) {
    refused = given.error();
  } else if (!member) {
    refused = {Errc::no_such_node, "no member is called '" + given->node + "'"};
  } else {
    driver_.control().down(transport::now(), given->node, given->actor);
  }
  link_.run([to = ReplyAddress{call.asker.value, call.slot}, refused](DataPlane& plane) {
    plane.answer(to, refused.ok() ? ReplyView{Errc::ok, {}, "\xc0"}
                                  : ReplyView{refused.code(), refused.text(), {}});
  });
}

void AdminDesk::answer_history(const AdminCall& call) {
  AdminHistory::Hosting hosting{{}, sources_.has_store};
  if (driver_.started()) hosting.types = driver_.control().known_types();
  Result<std::string> answer =
      history_.answer(transport::now(), call.method, call.payload, hosting);
  link_.run([to = ReplyAddress{call.asker.value, call.slot}, answer = std::move(answer),
             traced = history_.traced_until()](DataPlane& plane) {
    plane.cluster().trace_entities_until(traced);
    answer_result(plane, to, answer);
  });
}

void AdminDesk::answer_database_plan(const AdminCall& call) {
  link_.run([to = ReplyAddress{call.asker.value, call.slot},
             report = sources_.databases != nullptr ? sources_.databases->report()
                                                    : "\xc0"](DataPlane& plane) {
    plane.answer(to, {Errc::ok, {}, report});
  });
}

void AdminDesk::take(AdminCall& input) {
  if (input.method == "database_plan") return answer_database_plan(input);
  if (AdminHistory::answers(input.method)) return answer_history(input);
  if (refuse_on_copy(input)) return;
  if (AdminStore::answers(input.method)) return admin_store_.answer(std::move(input));
  if (AdminViews::answers(input.method)) return admin_views_.answer(std::move(input));
  if (refuse_outside(input)) return;
  if (input.method == "down") return down(input);
  if (driver_.started()) {
    if (const auto answered = answer_orders(input, transport::now(), driver_.control())) {
      link_.run([call = std::move(input), answer = *answered](DataPlane& plane) {
        const ReplyAddress to{call.asker.value, call.slot};
        if (answer) return plane.answer(to, {Errc::ok, {}, *answer});
        plane.answer(to, {answer.error().code(), answer.error().text(), {}});
      });
      return;
    }
  }
  const LinkCounters counters{link_.net_catches(), link_.inbox_depth(), Link::kInboxMax};
  link_.run([call = std::move(input), view = sources_.view(), counters](DataPlane& plane) {
    answer_admin(call, *view, counters, plane);
  });
}

}  // namespace shardbus::runtime
