// Steps and questions to the group that keeps names, from any node.
#pragma once

#include "front/groups/service_group.h"
#include "front/service/service.h"
#include "services/files/files.h"
#include "services/files/names_machine.h"

namespace asterism {

/// In whose name the nodes themselves act.
inline const FileUser administrator = FileUser::named("root");
/// The same for what the names themselves hold: it finds no object of a flat bucket's groups.
inline const FileUser names_administrator{
    .name = "root", .groups = {"root"}, .administrator = true, .passes_flat = true};

/// Has the group made when it is first needed, and runs its machine where a replica lies. Used by one core.
class NamesClient {
 public:
  using Step = files::proto::Step;
  using Question = files::proto::Question;
  using Answer = files::proto::Answer;
  /// For a client's request.
  static constexpr Duration patience = 30s;
  /// A step for which names are counted is sent so often: a hundred million names.
  static constexpr uint32_t countings_max = 50'000;

  /// Registers section and machine.
  explicit NamesClient(ServiceContext& context);

  /// Once, however often a user's request comes (FileUser::request). Errors: those of Names; unavailable, timeout;
  /// no_space where too many replicas have a full disk. After the last two the step may still take effect.
  Task<Result<Answer>> take(FileUser user, Step step);
  Task<Result<Answer>> ask(FileUser user, Question question);

  /// The user as the names would see it at this path.
  Names::Caller caller_at(const FileUser& user, std::string_view path) const;
  /// Before a step that may store a small content in this group or in another one of the files. Errors: no_space.
  Task<Status> take_room(ShardId group, size_t bytes);
  static bool stores_small_content(const Step& step);

  /// The state machine if this node is the leader, else null.
  const NamesMachine* led() const;
  ServiceGroup& group() { return group_; }
  bool exists() const { return bool(group_.id()); }
  ShardId group_id() const { return group_.id(); }

 private:
  /// Creates the group and the first directories.
  Task<Status> create(Instant deadline);
  /// `call` is repeatable, and takes its deadline. It is given up early where full disks keep the group from answering.
  template <class Call>
  Task<Result<Answer>> call_unless_full(Call call, Instant deadline);
  bool is_full() const;
  /// Errors: no_space, where the disks that are not full, or have not reached their reserve, are no majority.
  Task<Status> check_disks(ShardId id, bool counts_reserve = false);
  Task<void> look_for_room(ShardId group);
  Task<void> make_first_directories(Instant deadline);
  bool is_restricted(const FileUser& user) const;
  void set_caller(const FileUser& user, files::proto::Caller& caller) const;

  ServiceContext& context_;
  ServiceGroup group_;
  struct Room {
    uint64_t unchecked_bytes = 0;
    bool is_lacking = false;
  };
  std::map<ShardId, Room> rooms_;
  TaskGroup tasks_;
};

}  // namespace asterism
