// `db import --follow`: the sessions with both sides, what the user sees, and the switch.
#pragma once

#include "front/command/progress_bar.h"
#include "front/command/route_client.h"
#include "services/databases/changes/logical_copy.h"
#include "services/databases/cli/client_programs.h"

namespace asterism::databases {

class FollowingImport {
 public:
  /// The references must outlive the import.
  struct Parts {
    RealCore& core;
    ClientPrograms& programs;
    RouteClient& routes;
    Connection source;
    Connection draft;  // the new database in the cluster; the subscription and the slot share its name
    bool json = false;
  };
  struct Signals {
    bool any = false;
    bool aborts = false;  // a second signal, or a hangup
  };

  explicit FollowingImport(Parts parts);

  /// Checks that the source can be followed, and changes nothing. Errors: those of LogicalCopy::inspect().
  Task<Status> inspect();
  /// Copies the rows, follows until a signal, and switches. The draft must have the schema. Runs the core's event loop.
  Status run(Signals& signals);
  /// Removes the source's slots and publications, or prints how to. Runs the core's event loop until done or a signal.
  void release_source(Signals& signals);

  uint64_t bytes() const { return copy_.progress().bytes; }

 private:
  /// A session reconnects when its connection is lost, so all statements must be safe to repeat.
  struct Session {
    Connection connection;
    std::unique_ptr<Psql> psql{};
    bool has_worked = false;
  };
  enum class State : uint8_t { copying, following, switching };

  Task<Result<Bytes>> ask(Session& session, std::string text);
  Task<Result<Bytes>> ask_nodes(logical::SubscriptionStep step);
  Task<Status> describe_source();
  Task<Status> warn_of_leftovers();
  Task<Status> follow();
  Task<Status> switch_over();
  Task<void> keep_showing();
  std::string progress_words() const;
  void conclude();

  const Parts parts_;
  const std::string name_ = parts_.draft.database;
  Session source_{.connection = parts_.source}, draft_{.connection = parts_.draft};
  Connection for_nodes_;  // the source as the subscription names it
  LogicalCopy copy_;
  State state_ = State::copying;
  bool has_published_ = false, has_seen_late_writes_ = false;
  ProgressBar bar_{!parts_.json};
};

}  // namespace asterism::databases
