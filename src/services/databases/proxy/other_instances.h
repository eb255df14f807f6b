// Forwards a session's CREATE DATABASE or DROP DATABASE to the instance that the name maps to, if the session's own
// instance has no database of that name.
//
// The session's server gets a stand-in statement, which drops a database that does not exist. Only its error triggers
// the real statement, whose answer replaces the error. So the session's server still decides whether and when the
// statement is executed: not by a mere Parse, and not in a transaction or a read-only session.
#pragma once

#include <deque>

#include "front/service/service.h"
#include "services/databases/protocol/database_statement.h"
#include "services/databases/server/groups.h"
#include "services/databases/server/link.h"

namespace asterism::databases {

class Sessions;

class OtherInstances {
 public:
  /// Returns null if nothing needs forwarding: the cluster has one instance, or the client has named its instance.
  static std::unique_ptr<OtherInstances> for_session(const ServiceContext& context, Groups& groups, Sessions& sessions,
                                                     const proto::Login& login, const std::optional<Principal>& role);
  OtherInstances(const ServiceContext& context, Groups& groups, Sessions& sessions, proto::Login login,
                 std::optional<Principal> role)
      : context_(context), groups_(groups), sessions_(sessions), login_(std::move(login)), role_(std::move(role)) {}

  /// Finds a CREATE DATABASE or DROP DATABASE. Call it for each piece of the client's requests.
  std::optional<DatabaseStatement> scan(BytesView requests) {
    return frames_.scan(requests) ? DatabaseStatement::find(requests) : std::nullopt;
  }
  // divert() and answer() may point the given view at other bytes, which stay valid until that method's next call.
  /// `statement`: what scan() has found in these requests.
  Task<void> divert(DatabaseStatement statement, BytesView& requests);
  /// Replaces the ErrorResponse at `error_at` with the real answer and returns true, if a stand-in caused the error.
  Task<bool> answer(BytesView& answers, size_t error_at);

 private:
  struct Diverted {
    std::string stand_in;  // the database's name
    DatabaseStatement statement;
  };

  Task<Result<uint32_t>> locate(DatabaseStatement statement);
  Task<Result<Bytes>> execute(DatabaseStatement statement);
  Task<Result<std::unique_ptr<Link>>> log_in(uint32_t instance, TaskGroup& relaying);

  const ServiceContext& context_;
  Groups& groups_;
  Sessions& sessions_;
  const proto::Login login_;
  const std::optional<Principal> role_;
  RequestFrames frames_;
  std::deque<Diverted> diverted_;  // oldest first; a prepared statement may be executed again
  Bytes requests_, answers_;
};

}  // namespace asterism::databases
