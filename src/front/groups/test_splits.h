// Lets a test choose the moment at which a service's groups split.
#pragma once

#include "engine/cluster/member.h"
#include "front/groups/group_set.pb.h"

namespace asterism::group_set {

/// Creates the group `added` in a set that began with `groups` groups. The metadata leader does the rest of the split.
inline Task<Result<Bytes>> begin_split(Member& member, std::string set, uint32_t groups, uint32_t added) {
  Create create;
  create.mutable_layout()->set_groups(groups);
  create.mutable_layout()->set_hash(Layout::XXH3_MODULO);
  create.set_number(added);
  return member.metadata.propose(std::move(set), create.SerializeAsString(), member.ports.executor.now() + 10s);
}

}  // namespace asterism::group_set
