// How a service is saved by `asterism backup`, and restored (docs/internals/backups.md).
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "engine/base/id.h"
#include "engine/runtime/task.h"
#include "front/service/backup_stream.h"

namespace asterism {

class FrozenMap;
class Member;

/// What a service tells another, which is saved later in the same backup, about one of that one's items. The backup of
/// the other service says what the numbers mean.
struct BackupHint {
  std::string service, item;
  std::vector<int64_t> numbers;
};

class BackupWriter {
 public:
  /// An empty item makes the record content of the head before it. Waits while the command lags behind, and gives the
  /// core to other tasks now and then. Errors: too_large.
  virtual Task<Status> add(std::string_view item, BytesView value) = 0;
  /// Names data that cannot be saved. The backup goes on, and is incomplete.
  virtual void lacks(std::string what) = 0;
  /// Names saved data that is lost with its node, and that no user deletes: `what` is "wallet till of n3". `--keep`
  /// spares the last backup with this id, which must stay the same wherever the data is restored.
  virtual void has_no_replica(std::string id, std::string what) = 0;
  /// For the services that are saved later in this backup.
  virtual void add_hint(BackupHint hint) = 0;
  /// What the services that were saved before have told.
  virtual const std::vector<BackupHint>& hints() const = 0;

 protected:
  ~BackupWriter() = default;
};

/// Errors of all calls: corrupt.
class BackupReader {
 public:
  /// Skips the rest of the present item. None at the end.
  virtual Task<Result<std::optional<BackupRecord>>> next_head() = 0;
  /// None at the end of the present item.
  virtual Task<Result<std::optional<Bytes>>> next_content() = 0;
  /// Tells the operator where the restored data departs from the saved.
  virtual void note(std::string words) = 0;

 protected:
  ~BackupReader() = default;
};

struct BackupPlan {
  struct Part {
    std::string name;
    /// Saves the part. 0: the only node that has it is down, and the backup keeps the part of the backup before.
    NodeId node;
    /// The name of the node that the data belongs to, if any. A node of that name restores the part.
    std::string home{};
    /// It may be saved at the same time as the parts beside it that say so too.
    bool is_independent = false;
  };

  /// They are saved in this order, and restored in the reverse order.
  std::vector<Part> parts{};
  std::vector<std::string> lacking{};  // see BackupWriter::lacks
  /// The service is saved again if one of these has another value after its last part.
  std::map<uint64_t, uint64_t> epochs{};
};

struct RestoreOrder {
  std::string home;      // of the part
  std::string part;      // its name
  bool replace = false;  // otherwise existing data is the error already_exists
  /// The items have other names than they were saved under; see BackupDeclaration::is_renamable.
  bool is_renamed = false;
  /// Records in the metadata that the service's `name` rests until the restore ends; see ServiceBackup::wake. Empty if
  /// the restore has no record, as below feature level 18: then nothing may rest. May be repeated. Errors: closed (the
  /// restore was abandoned), too_large, timeout.
  std::function<Task<Status>(std::string name)> put_to_rest{};
};

enum class RestoreEnd : uint8_t { completed, abandoned };

/// Every call can be destroyed where it waits.
class ServiceBackup {
 public:
  virtual ~ServiceBackup() = default;
  /// Called on any node, which knows the latest metadata.
  virtual Task<BackupPlan> plan(Instant deadline) = 0;
  /// Called on the part's node, which knows the latest metadata. Saves at least what a quorum had acknowledged before
  /// the call. The same data must give the same records. After an error the service is planned and saved again.
  virtual Task<Status> save(std::string part, BackupWriter& out) = 0;
  /// Changes nothing, and gets heads without content. Errors: already_exists, if restore() would overwrite data.
  /// Of a restore that replaces, only `files` and `streams` get it, for what cannot be replaced.
  virtual Task<Status> check(RestoreOrder order, BackupReader& heads) = 0;
  /// Called on any node. Gets all items of the part, or those that the operator has chosen.
  virtual Task<Status> restore(RestoreOrder order, BackupReader& in) = 0;

  /// Called on any node when the restore ends, at least once for each name that was put to rest. The named thing may
  /// be missing, or awake.
  virtual Task<Status> wake(std::string /*name*/, RestoreEnd) { co_return Status(); }
  /// Called once before the node starts. `is_resting` answers from this node's metadata. The empty name rests
  /// while any restore is open.
  virtual void follow_resting(std::function<bool(const std::string& name)> /*is_resting*/) {}
  /// Whether its data starts to work as soon as restore() has written it. Such a service is restored after the others.
  virtual bool starts_at_once() const { return false; }
};

/// The error of check() and restore(); `what` is "topic orders".
std::unexpected<Error> exists_already(std::string_view what);

/// Adds a part that the group's leader saves, or names `what` as lacking. A group of 0 adds nothing.
Task<void> plan_at_leader(Member& member, ShardId group, std::string part, std::string what, Instant deadline,
                          BackupPlan& plan);
/// Adds the keys in [from, to) as content, each a BackupPair.
Task<Status> save_pairs(const FrozenMap& map, Bytes from, Bytes to, BackupWriter& out);
/// About a MiB of the present item's content, which save_pairs() has written; none at its end.
Task<Result<std::vector<std::pair<Bytes, Bytes>>>> read_pairs(BackupReader& in);

}  // namespace asterism
