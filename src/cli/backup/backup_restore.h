// One restore of a backup: checks all chosen parts, and only then sends them to their services.
#pragma once

#include "cli/backup/backup_client.h"
#include "cli/backup/backup_folder.h"
#include "front/command/progress_bar.h"

namespace asterism {

struct BackupChoice {
  uint32_t number = 0;        // 0: the newest backup, which must be complete
  std::string service;        // empty: all
  std::string item;           // of that service, with the items below it; empty: all
  std::string new_item{};     // takes the place of `item` in the items; empty: they keep their names
  bool replace = false;       // otherwise data that the cluster has is an error
  bool only_missing = false;  // what the cluster has is left alone, and is no error
};

/// What the cluster records of a restore that has not ended.
struct RestoreProgress {
  BackupChoice choice{};                // with the backup's number
  int64_t taken_us = 0;                 // of the backup
  std::string folder{};                 // an absolute path on the command's machine, or a bucket
  uint32_t replicas = 0;                // see RestoreOptions
  std::vector<std::string> finished{};  // services
  std::string service{};                // that has begun and not finished; may be empty
  uint32_t finished_parts = 0;          // of that service

  /// The same for each command that restores the same choice of the same backup.
  std::string id() const;
  /// What it writes, as OpenRestores::Claim has it.
  std::string scope() const;
  boost::json::object to_json() const;
};

/// Errors: those of BackupClient::connect.
Task<Result<std::vector<RestoreProgress>>> find_open_restores(BackupClient& client);
/// Wakes what rests, and has the cluster forget the restore. Errors: those of BackupClient::call.
Task<Status> end_restore(BackupClient& client, std::string id, RestoreEnd end, std::string attempt = {});

class BackupRestore {
 public:
  /// Writes the rows of these parts, whose tables the cluster lacks; or only checks whether it can.
  using RestoreRows = std::function<Task<Status>(std::vector<const BackupManifest::Part*>, bool checks)>;

  /// Of a new restore, `progress` has the choice and the replicas. The references must outlive it.
  BackupRestore(RealCore& core, BackupClient& client, const BackupFolder& folder, RestoreProgress progress,
                bool shows_progress)
      : core_(core), client_(client), folder_(folder), progress_(std::move(progress)), bar_(shows_progress) {}

  /// To the end or to the first error.
  Task<Status> run(RestoreRows restore_rows);
  /// Before each write of RestoreRows. Errors: invalid_argument if another command has taken the restore's data over;
  /// those of BackupClient::call.
  Task<Status> keep_claim();
  /// Whether the cluster may have changed.
  bool has_begun() const { return has_begun_; }
  /// Whether the cluster has a record of it, so that it can be resumed.
  bool is_recorded() const { return is_recorded_; }
  const BackupManifest& manifest() const { return manifest_; }
  const std::vector<std::string>& restored_services() const { return restored_; }
  const std::vector<std::string>& notes() const { return notes_; }

 private:
  using Part = BackupManifest::Part;
  /// One part on its way to a session.
  struct Transfer {
    const Part& part;
    bool checks = false;
    bool has_content = false;  // otherwise only heads are sent
    boost::json::object request{};
    Bytes unsent{};
    Instant sent_at{0};
    bool has_ended = false;
  };

  Status read_manifest();
  Result<std::vector<const Part*>> choose_parts(const std::vector<std::string>& services) const;
  bool is_chosen(std::string_view item) const;
  std::string restored_name(std::string_view chosen_item) const;
  bool replaces(const std::string& service) const;
  Task<Status> check(std::vector<const Part*> parts, const RestoreRows& restore_rows);
  Task<Status> begin();
  Task<Status> note_service(std::string service);
  Task<Status> restore_services(std::vector<const Part*> parts, const RestoreRows& restore_rows);
  Task<Status> restore_service(std::vector<const Part*> parts, const RestoreRows& restore_rows);
  Task<Status> send_part(Transfer transfer);
  Task<Status> send(Transfer& transfer, bool last);

  RealCore& core_;
  BackupClient& client_;
  const BackupFolder& folder_;
  RestoreProgress progress_;
  const BackupChoice choice_ = progress_.choice;
  const bool resumes_ = progress_.taken_us != 0;
  const std::string interrupted_service_ = progress_.service;
  BackupManifest manifest_;
  std::string attempt_;                           // empty while it has no claim
  Instant lease_end_;                             // of the claim
  uint64_t chosen_bytes_ = 0, passed_bytes_ = 0;  // of the chosen parts; of those that this pass is done with
  bool has_chosen_item_ = false, has_begun_ = false, is_recorded_ = false;
  std::vector<std::string> restored_, notes_;
  ProgressBar bar_;
};

}  // namespace asterism
