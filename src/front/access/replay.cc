#include "front/access/replay.h"
#include "front/access/access.pb.h"

namespace asterism::access {

Status reduce_to_level(AccessCommand& command, FeatureLevel level) {
  constexpr FeatureLevel acl_level = 12, prepared_keys_level = 19;
  if (level >= prepared_keys_level) return {};
  if (level < acl_level && (command.has_change_grants() || command.has_change_verifiers()))
    return fail(ErrorCode::unsupported, "this needs feature level {}, and the cluster is at {}", acl_level, level);
  const auto drop_prepared_keys = [](Verifier& verifier) {
    verifier.clear_prepared_stored_key();
    verifier.clear_prepared_server_key();
  };
  const auto reduce = [&](auto& role) {
    if (level < acl_level) role.clear_other_password();
    if (role.has_password()) drop_prepared_keys(*role.mutable_password());
    if (role.has_other_password()) drop_prepared_keys(*role.mutable_other_password());
  };
  if (command.has_create()) reduce(*command.mutable_create());
  if (command.has_found()) reduce(*command.mutable_found());
  if (command.has_alter()) reduce(*command.mutable_alter());
  return {};
}

}  // namespace asterism::access
