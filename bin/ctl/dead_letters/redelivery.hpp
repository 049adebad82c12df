// Sends one dead letter to its receiver again; see "Dead letters" in lib/wire/CALLS.md.
#pragma once

#include "ctl/dead_letters/selection.hpp"

namespace shardbusctl {

// The operation id that releases before 0.4.0 give every redelivery of this letter.
std::string derived_operation(const StoredLetter& letter);

// One attempt to run a letter's handler, with the letter's caller and headers.
class LetterRedelivery {
 public:
  // With an empty `operation`, the letter keeps its message id, and does not run if it has
  // succeeded before.
  LetterRedelivery(Session& session, StoredLetter letter, const std::string& operation = "");

  [[nodiscard]] const StoredLetter& letter() const { return letter_; }
  // Waits for the outcome; call it once. A passing refusal, as at a rate limit, is tried again
  // until --timeout.
  shardbus::Status finish();

 private:
  std::future<shardbus::Status> send();

  Session& session_;
  StoredLetter letter_;
  std::string headers_;
  std::chrono::steady_clock::time_point deadline_;
  std::future<shardbus::Status> outcome_;
};

}  // namespace shardbusctl
