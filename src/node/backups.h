// A node's side of `asterism backup` and `asterism restore` (docs/internals/backups.md).
//
// Requests and answers are BackupMessages. Any node takes a request, and passes it on to the node that it names. A
// command uses them with nodes of its own release only.
//
//   "do"      further members                            answer
//   services                                             services (in the order of restoring), last (those that
//                                                        start at once), cluster, members, restores {id: progress}
//   plan      service                                    parts [{name, node, home, independent}], lacking, epochs
//   save      node, service, part                        node, session
//   read      node, session, wanted (indexes into the    chunks [{sha256, bytes}], ended, lacking, unreplicated; the
//             chunks of the answer before)               payload is the wanted chunks
//   check     service, part, home                        node, session
//   restore   service, part, home, replace, restore,     node, session
//             attempt
//   begin     restore (its id), progress, scope          attempt, recorded (true, for the last release's command)
//   advance   restore, attempt, progress
//   claimed   restore, attempt                           lost (why, if the attempt must write no more)
//   end       restore, attempt, abandons                 node, session
//   write     node, session, last; a payload             taken (otherwise it must come again), ended, notes
//   schedule  a BackupSchedule as the payload            BackupScheduler::describe()
//   scheduled, unschedule                                likewise
//
// A restore's progress is an object of the command. Nodes read its members backup, folder and service for `status`.
#pragma once

#include <boost/json/object.hpp>

#include "engine/cluster/health.h"
#include "node/backup_scheduler.h"
#include "node/backup_session.h"
#include "node/cluster_backup.h"
#include "node/open_restores.h"

namespace asterism {

class Rescue;

namespace defect {
/// A planted bug: restored data is live at once.
inline constexpr Defect restore_without_rest{"restore_without_rest"};
}  // namespace defect

/// Any bytes, and a line of JSON behind them, so that they stay where they are.
struct BackupMessage {
  /// A payload with so much spare room is not copied for a usual head.
  static constexpr size_t head_room_bytes = 4 << 10;

  boost::json::object head{};
  Bytes payload{};

  Bytes encode() &&;
  /// Errors: corrupt.
  static Result<BackupMessage> decode(Bytes bytes);
};

/// Used by one core.
class Backups {
 public:
  static constexpr size_t sessions_max = 4;
  /// A session without a request for so long is destroyed.
  static constexpr Duration session_patience = 30s;
  /// Of the payload of `write`: with its head it fits an ordinary HTTP request.
  static constexpr size_t write_bytes_max = 1000 << 10;

  /// Registers its RPC handler and its metadata sections. The arguments must outlive it.
  Backups(Member& member, const AccessState& access, const Rescue& rescue, std::string cluster_name);

  /// In the order in which services are restored. The backup must live until stop().
  void add(std::string service, ServiceBackup& backup);
  /// Errors: those of the services and of Rpc::call; corrupt; overloaded beyond sessions_max.
  Task<Result<Bytes>> call(BackupMessage request);
  /// A warning for each restore that has not ended, and that of the scheduler.
  std::vector<Problem> problems() const;
  BackupScheduler& scheduler() { return scheduler_; }
  /// Ends all sessions and the scheduler for good.
  void stop();

 private:
  struct Open {
    std::shared_ptr<BackupSession> session;
    Instant asked_at;
    Bytes restore;  // the id of its restore, if that has a record
    Bytes attempt;  // whose claim it needs; empty: none
  };

  NodeId node_for(const boost::json::object& request) const;
  Task<Result<Bytes>> serve(RpcRequest request);
  Task<Result<BackupMessage>> carry_out(BackupMessage request);
  Result<ServiceBackup*> find_service(const boost::json::object& request) const;
  Result<std::shared_ptr<BackupSession>> find_session(const boost::json::object& request);
  BackupMessage list_services() const;
  Task<Result<BackupMessage>> plan(ServiceBackup& service);
  Result<BackupMessage> open(const boost::json::object& request);
  Result<Task<Status>> work_of(const boost::json::object& request, BackupSession& session);
  Task<Result<Bytes>> propose(Bytes command);
  Task<Result<BackupMessage>> begin_restore(boost::json::object request);
  Task<Result<BackupMessage>> record_progress(boost::json::object request);
  BackupMessage tell_claim(const boost::json::object& request) const;
  Task<Status> keep_claim(const Bytes& restore, const Bytes& attempt, Instant& lease_end);
  Task<Result<BackupMessage>> change_schedule(BackupMessage request);
  void cancel_sessions_of(BytesView restore);
  Task<Status> put_to_rest(Bytes restore, OpenRestores::Resting resting);
  Task<Status> end_restore(Bytes restore, RestoreEnd end);
  Task<Result<BackupMessage>> read(boost::json::object request);
  Task<Result<BackupMessage>> write(BackupMessage request);
  Task<void> expire_sessions();

  Member& member_;
  const Rescue& rescue_;
  const std::string cluster_name_;
  OpenRestores restores_;
  BackupScheduler scheduler_{member_};
  UsersBackup users_;
  SettingsBackup settings_{member_};
  std::vector<std::pair<std::string, ServiceBackup*>> services_;
  std::map<int64_t, Open> sessions_;
  bool stopped_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism
