// The replicas of a GroupSet on this node, and the answers of those that lead. Internal to GroupSet.
#pragma once

#include "front/groups/group_errands.h"
#include "front/groups/split_room.h"

namespace asterism::group_set {

/// Used by one core.
class Server {
 public:
  /// A request for changes is answered after this time even if there are none: its sender learns that the leader lives.
  static constexpr Duration changes_hold = 2s;
  static_assert(changes_hold < GroupClient::attempt_limit);

  struct Answer {
    uint64_t index = 0;
    Result<std::optional<Bytes>> value{};
    bool has_split = false;  // the group is deeper than the asker knows, and gives no answer
  };

  /// Registers its machines and its RPC handler. All must outlive it.
  Server(Member& member, const GroupSet::Options& options, const DirectorySection& directory, Caller& caller,
         GroupSet::MakeMachine make);

  /// Null where this node has no replica of the group.
  std::shared_ptr<GroupMachine> machine(uint32_t number) const;
  bool is_leader(uint32_t number) const { return led(number).has_value(); }

  /// See GroupSet::read_here(). `yields`: even if nothing has to be waited for.
  Task<Status> read(uint32_t number, const GroupSet::Reader& reader, bool yields);
  /// The same for a question. Returns the machine's answer, or its error.
  Task<Result<Answer>> ask(uint32_t number, uint32_t depth, BytesView question);

 private:
  struct Replica {
    std::shared_ptr<GroupMachine> machine;
    std::unique_ptr<Errands> errands;
    std::unique_ptr<SplitRoom> room;
  };

  group::StateMachine& open(const GroupInfo& group);
  void close(ShardId id);
  Task<void> make_folder();
  Result<std::shared_ptr<GroupMachine>> led(uint32_t number) const;
  Task<Result<Bytes>> serve(RpcRequest call);
  Task<Result<Bytes>> serve_entry(EntryRequest request, Bytes bytes, Instant deadline);
  Task<Result<Bytes>> serve_position(const Request& request);
  Task<Result<Bytes>> serve_question(const Request& request);
  Task<Result<Bytes>> serve_changes(uint32_t number, uint64_t after);
  Task<Result<Bytes>> serve_split(uint32_t number, uint32_t depth, Instant deadline);
  Result<Bytes> serve_obstacle(uint32_t number) const;
  Reply changes_of(const GroupMachine& machine, uint64_t after) const;

  Member& member_;
  const GroupSet::Options& options_;
  const DirectorySection& directory_;
  Caller& caller_;
  const GroupSet::MakeMachine make_;
  std::map<uint32_t, Replica> replicas_;
  TaskGroup tasks_;
};

}  // namespace asterism::group_set
