// The tables and consensus groups whose only replica was lost, and groups that lost committed entries. No comparison of
// replicas can show that.
#pragma once

#include <set>

#include "engine/cluster/health.h"
#include "front/shards/shard_service.h"

namespace asterism {

/// Section "losses". A loss is reported until it is accepted, or its table or group is dropped or truncated.
class Losses final : public MetadataSection {
 public:
  static constexpr const char* section_name = "losses";

  /// Both must outlive it.
  Losses(const ClusterState& cluster, const ShardService& shards) : cluster_(cluster), shards_(shards) {}

  /// For a node that lost its rows and, `with_groups`, its write-ahead log. Empty if all of that has other replicas.
  Bytes record_command(NodeId node, bool with_groups) const;
  /// For a node that had entries of these groups which the other replicas went on without.
  Bytes diverged_command(NodeId node, const std::set<ShardId>& groups) const;
  static Bytes accept_command();
  std::vector<Problem> report(const Health& health) const;

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override { return encode(losses_); }
  Status restore(BytesView snapshot) override;

 private:
  enum class Kind : uint8_t { table = 1, group = 2, diverged_group = 3 };
  struct Loss {
    Kind kind = Kind::table;
    uint64_t number = 0;
    std::string node;  // by name: it may have left since
    auto operator<=>(const Loss&) const = default;
  };
  static Bytes encode(const std::set<Loss>& losses);
  static Result<std::set<Loss>> decode(BytesView bytes);

  const ClusterState& cluster_;
  const ShardService& shards_;
  std::set<Loss> losses_;
};

}  // namespace asterism
