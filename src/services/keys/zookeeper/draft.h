// The changes of one command, which take effect together or are dropped.
#pragma once

#include <span>

#include "services/keys/zookeeper/change_log.h"
#include "services/keys/zookeeper/records.h"

namespace asterism::keys::zookeeper {

/// Keeps counts, parents, the index of ephemeral znodes, timers and watch events in step with the znodes. It checks
/// neither versions nor permissions. Paths must be valid. Errors of all calls: corrupt, io.
class Draft {
 public:
  /// What the tree does when it commits the draft.
  struct Effects {
    proto::Head head{};
    std::map<Bytes, std::optional<Bytes>, std::less<>> records{};  // none: deleted
    std::map<Bytes, std::optional<int64_t>> reap_at_ms{};          // by path; none: cancelled
    ChangeLog changes{};
  };

  /// The draft has the zxid after the head's. The map must outlive it.
  Draft(const OrderedMap& map, const proto::Head& head, int64_t now_ms);

  int64_t zxid() const { return effects_.head.zxid(); }
  int64_t now_ms() const { return now_ms_; }
  proto::Head& head() { return effects_.head; }
  Effects finish() && { return std::move(effects_); }

  /// Sees the draft's changes. None also for an invalid path.
  Result<std::optional<proto::Znode>> find(BytesView path) const;
  Result<int64_t> ephemeral_bytes(int64_t session) const;

  /// The znode must not exist. `parent` is as find() gave it; `znode` gets its zxids, times and size.
  Status create(BytesView path, proto::Znode& znode, std::optional<BytesView> data, proto::Znode parent);
  /// The znode must have no children.
  Status remove(BytesView path, const proto::Znode& znode);
  /// As remove() for each ephemeral znode of the session, in the order of their paths. The draft must have no changes.
  Status remove_ephemerals(int64_t session);
  /// `znode` gets its new version.
  void set_data(BytesView path, proto::Znode& znode, std::optional<BytesView> data);
  void set_acl(BytesView path, proto::Znode& znode, Bytes acl);
  /// Adds a persistent znode with its saved versions and zxids, or overwrites a built-in one. It sets no timer, since
  /// the children come later. Errors also: already_exists, invalid_argument.
  Status restore(const proto::WholeZnode& saved);
  /// Sets the timer of an empty container or TTL znode.
  void schedule_reaping(BytesView path, const proto::Znode& znode);
  /// Null deletes the session's record.
  void put_session(int64_t id, const proto::Session* session);

 private:
  Result<std::optional<Bytes>> get(BytesView key) const;
  Status remove_ephemeral_siblings(std::span<const Bytes> paths);
  void put(BytesView path, const proto::Znode& znode);
  void put_data(BytesView path, BytesView data);
  Status index_ephemeral(BytesView path, int64_t session, bool exists);
  void note(EventType type, BytesView path, const proto::Znode& znode);

  const OrderedMap& map_;
  const int64_t now_ms_;
  Effects effects_;
};

}  // namespace asterism::keys::zookeeper
