// Statements about users: CREATE ROLE, GRANT, LIST PERMISSIONS and their kin, on the user model of
// front/access/access.h.
#pragma once

#include "front/access/authenticator.h"
#include "services/tables/cql/execute.h"

namespace asterism::cql {

/// The caller, and how the answer is written.
struct RoleRequest {
  const Principal* principal = nullptr;  // null: no login is required, and everything is allowed
  Address from;
  std::string keyspace;  // the session's
  Instant deadline = Instant::never();
  wire::Version version = wire::Version::v4;
  int16_t stream = 0;
};

/// Not prepared and not planned: checked against users and schema of the moment. Rules and texts are Cassandra's, and
/// where it would let a role make itself a superuser, stricter. Its arguments must outlive it.
class RoleStatements {
 public:
  RoleStatements(Catalog catalog, const AccessState& access, SchemaChanges& changes, Authenticator& authenticator)
      : catalog_(catalog), access_(access), changes_(changes), authenticator_(authenticator) {}

  /// Everything but LIST is audited.
  Task<Outcome> execute(const RoleStatement& statement, RoleRequest request);

 private:
  class Run;

  Catalog catalog_;
  const AccessState& access_;
  SchemaChanges& changes_;
  Authenticator& authenticator_;
};

/// "CREATE ROLE <role ada>", for the audit log: without passwords.
std::string summary(const RoleStatement& statement, const std::string& keyspace);

/// Nothing where the plan changes no schema. `principal` is null where no login is required.
void audit_schema_change(const Audit& audit, const Principal* principal, const Address& from, const Plan& plan,
                         const Outcome& outcome);

}  // namespace asterism::cql
