#include "services/files/upkeep/owner_replicas.h"

#include <algorithm>

#include "services/files/upkeep/owner_replicas_replay.h"

namespace asterism {

static constexpr const char* owner_replicas_section = "files_replicas";

OwnerReplicas::OwnerReplicas(Member& member, const PieceOwners& owners) : member_(member), owners_(owners) {
  member.metadata.state().add_section(owner_replicas_section, *this);
}

std::vector<const GroupInfo*> OwnerReplicas::needed_groups() const {
  std::vector<uint32_t> owners = owners_.led_that_know_coding();
  if (!owners.empty()) owners.push_back(0);
  std::vector<const GroupInfo*> groups;
  for (const uint32_t owner : owners)
    if (const GroupInfo* group = member_.cluster.groups().find(owners_.group_of(owner))) groups.push_back(group);
  return groups;
}

bool OwnerReplicas::are_enough() const {
  return std::ranges::all_of(needed_groups(),
                             [](const GroupInfo* group) { return group->replicas.size() >= replicas; });
}

Task<Status> OwnerReplicas::raise() {
  std::set<std::string> scopes;
  for (const GroupInfo* group : needed_groups())
    if (group->copies < replicas) scopes.insert(group->scope);
  // The command would be refused, and each attempt makes the leaders look again.
  if (!member_.cluster.check_may_reassign()) co_return Status();
  const Instant deadline = member_.ports.executor.now() + NamesClient::patience;
  for (const std::string& scope : scopes)
    CO_TRY_STATUS(co_await member_.metadata.propose(owner_replicas_section, scope, deadline));
  co_return Status();
}

Result<Bytes> OwnerReplicas::apply(uint64_t, BytesView command) {
  TRY_STATUS(files::replay::check_replayed(member_.cluster));
  TRY_STATUS(member_.cluster.check_may_reassign());
  member_.cluster.raise_group_copies({std::string(command)}, replicas);
  return Bytes();
}

}  // namespace asterism
