// The keys that sign IPNS records. They belong to the cluster, "self" too, so any node publishes with them.
//
// Errors of all: those of Store; unauthorized (see caller.h); not_found.
#pragma once

#include "services/content/identity/peer_id.h"
#include "services/content/repository/caller.h"
#include "services/content/store/store.h"

namespace asterism::content {

struct SigningKey {
  static constexpr size_t name_bytes_max = 4095;  // as of a path, which names the key of its versions

  std::string name;
  PeerId id;
  std::string owner{};
};

/// "self", if it exists, and then all others by name.
Task<Result<std::vector<SigningKey>>> list_keys(Store& store);
/// By its name or by its id. "self" is generated at its first use.
Task<Result<proto::Key>> find_key(Store& store, std::string name);
Result<SigningKey> describe_key(const proto::Key& key);

/// Ed25519; from the seed if there is one. Errors: also already_exists, invalid_argument.
Task<Result<SigningKey>> generate_key(Store& store, Caller caller, std::string name, Bytes seed = {});
/// Its record stays until it expires. Errors: also invalid_argument for "self".
Task<Result<SigningKey>> remove_key(Store& store, Caller caller, std::string name);
/// Errors: also those of generate_key().
Task<Result<SigningKey>> rename_key(Store& store, Caller caller, std::string name, std::string to, bool replaces);

/// Generates the key unless it exists. The name "" is the secret from which the nodes' keys are derived.
Task<Result<proto::Key>> key_made_once(Store& store, std::string name, std::string owner = {});

}  // namespace asterism::content
