// Finds what a step of a schedule has not read of its files. See docs/internals/schedules.md.
#pragma once

#include "front/service/neighbours.h"
#include "front/service/service.h"
#include "services/jobs/records/job.pb.h"
#include "services/jobs/records/record_ends.h"
#include "services/jobs/records/spec.h"

namespace asterism::jobs {

/// The latest notices about changed files that a step keeps, and as many about files that end within a record.
inline constexpr int file_notices_max = 10;
/// Files that have left the input since the last look, and are searched for in others.
inline constexpr size_t gone_files_max = 1024;

/// Drops the oldest notice beyond file_notices_max.
void add_notice(proto::Position& position, std::string notice);

/// For input that has replaced what a step has read. Errors: invalid_argument, unless the step counts it as new.
Status check_may_count_rewritten(const Spec& spec, std::string_view change);

/// One look at the files of a step. Errors: those of FileAccess; unavailable if a file changes meanwhile;
/// those of check_may_count_rewritten().
class NewLines {
 public:
  /// `listed`: the ids of all files of the input. Files and notices go to `after`. The context, the spec and both
  /// positions must outlive it.
  NewLines(ServiceContext& context, std::string user, const Spec& spec, const proto::Position& before,
           const std::set<uint64_t>& listed, proto::Position& after);

  /// The part of a whole file that is to be read; it may be empty. Call it once for each listed file.
  Task<Result<proto::Piece>> find_in(proto::Piece whole, uint64_t version);
  /// After the last file.
  void finish();

 private:
  using File = proto::Position::File;
  enum class Side : uint8_t { start, end };
  struct Range {
    uint64_t from = 0, to = 0;

    uint64_t size() const { return to - from; }
    Range part(Side side, uint64_t bytes) const {
      return side == Side::start ? Range{from, from + bytes} : Range{to - bytes, to};
    }
  };
  /// Where a run stops reading, and where the last line or record before that begins: 0 if that is unknown.
  struct End {
    uint64_t offset = 0, last_start = 0;
  };

  Task<Status> open();
  Task<Result<Bytes>> read(uint64_t offset, uint64_t size);
  Task<Result<uint64_t>> fingerprint(Range range);
  Task<Result<bool>> has(Range range, uint64_t fingerprint);

  Task<Result<uint64_t>> counted_of_known(const File& known);
  Task<Result<uint64_t>> counted_of_replaced();
  Task<Result<const File*>> gone_file_at(Side side, Range range);
  Task<Result<Range>> without_gone_files(uint64_t from);
  void note_growth(uint64_t bytes);

  Task<Result<End>> find_end(uint64_t from, bool has_paused);
  Task<Result<End>> end_of_lines(uint64_t from, bool has_paused);
  Task<Result<RecordEnds>> scan_records(uint64_t from, RecordEnds ends);
  Task<Result<RecordEnds>> find_record_ends(uint64_t from);
  Task<Result<proto::Piece>> piece_of(Range range);

  void notice(std::string_view path, std::string_view words);

  ServiceContext& context_;
  const std::string user_;
  const Spec& spec_;
  proto::Position& after_;
  std::map<uint64_t, const File*> known_;          // by id
  std::map<uint64_t, const File*> gone_;           // those of them that are neither listed nor found in another file
  std::map<uint32_t, uint64_t> gone_ids_by_path_;  // by File.path_hash
  /// Of the files whose new bytes may hide a gone one.
  struct Growth {
    std::string path{};
    uint64_t bytes = 0;
  } largest_growth_;

  // Of the file that find_in() looks at.
  proto::Piece whole_;
  std::unique_ptr<FileAccess::Reader> reader_;
  Bytes tail_;  // its last bytes, which most reads want
};

}  // namespace asterism::jobs
