// The log of a group whose entries are its data, as those of a topic's partition are: they stay readable when a
// snapshot covers them, until the log is cut.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "engine/group/entry.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/one_shot.h"
#include "engine/runtime/task_group.h"
#include "engine/storage/segmented_log.h"

namespace asterism::group {

/// What an entry of the state machine holds, in its own terms.
struct EntryShape {
  uint32_t records = 0;
  int64_t timestamp_ms = 0;
};

/// Every entry of one group in segment files of its own, found by index, by record and by time. Records are numbered
/// from 0 on; other entries take no number. The write-ahead log makes small writes durable: these files may lag behind
/// it, and are synced before a snapshot releases its records. Large writes are synced here, and the write-ahead log
/// only refers to them. Opened when something is first read or written. Used by one core.
class KeptLog {
 public:
  /// Pure.
  using Measure = std::function<EntryShape(BytesView payload)>;

  /// `files` and the executor must outlive it.
  KeptLog(LogFiles& files, Executor& executor, SegmentedLog::Options options, Measure measure);
  /// Tasks that wait in any call must be gone.
  ~KeptLog();
  /// Its files are not opened before this is set: others that were in their place are still being removed.
  void open_after(std::shared_ptr<Event> removed) { removed_ = std::move(removed); }

  // For the state machine.

  /// The number of the first record that is there, as far as was looked; the next one's behind all entries, and behind
  /// those that are applied.
  uint64_t first_record() const { return first_record_; }
  uint64_t next_record() const { return ends_.empty() ? applied_end_ : ends_.back(); }
  uint64_t applied_end() const { return applied_end_; }
  /// The entry is applied: it will never be taken back. To be called for each in apply().
  void applied(LogIndex index);

  struct Batch {
    LogIndex index;
    uint64_t first_record = 0;
    int64_t timestamp_ms = 0;
    Buffer payload;  // shares its block with the others of one read
  };
  /// Applied entries with records, from the one that holds this record on; the first one comes even where it is larger
  /// than the bound. Errors: not_found (it is gone), corrupt, io.
  Task<Result<std::vector<Batch>>> read(uint64_t record, uint64_t max_bytes);
  /// The payload of an applied entry. Errors: as read().
  Task<Result<Buffer>> read_entry(LogIndex index);
  /// The first applied entry with records whose timestamp is at or after this. Without payload.
  Task<Result<std::optional<Batch>>> find_time(int64_t timestamp_ms);

  struct TermRun {
    Term term;
    LogIndex first;
    uint64_t first_record = 0;
  };
  /// Where each term began, ascending.
  const std::vector<TermRun>& terms() const { return terms_; }

  /// Gives up entries that hold only records before this one, in the background, once a durable snapshot covers them.
  void cut_before(uint64_t record);
  /// The same for the entries before this one, whatever they hold.
  void cut_before(LogIndex index);
  struct SegmentStart {
    LogIndex index;
    uint64_t record = 0, bytes_before = 0;
  };
  /// Of the segment that holds this record; of the last one for a record that is not written yet. Errors: as read().
  Task<Result<SegmentStart>> segment_start(uint64_t record);
  /// The first applied record behind the segments that may go.
  Task<Result<uint64_t>> end_of_expired(SegmentedLog::Retention retention);
  /// See SegmentedLog.
  void limit_segments(uint32_t bytes, int64_t age_ms);
  uint64_t stored_bytes() const { return log_ ? log_->stored_bytes() : 0; }
  DiskReserve& reserve() const { return files_.reserve(); }
  /// What a read has found. It is forgotten when the log is cut, and found again if it is still there.
  const std::optional<Error>& damage() const { return damage_; }
  /// For damage that only the state machine can tell: records are gone that it has not given up.
  void report_damage(Error error);
  /// Whether adopt_files() is applying the entries.
  bool adopts() const { return adopts_; }
  /// Whether its first entry is on its way to the disk, which takes several syncs.
  bool creates_files() const { return changing_ && (!log_ || log_->end() == 0); }
  /// Reads and checks some entries from this index on. Calls back with the index to go on from; 0 at the end.
  void scrub(LogIndex from, Callback<LogIndex> done);
  /// Deletes the files. Nothing may be done with it afterwards. Errors: corrupt (damaged files stay), io.
  Task<Status> erase();

  // What belongs into the machine's snapshots, and into those for members that need entries that were cut.
  void encode_state(ByteWriter& out) const;
  void encode_start(ByteWriter& out) const;
  /// Errors: corrupt.
  Status decode_state(ByteReader& in);

  // For GroupLog and Host.

  /// The group starts: the state that was decoded is that of its last snapshot, at this index.
  void begin(LogIndex index);
  /// A snapshot covers the entries up to here, all of them applied.
  void covered(LogIndex index);
  /// That snapshot is durable: no start will ask for the entries up to here.
  void released(LogIndex index);
  /// Where the write-ahead log has lost the group, instead of begin(): takes the entries in the files for applied.
  /// `apply` gets each one. Calls back with the last one's index. Errors: corrupt (nothing was applied), io.
  /// With `skips_damage`, the segments up to the last damaged one are set aside first, unless no other is left.
  void adopt_files(bool skips_damage, std::move_only_function<void(const Entry&)> apply, Callback<LogIndex> done);
  /// Moves the files, if there are any, to a folder beside theirs. Calls back with that folder, or "".
  void set_files_aside(Callback<std::string> done);
  /// erase() will leave the files.
  void note_damage(Error error) { damage_ = std::move(error); }
  /// Frees what was read for members that were behind.
  void rest() { windows_.clear(); }
  /// The entries from the snapshot on up to `last`, which the write-ahead log refers to. Errors: corrupt, io.
  void read_referenced(LogIndex last, Callback<std::vector<Entry>> done);
  /// Takes note of such entries, which are in the files already.
  void adopt(const std::vector<Entry>& entries);
  /// A snapshot from elsewhere takes the place of all entries, with the state that was decoded last.
  void reset(LogIndex index);
  /// Entries at or past the first one's index are dropped before these are added.
  void append(const std::vector<Entry>& entries);
  /// Later changes wait until the returned function is called. They are never made if it gets an error or is destroyed.
  Callback<void> hold();
  /// Calls back when all that was appended before is durable here, or with what broke the log.
  void sync(Callback<void> done);

  LogIndex first_index() const { return first_; }
  /// Of entries that are there, and of the one before them.
  std::optional<Term> term(LogIndex index) const;
  /// The first of the entries around this one that have its term.
  LogIndex term_start(LogIndex index) const;
  /// None where they must be read first; then on_readable() is called when they are.
  std::vector<Entry> entries(LogIndex first, LogIndex last, uint64_t max_bytes) const;
  void on_readable(std::move_only_function<void()> listener) { on_readable_ = std::move(listener); }
  /// Called once, when a file failed: nothing is written any more.
  void on_failure(std::move_only_function<void(const Error&)> listener) { on_failure_ = std::move(listener); }
  /// Called when damage() changes. Writes go on.
  void on_damage(std::move_only_function<void()> listener) { on_damage_ = std::move(listener); }
  /// Called when a cut waits for a snapshot.
  void on_cut_waits(std::move_only_function<void()> listener) { on_cut_waits_ = std::move(listener); }

 private:
  struct Change {
    std::unique_ptr<OneShot<void>> held_until;
    std::optional<LogIndex> reset;
    std::vector<Entry> entries;
    std::vector<uint64_t> first_records;  // of each entry
    uint64_t bytes = 0;
    std::vector<Callback<void>> synced;
  };
  struct Window {
    LogIndex first;
    std::vector<Entry> entries;
  };

  Task<Status> open();
  Task<void> open_once();
  Task<Status> open_files();
  Task<Status> note_start();
  template <class T>
  Result<T> checked(Result<T> read);
  Task<Result<std::vector<Batch>>> read_batches(uint64_t record, uint64_t max_bytes);
  Task<Result<LogIndex>> check_entries(LogIndex from);
  Task<void> carry_out_cuts();
  Task<Status> cut();
  Task<Status> read_all(std::function<void(const Entry&)> visit);
  Task<Status> set_damage_aside();
  Task<Result<LogIndex>> adopt_all(bool skips_damage, std::move_only_function<void(const Entry&)> apply);
  Task<Result<std::string>> move_files_aside();
  template <class T>
  void run(Task<Result<T>> task, Callback<T> done);
  void start_changing();
  Task<void> carry_out_changes();
  Task<Status> carry_out(Change& change);
  uint64_t note(const Entry& entry);
  Task<Result<std::vector<Entry>>> read_entries(LogIndex last);
  void take_back(LogIndex from);
  const TermRun* run_of(LogIndex index) const;
  Task<void> read_window(LogIndex first);

  LogFiles& files_;
  Executor& executor_;
  SegmentedLog::Options options_;
  const Measure measure_;
  std::shared_ptr<Event> removed_;
  std::unique_ptr<SegmentedLog> log_;  // its record n is the entry of index n + 1
  bool adopts_ = false;
  std::optional<Error> damage_;
  Status opening_outcome_;  // of the latest attempt
  bool opening_ = false, changing_ = false, cutting_ = false, cut_wanted_ = false;
  uint64_t cut_record_ = 0;
  LogIndex cut_index_{1};
  LogIndex expected_first_{1}, expected_last_;  // in the files, by the snapshot that the group started from
  WaitQueue opened_, written_;

  LogIndex first_{1}, covered_, released_, applied_;
  uint64_t first_record_ = 0;  // of the first entry that is there
  uint64_t applied_end_ = 0;
  std::deque<uint64_t> ends_;  // next_record() behind each entry that is not applied
  std::vector<TermRun> terms_;

  std::deque<Change> changes_;
  mutable std::deque<Window> windows_;  // read for members that are behind; those read last are in front
  mutable bool reading_ = false;
  std::move_only_function<void()> on_readable_, on_damage_, on_cut_waits_;
  std::move_only_function<void(const Error&)> on_failure_;
  mutable TaskGroup tasks_;
};

}  // namespace asterism::group
