// Converts a directory with objects into a flat bucket while it serves requests: see "Conversion" in
// docs/internals/flat-buckets.md.
#pragma once

#include "services/files/s3/store.h"

namespace asterism::s3 {

/// The generation of a converting bucket while its directory has objects.
inline constexpr uint64_t generation_of_imports = 1;
/// From this level on, a deletion does not move its object first, and a restore repairs a version.
inline constexpr FeatureLevel flat_repairs_feature_level = 20;

/// The number of the version that an object of the directory becomes.
inline uint64_t number_of_moved(WallTime modified) { return static_cast<uint64_t>(std::max<int64_t>(modified.us, 1)); }

/// Moves an object from the directory of a converting bucket into its group, if it is still there. Any number of nodes
/// may do so at once.
Task<Done> move_object(Store& store, const Bucket& bucket, std::string key);

/// The last step of a move. The key's group must know that the key is not to be imported any more.
Task<Done> remove_from_directory(Store& store, const Bucket& bucket, std::string key);

/// Used by one core.
class Conversions {
 public:
  struct Progress {
    uint64_t objects = 0, bytes = 0;  // what this node has moved
    bool runs = false;
    std::optional<Error> failure{};
  };

  /// The store must outlive this object.
  explicit Conversions(Store& store) : store_(store), tasks_(store.files().context().executor) {}

  /// Marks the bucket as flat and converting. Errors: those of Names::change_flat; already_exists if a file in the
  /// bucket has a writer; invalid_argument if the disks lack room, and for the bucket of Iceberg tables.
  Task<Status> begin(const Bucket& bucket);
  /// Starts moving a converting bucket's objects on this node, unless that runs already. A failure is returned once.
  Progress go_on(const std::string& name);

 private:
  Task<void> run(std::string name);
  Task<Done> move_all(const std::string& name, Progress& progress);
  Task<Done> finish(const Bucket& bucket);

  Store& store_;
  std::map<std::string, Progress> progress_;  // by the bucket's name
  TaskGroup tasks_;
};

}  // namespace asterism::s3
