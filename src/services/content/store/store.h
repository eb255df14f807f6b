// The group of the service "content", as one node reaches it, and the packs in which large blocks lie.
#pragma once

#include <set>

#include "front/groups/service_group.h"
#include "front/service/neighbours.h"
#include "front/service/service.h"
#include "services/content/store/recent_blocks.h"
#include "services/content/store/state.h"

namespace asterism::content {

inline constexpr const char *content_folder = "content", *content_scope = "content/index";

/// Errors of all calls: unavailable, timeout, corrupt.
class Store {
 public:
  static constexpr Duration patience = 20s;

  /// The context must outlive it.
  explicit Store(ServiceContext& context);
  ~Store() { stop(); }

  ServiceContext& context() { return context_; }
  ServiceGroup& group() { return group_; }
  FileAccess& files() { return *context_.neighbours.files; }
  RecentBlocks& recent_blocks() { return recent_blocks_; }
  static std::string pack_path(uint64_t pack);
  /// The size of each pack's file, by the pack. Errors: also those of FileAccess.
  Task<Result<std::map<uint64_t, uint64_t>>> pack_sizes();
  /// What one replica takes: the packs, or the blocks if they have more. It may be some seconds old.
  Task<Result<uint64_t>> stored_bytes(proto::Totals totals);

  /// Creates the group at its first use. Errors: also those of ContentState::take.
  Task<Result<proto::Outcome>> propose(proto::Command command);
  /// Linearizable. It creates no group.
  Task<Result<proto::Answer>> ask(proto::Question question);
  Task<Result<std::optional<Bytes>>> get(Bytes key);
  /// False if the key is absent. `record` must outlive the task.
  Task<Result<bool>> read(Bytes key, google::protobuf::MessageLite& record);
  /// Up to `max` keys of a kind from `from` on, without the kind.
  Task<Result<Pairs>> list(KeyKind kind, Bytes from, uint32_t max);
  /// One for each hash. With data, those behind about a MiB of it are left out.
  Task<Result<std::vector<proto::Located>>> locate(std::vector<Bytes> hashes, bool with_data);
  /// On the leader; otherwise false.
  bool has_garbage(WallTime touched_before) const;

  /// The session is renewed until one of the next two is called.
  void keep_session(uint64_t session);
  void forget_session(uint64_t session) { sessions_.erase(session); }
  /// Closes it in the background.
  void close_session(uint64_t session);
  /// The task goes on after its caller, until stop().
  void run(Task<void> task);
  void stop();

  /// Called after this node has stored blocks.
  std::function<void()> on_blocks = [] {};

 private:
  Task<void> renew_sessions();

  ServiceContext& context_;
  ServiceGroup group_;
  RecentBlocks recent_blocks_;
  std::set<uint64_t> sessions_;
  struct {
    uint64_t bytes = 0, tick = 0;  // the tick of the index at which the packs were listed
    Instant fresh_until{0};
  } listed_packs_;
  bool is_renewing_ = false, has_stopped_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism::content
