#include "services/log/groups/assigned_member.h"

#include <algorithm>
#include <iterator>
#include <set>

namespace asterism::log {

size_t MemberProfile::bytes() const {
  size_t bytes = sizeof *this + id.size() + client_id.size() + client_host.size() + pattern.size() + assignor.size();
  if (instance_id) bytes += instance_id->size();
  if (rack) bytes += rack->size();
  for (const std::string& name : topics) bytes += sizeof(std::string) + name.size();
  for (const std::string& name : matched) bytes += sizeof(std::string) + name.size();
  for (const GroupProtocol& each : protocols) bytes += sizeof each + each.name.size() + each.metadata.bytes.size();
  return bytes;
}

void AssignedChange::append(AssignedChange later) {
  epoch = later.epoch;
  assignor = std::move(later.assignor);
  std::set<std::string> outdated(later.removed.begin(), later.removed.end());
  for (const AssignedMember& member : later.members) outdated.insert(member.profile.id);
  std::erase_if(members, [&](const AssignedMember& member) { return outdated.contains(member.profile.id); });
  std::ranges::move(later.removed, std::back_inserter(removed));
  std::ranges::move(later.members, std::back_inserter(members));
}

size_t AssignedChange::bytes() const {
  size_t bytes = assignor.size();
  for (const AssignedMember& member : members)
    bytes += member.profile.bytes() + (member.assigned.size() + member.revoking.size()) * sizeof(OwnedPartition);
  return bytes;
}

}  // namespace asterism::log
