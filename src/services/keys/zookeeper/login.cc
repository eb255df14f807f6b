#include "services/keys/zookeeper/login.h"

#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/service.h"

namespace asterism::keys::zookeeper {

void add_role(Identities& identities, const Principal& role) {
  add_identity(identities, "sasl", role.role());
  if (role.rights().superuser) add_identity(identities, "super", role.role());
}

Login::Login(const ServiceContext& context, Address from) : context_(context), from_(std::move(from)) {
  add_identity(identities_, "ip", from_.host);
}

Task<Status> Login::add(BytesView scheme, BytesView credential) {
  if (scheme == "ip") co_return Status();  // every connection has that identity
  if (scheme != "digest") co_return fail(ErrorCode::unauthorized, "the only scheme of addAuth is digest");
  if (credential.size() > credential_bytes_max) co_return fail(ErrorCode::too_large, "the credential is too long");
  if (context_.logins == nullptr) {
    add_identity(identities_, "digest", digest_id(credential));
    const size_t added = identities_.size() - 1;
    if (added > identities_max) co_return fail(ErrorCode::too_large, "the connection has too many identities");
    co_return Status();
  }
  const Bytes user(user_of(credential));
  const Bytes password(credential.substr(std::min(user.size() + 1, credential.size())));
  if (role_ && role_->role() != user) co_return fail(ErrorCode::unauthorized, "a connection has one role");
  CO_TRY_STATUS(co_await context_.logins->log_in(user, password, from_));
  role_.emplace(context_.access, user);
  add_identity(identities_, "sasl", user);
  co_return Status();
}

bool Login::may_send(Op op) const {
  if (context_.logins == nullptr) return true;
  if (op == Op::ping || op == Op::close_session || class_of(op) == OpClass::local) return true;
  const Permission needed = class_of(op) == OpClass::write ? Permission::write : Permission::read;
  return role_ && role_->may(needed, znode_resources);
}

bool Login::may_read(BytesView acl) { return may_send(Op::get_data) && allows(acl, may::read, identities()); }

const Identities& Login::identities() {
  if (!role_ || role_->rights().superuser == is_superuser_) return identities_;
  is_superuser_ = role_->rights().superuser;
  identities_.Clear();
  add_identity(identities_, "ip", from_.host);
  add_role(identities_, *role_);
  return identities_;
}

Bytes Login::describe() {
  Bytes body = to_jute(int32_t{identities().size()});
  for (const proto::Identity& identity : identities()) {
    const BytesView user = identity.scheme() == "digest" ? user_of(identity.id()) : BytesView(identity.id());
    JuteWriter(body).fields(identity.scheme(), user);
  }
  return body;
}

}  // namespace asterism::keys::zookeeper
