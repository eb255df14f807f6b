// A file that is coded 4 + 2 survives the loss of any two machines only if its metadata does. So the groups that own
// such pieces get five replicas, and so does the namespace, which holds every bucket. They never go back to three.
#pragma once

#include "services/files/cluster/piece_owners.h"

namespace asterism {

/// A section of the metadata log without state. Its command is the scope of the groups. Used by one core.
class OwnerReplicas final : public MetadataSection {
 public:
  static constexpr uint32_t replicas = 5;

  /// Registers the section. Both arguments must outlive this object.
  OwnerReplicas(Member& member, const PieceOwners& owners);

  /// Whether the groups that this leader's coded pieces depend on have enough replicas.
  bool are_enough() const;
  /// Starts adding replicas to those groups, unless that has begun. Errors: those of MetadataService::propose.
  Task<Status> raise();

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override { return {}; }
  Status restore(BytesView) override { return {}; }

 private:
  std::vector<const GroupInfo*> needed_groups() const;

  Member& member_;
  const PieceOwners& owners_;
};

}  // namespace asterism
