// Access control lists of znodes, and the identities that they name.
//
// A connection has the identity `ip`. Without logins it adds `digest` ones. With logins it has `sasl` with the name of
// its role, and `super` for a superuser.
#pragma once

#include "services/keys/zookeeper/wire.h"
#include "services/keys/zookeeper/zookeeper.pb.h"

namespace asterism::keys::zookeeper {

using Identities = google::protobuf::RepeatedPtrField<proto::Identity>;

/// The bits of AclEntry::permissions.
namespace may {
inline constexpr int32_t read = 1, write = 2, create = 4, remove = 8, administer = 16, all = 31;
}

inline constexpr AclEntry open_to_all{.permissions = may::all, .scheme = "world", .id = "anyone"};

/// Adds it unless it is there.
void add_identity(Identities& identities, BytesView scheme, BytesView id);
/// "user:" and the Base64 of the SHA-1 of the credential "user:password".
Bytes digest_id(BytesView credential);
/// What precedes the first colon.
inline BytesView user_of(BytesView credential) { return credential.substr(0, credential.find(':')); }

/// The form for Znode.acl: without duplicates, and with the caller's identities in place of the scheme `auth`. None if
/// the list is empty, too large or has an invalid entry.
std::optional<Bytes> stored_acl(const std::vector<AclEntry>& wanted, const Identities& caller);
/// The views point into `stored`.
std::vector<AclEntry> entries_of(BytesView stored);
/// Whether the caller has any of the permissions.
bool allows(BytesView stored, int32_t permissions, const Identities& caller);
/// In jute. A caller who may not administer the znode gets no hashes of passwords.
Bytes shown_acl(BytesView stored, const Identities& caller);

}  // namespace asterism::keys::zookeeper
