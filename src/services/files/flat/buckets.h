// Creates, finds, changes and removes flat buckets. A bucket's state is stored with its directory in the namespace.
#pragma once

#include "services/files/flat/groups.h"

namespace asterism::flat {

/// Returns none unless the attributes are those of a flat bucket.
std::optional<FlatBucket> state_of(const Names::Attributes& attributes);

/// A node caches the namespace's answer about a flat bucket, so that requests need only the group of their key. Each
/// change completes when all nodes have evicted that answer, or when it has expired.
///
/// Errors of changes: those of Names::change_flat. Used by one core.
class Buckets {
 public:
  static constexpr Duration kept_for = 2s;
  static constexpr size_t kept_max = 1000;

  /// Registers its RPC handler. `files` must outlive this object.
  explicit Buckets(ClusterFiles& files);

  Groups& groups() { return groups_; }

  /// Returns the namespace's answer to `find_bucket`, for any kind of bucket.
  Task<Result<Answer>> find(std::string path);
  /// Gives a directory a new flat bucket with the versioning and locks of `wanted`. `new_mode`: creates the directory.
  Task<Status> create(FileUser user, std::string path, FlatBucket wanted, std::optional<uint16_t> new_mode);
  /// Applies `edit` to the bucket's state, and retries after a concurrent change. Errors: also those of `edit`.
  Task<Status> change(std::string path, uint64_t id, std::function<Status(FlatBucket&)> edit);
  /// Starts the bucket's next generation, after a group has refused a command as CLOSED. The removal that has closed
  /// the generation fails if it still runs.
  Task<Status> reopen(std::string path, FlatBucket closed);
  /// Removes an empty bucket. Errors: also already_exists if the bucket has a version or is being converted.
  Task<Status> remove(FileUser user, std::string path, FlatBucket bucket);
  Task<Result<bool>> is_empty(uint64_t id);

 private:
  struct Kept {
    Answer answer;
    Instant until;
  };

  Task<Status> replace(FileUser user, std::string path, files::proto::Step::ChangeFlat asked);
  void forget();
  Task<void> recall();

  ClusterFiles& files_;
  ServiceContext& context_;
  Groups groups_;
  std::map<std::string, Kept> kept_;  // by path
  uint64_t recalls_ = 0;
};

}  // namespace asterism::flat
