// A service's part in deciding whether a node may be stopped, wiped or removed (node/clearance.h). The node checks
// shards and groups itself.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "engine/base/defects.h"
#include "engine/base/id.h"
#include "engine/base/result.h"
#include "engine/runtime/task.h"

namespace asterism {

namespace defect {
/// A planted bug: after a start, a service assumes that its data is on the disk, and checks only much later.
inline constexpr Defect trust_new_disk{"trust_new_disk"};
/// A planted bug: a node asks no service what is stranded on the nodes that are down.
inline constexpr Defect overlook_stranded_data{"overlook_stranded_data"};
/// A planted bug: a node goes on encrypting with the key that it has in memory, although the cluster has lost it.
inline constexpr Defect trust_remembered_key{"trust_remembered_key"};
inline constexpr Defect of_disasters[] = {overlook_stranded_data, trust_remembered_key};
}  // namespace defect

/// A Service also derives from this class if it keeps data on its node's disk that is unreplicated, or replicated
/// outside shards and groups. lacks() and only_copies() cover this node alone, and are cancelled if they take long.
class NodeData {
 public:
  struct Lack {
    std::string what;    // follows the node's name: "is starting PostgreSQL"
    bool lasts = false;  // the lack remains until an operator acts
  };
  /// Returns what this node lacks, or has not yet verified that it has. Meanwhile no other node may be stopped or
  /// wiped. `has_lost_disk`: the node stays `rebuilding` until only lasting lacks remain.
  virtual Task<Result<std::vector<Lack>>> lacks(bool /*has_lost_disk*/) { co_return std::vector<Lack>(); }

  /// Returns what a wipe of this node would lose and no other node knows of, as noun phrases: "2 Bitcoin wallets".
  virtual Task<Result<std::vector<std::string>>> only_copies() { co_return std::vector<std::string>(); }
  /// Returns those of only_copies() that do not move to other nodes when this one is decommissioned.
  virtual Task<Result<std::vector<std::string>>> immovable_copies() { co_return std::vector<std::string>(); }

  /// A `thorough` search may take time that grows with the data. A `quick` search skips such work.
  enum class Effort : uint8_t { quick, thorough };
  struct Stranded {
    std::string things{};  // a noun phrase: "3 pieces of coded files"; empty if nothing was found
    std::string doubt{};   // why the search may have missed something; empty if it has succeeded
  };
  /// Finds the data that lies partly on the given nodes, and that the other live nodes cannot read without them. Any
  /// node can answer, by the deadline, even about nodes that are down.
  virtual Task<Stranded> stranded_without(std::set<NodeId>, Effort, Instant /*deadline*/) { co_return Stranded(); }

  /// For `verify --accept-losses`: the service goes on without data that it reports as lost.
  virtual Task<Status> accept_losses() { co_return Status(); }

 protected:
  ~NodeData() = default;
};

}  // namespace asterism
