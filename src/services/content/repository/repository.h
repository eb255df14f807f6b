// The parts of the service that all its protocols use, on one node.
#pragma once

#include "services/content/repository/cluster_peers.h"

namespace asterism::content {

/// Whether what the cluster lacks is asked of its peers.
enum class Reach : uint8_t { cluster, peers };

struct Repository {
  /// The context must outlive it.
  explicit Repository(ServiceContext& of_node) : context(of_node) {}
  Repository(const Repository&) = delete;
  ~Repository() { store.stop(); }

  ServiceContext& context;
  Store store{context};
  ClusterPeers peers{store};
};

}  // namespace asterism::content
