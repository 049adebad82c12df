// Keeps this node's knowledge of releases in step with the store and with the other nodes.
#pragma once

#include "runtime/data/front_door.hpp"
#include "runtime/durable/release_store.hpp"

namespace shardbus::runtime {

// Every change of a TypeReleases is followed by `step`, which lets the type's hosts and entities
// act on it. A durable type's history is in the store. That of a type in memory is learnt from the
// nodes that run its releases, and ends with this node.
class ReleaseKeeper {
 public:
  struct Parts {
    Catalog& catalog;
    EntityRuntime& entities;
    WorkerDirectory& workers;
    FrontDoor& front;
    Links& links;
    Router& router;
  };
  ReleaseKeeper(DataContext& context, Parts parts);

  void step();
  [[nodiscard]] Time next_deadline() const {
    return parts_.catalog.has_release_news() ? context_.now : next_attempt_;
  }
  // The release must not run, and must be one that History::losses_of accepts. `done` gets ok once
  // that is stored, or the store's error.
  void retire(const std::string& type, std::uint64_t digest, std::function<void(Status)> done);
  // Stores a change of a durable type's history. `edit` gets the latest one and the revision that
  // it will have, again for each attempt. `done` is as for `retire`.
  using Edit = std::function<void(release::History&, std::uint64_t)>;
  void change(const std::string& type, Edit edit, std::function<void(Status)> done);
  // For a new incarnation of the node, which may find the first database down.
  void succeed(const ReleaseKeeper& former);
  // The latest revision of the type's history that this node or a former incarnation knows of.
  [[nodiscard]] std::uint64_t newest_revision(const std::string& type) const;

 private:
  struct Change {
    std::string type;
    Edit edit;
    std::function<void(Status)> done;
  };

  // Returns whether the other members must hear of it.
  bool apply(const std::string& name);
  void refuse_hosts(TypeInfo& type);
  void read();
  void confirm_inherited(const std::string& type);
  void use_inherited(const std::string& type, std::uint64_t newest);
  bool write();
  void on_written(const ReleaseStore::Histories& written, const Status& outcome);
  void end_changes(const Status& outcome);
  void give_up_storing(const std::string& type, const Status& why);
  void announce_change(const std::string& type);
  void ask(const std::string& peer, std::string_view method,
           const std::map<std::string, std::string>& arguments, ReplyCallback done);
  void ask_a_peer();

  DataContext& context_;
  Parts parts_;
  ReleaseStore store_;
  std::set<std::string> unchecked_;    // types whose history is to be read before it is written
  ReleaseStore::Histories inherited_;  // until the type's history has been read
  std::set<std::string> confirming_;   // the members are being asked about these
  std::vector<Change> changes_, being_written_;
  Time next_attempt_ = kNever;
  Time not_before_{};
  std::size_t next_peer_ = 0;
  bool asking_ = false, read_failed_ = false;
};

}  // namespace shardbus::runtime
