// What all members know about releases. The node that was contacted may host none of the types.
#pragma once

#include "ctl/releases/report.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

// Types and releases are those of `join_releases`.
//
// Errors: all calls end the command by a Failure.
class ReleaseSurvey {
 public:
  explicit ReleaseSurvey(Session& session);

  [[nodiscard]] const MemberReplies& replies() const { return replies_; }
  [[nodiscard]] const Json& report() const { return report_; }
  // False if every member is too old, or silent.
  [[nodiscard]] bool is_answered() const;
  // For a command whose result would be wrong without a member that could have answered.
  void require_every_member(const std::string& because) const;

  // Null if no member knows it.
  [[nodiscard]] const Json* find_type(const std::string& name) const;
  [[nodiscard]] const Json& type(const std::string& name) const;

 private:
  MemberReplies replies_;
  Json report_;
};

// `which` is a number or a digest. Empty: the latest that runs, or else the latest live one.
const Json& release_of(const Json& type, const std::string& which);

}  // namespace shardbusctl
