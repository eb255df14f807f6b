// Who a connection's client is: its identities for ACLs and, where the cluster requires logins, its role.
#pragma once

#include "front/service/service.h"
#include "services/keys/zookeeper/acl.h"

namespace asterism::keys::zookeeper {

/// Adds `sasl`, and `super` for a superuser.
void add_role(Identities& identities, const Principal& role);

class Login {
 public:
  /// The context must outlive it.
  Login(const ServiceContext& context, Address from);

  /// Serves addAuth. Errors: unauthorized, too_large; those of Authenticator::log_in.
  Task<Status> add(BytesView scheme, BytesView credential);
  /// Whether the role may send such a request. The znodes' ACLs apply besides.
  bool may_send(Op op) const;
  bool may_read(BytesView acl);
  /// None before the login, and where none is required.
  const std::optional<Principal>& role() const { return role_; }
  /// With the role's present rights.
  const Identities& identities();
  /// The body of the reply to whoAmI.
  Bytes describe();

 private:
  const ServiceContext& context_;
  const Address from_;
  std::optional<Principal> role_;
  bool is_superuser_ = false;  // in identities_
  Identities identities_;
};

}  // namespace asterism::keys::zookeeper
