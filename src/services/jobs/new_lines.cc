#include "services/jobs/new_lines.h"

#include <ranges>

#include "engine/base/hash.h"
#include "engine/base/utf8.h"
#include "services/jobs/records/lines.h"
#include "services/jobs/tasks/methods.h"
#include "services/jobs/tasks/stream.h"

namespace asterism::jobs {
namespace {

constexpr uint64_t file_tail_bytes = 64 << 10;
/// A fingerprint covers so many bytes at each end of its range. It is stored, so this and its hashes must stay.
constexpr uint64_t fingerprint_sample_bytes = 4 << 10;
/// So many last bytes of a CSV file hold a whole record, unless one is too long.
constexpr uint64_t record_window_bytes = 2 * line_bytes_max;
constexpr size_t noticed_path_bytes_max = 256;

/// The upper half of a fingerprint.
uint64_t hash_of_first_bytes(BytesView bytes) { return xxh3(bytes) >> 32; }
/// Its lower half, which is never 0.
uint32_t hash_of_last_bytes(BytesView bytes) { return static_cast<uint32_t>(xxh3(bytes)) | 1; }
uint32_t hash_of_path(std::string_view path) { return static_cast<uint32_t>(xxh3(path)); }

std::string about_file(BytesView path, std::string_view words) {
  return fmt::format("{}: {}", to_utf8(path.substr(0, noticed_path_bytes_max)), words);
}

}  // namespace

void add_notice(proto::Position& position, std::string notice) {
  position.add_notices(std::move(notice));
  if (position.notices_size() > file_notices_max) position.mutable_notices()->erase(position.notices().begin());
}

Status check_may_count_rewritten(const Spec& spec, std::string_view change) {
  if (spec.counts_rewritten) return {};
  return fail(
      ErrorCode::invalid_argument,
      "{}, and what was read of it would count twice. If it holds only new input, repeat the schedule's command "
      "with -count-rewritten and -amend. For totals of the input as it is now, start a schedule with -update",
      change);
}

NewLines::NewLines(ServiceContext& context, std::string user, const Spec& spec, const proto::Position& before,
                   const std::set<uint64_t>& listed, proto::Position& after)
    : context_(context), user_(std::move(user)), spec_(spec), after_(after) {
  after.set_cut_lines(before.cut_lines());
  after.set_changed_files(before.changed_files());
  *after.mutable_notices() = before.notices();
  for (const File& file : before.files()) {
    known_[file.id()] = &file;
    if (listed.contains(file.id())) continue;
    gone_[file.id()] = &file;
    if (file.fingerprint() != 0) gone_ids_by_path_[file.path_hash()] = file.id();
  }
}

Task<Result<proto::Piece>> NewLines::find_in(proto::Piece whole, uint64_t version) {
  whole_ = std::move(whole);
  const uint64_t size = whole_.file_bytes();
  const auto known = known_.find(whole_.file_id());
  const File before = known != known_.end() ? *known->second : File();
  File& file = *after_.add_files() = before;
  file.set_id(whole_.file_id());
  file.set_absent(false);
  file.set_version(version);
  file.set_path_hash(hash_of_path(whole_.path()));
  proto::Piece piece;
  const bool lacks_fingerprint = before.fingerprint() == 0;
  if (size == before.read_bytes() && file.version() == before.version() && !lacks_fingerprint) co_return piece;

  CO_TRY_STATUS(co_await open());
  CO_TRY(const uint64_t counted, co_await (known != known_.end() ? counted_of_known(before) : counted_of_replaced()));
  CO_TRY(Range unread, co_await without_gone_files(counted));
  End end{.offset = size};
  // Otherwise the file ends with bytes that were counted.
  if (unread.to == size) {
    CO_TRY(end, co_await find_end(unread.from, size == before.seen_bytes()));
    unread.to = end.offset;
  }
  if (unread.size() > 0) {
    CO_TRY(piece, co_await piece_of(unread));
  }
  file.set_read_bytes(end.offset);
  file.set_seen_bytes(end.offset < size ? size : 0);
  if (piece.size() > 0 || end.offset != before.read_bytes()) file.set_last_start(end.last_start);
  CO_TRY(const uint64_t of_all, co_await fingerprint({0, end.offset}));
  CO_TRY(const uint64_t before_last, co_await fingerprint({0, file.last_start()}));
  file.set_fingerprint(of_all);
  file.set_fingerprint_before_last(before_last);
  co_return piece;
}

void NewLines::finish() {
  bool may_be_appended = false;
  for (const auto& [id, file] : gone_) {
    // A listing may miss a file that is being renamed, so only a second one that lacks it has it forgotten.
    if (file->absent()) continue;
    (*after_.add_files() = *file).set_absent(true);
    may_be_appended |= file->read_bytes() > 0 && file->read_bytes() <= largest_growth_.bytes;
  }
  if (may_be_appended)
    notice(largest_growth_.path,
           "it grew while other files were removed. If they were appended to it, they count twice");
}

// The file's bytes.

Task<Status> NewLines::open() {
  CO_TRY(reader_, co_await context_.neighbours.files->open(user_, whole_.path()));
  if (reader_->info().id != whole_.file_id())
    co_return fail(ErrorCode::unavailable, "{} has just been replaced", whole_.path());
  tail_.clear();
  const uint64_t size = std::min(whole_.file_bytes(), file_tail_bytes);
  CO_TRY(tail_, co_await read(whole_.file_bytes() - size, size));
  co_return Status();
}

/// The range must lie within the file's listed size.
Task<Result<Bytes>> NewLines::read(uint64_t offset, uint64_t size) {
  const uint64_t tail_start = whole_.file_bytes() - tail_.size();
  if (offset >= tail_start) co_return tail_.substr(offset - tail_start, size);
  CO_TRY(Bytes bytes, co_await reader_->read(offset, size));
  if (bytes.size() != size) co_return fail(ErrorCode::unavailable, "{} has just been cut", whole_.path());
  co_return bytes;
}

/// 0 for an empty range, and for no other.
Task<Result<uint64_t>> NewLines::fingerprint(Range range) {
  const uint64_t sample = std::min(range.size(), fingerprint_sample_bytes);
  if (sample == 0) co_return 0;
  CO_TRY(const Bytes first, co_await read(range.from, sample));
  CO_TRY(const Bytes last, co_await read(range.to - sample, sample));
  co_return hash_of_first_bytes(first) << 32 | hash_of_last_bytes(last);
}

Task<Result<bool>> NewLines::has(Range range, uint64_t wanted) {
  if (range.to > whole_.file_bytes()) co_return false;
  CO_TRY(const uint64_t found, co_await fingerprint(range));
  co_return found == wanted;
}

// What earlier runs have counted.

/// Returns how many of the file's first bytes are as they were read.
Task<Result<uint64_t>> NewLines::counted_of_known(const File& known) {
  bool is_intact = known.read_bytes() <= whole_.file_bytes();
  if (known.fingerprint() != 0) {
    CO_TRY(is_intact, co_await has({0, known.read_bytes()}, known.fingerprint()));
  }
  if (is_intact) co_return known.read_bytes();
  CO_TRY_STATUS(check_may_count_rewritten(spec_, about_file(whole_.path(), "it was cut or overwritten")));
  CO_TRY(const bool has_other_lines, co_await has({0, known.last_start()}, known.fingerprint_before_last()));
  if (known.last_start() > 0 && has_other_lines) {
    notice(whole_.path(),
           fmt::format("its last line was cut off or changed. That line stays counted; reading went on at byte {}",
                       known.last_start()));
    co_return known.last_start();
  }
  notice(whole_.path(),
         fmt::format("it was cut or overwritten. Its former {} bytes stay counted, and it was read from its start",
                     known.read_bytes()));
  co_return 0;
}

/// The same for a new file, which may have taken the name of a known one.
Task<Result<uint64_t>> NewLines::counted_of_replaced() {
  const auto id = gone_ids_by_path_.find(hash_of_path(whole_.path()));
  if (id == gone_ids_by_path_.end() || !gone_.contains(id->second)) co_return 0;
  const File& former = *gone_.at(id->second);
  CO_TRY(const bool is_same, co_await has({0, former.read_bytes()}, former.fingerprint()));
  if (!is_same) {
    CO_TRY_STATUS(check_may_count_rewritten(spec_, about_file(whole_.path(), "it was replaced")));
    notice(whole_.path(), "it was replaced. The former file stays counted, and the new one was read from its start");
    co_return 0;
  }
  gone_.erase(former.id());
  notice(whole_.path(),
         fmt::format("it was replaced by a file with the same first {} bytes, which were not counted again",
                     former.read_bytes()));
  co_return former.read_bytes();
}

/// The longest one whose counted bytes lie at that side of the range. Null if there is none.
Task<Result<const NewLines::File*>> NewLines::gone_file_at(Side side, Range range) {
  const uint64_t sample_bytes = std::min(range.size(), fingerprint_sample_bytes);
  CO_TRY(const Bytes sample, co_await read(range.part(side, sample_bytes).from, sample_bytes));
  const File* found = nullptr;
  for (const auto& [id, gone] : gone_ | std::views::take(gone_files_max)) {
    const uint64_t size = gone->read_bytes();
    if (gone->fingerprint() == 0 || size > range.size() || (found != nullptr && size <= found->read_bytes())) continue;
    const Range in_sample = Range{0, sample_bytes}.part(side, std::min(size, sample_bytes));
    const BytesView bytes = BytesView(sample).substr(in_sample.from, in_sample.size());
    // One half of the fingerprint spares most reads.
    const bool may_match = side == Side::start
                               ? hash_of_first_bytes(bytes) == gone->fingerprint() >> 32
                               : hash_of_last_bytes(bytes) == static_cast<uint32_t>(gone->fingerprint());
    if (!may_match) continue;
    CO_TRY(const bool is_there, co_await has(range.part(side, size), gone->fingerprint()));
    if (is_there) found = gone;
  }
  co_return found;
}

/// The bytes from `from` on, without the counted files that were concatenated at their start and at their end.
Task<Result<NewLines::Range>> NewLines::without_gone_files(uint64_t from) {
  const Range added{from, whole_.file_bytes()};
  if (gone_ids_by_path_.empty()) co_return added;
  Range unread = added;
  std::vector<const File*> parts;
  for (const Side side : {Side::start, Side::end}) {
    while (true) {
      CO_TRY(const File* part, co_await gone_file_at(side, unread));
      if (part == nullptr) break;
      parts.push_back(part);
      gone_.erase(part->id());
      unread = unread.part(side == Side::start ? Side::end : Side::start, unread.size() - part->read_bytes());
    }
  }
  // A spool directory may get a new file that equals a deleted one, or begins or ends like it; or just its line.
  const auto is_one_line = [](const File& file) {
    return file.last_start() == 0 && file.read_bytes() <= fingerprint_sample_bytes;
  };
  if (parts.size() == 1 && (from == 0 || is_one_line(*parts[0]))) {
    gone_[parts[0]->id()] = parts[0];
    if (from > 0 || unread.size() > 0) note_growth(added.size());
    co_return added;
  }
  if (from > 0 || !parts.empty()) note_growth(unread.size());
  if (!parts.empty())
    notice(whole_.path(),
           fmt::format("files were appended to it and removed ({}). What was read of them was not counted again",
                       parts.size()));
  co_return unread;
}

void NewLines::note_growth(uint64_t bytes) {
  if (bytes > largest_growth_.bytes) largest_growth_ = {.path = whole_.path(), .bytes = bytes};
}

// Where the whole lines end. A file may still be written, so a last line without its end is left until the file has
// paused: it has not grown between two looks. A header without its end, and an open quote, are left even then.

Task<Result<NewLines::End>> NewLines::find_end(uint64_t from, bool has_paused) {
  const uint64_t size = whole_.file_bytes();
  if (from == size || TextDecoder::is_compressed(whole_.path())) co_return End{.offset = size};
  if (!spec_.is_csv() || !spec_.reads_records()) co_return co_await end_of_lines(from, has_paused);
  CO_TRY(const RecordEnds ends, co_await find_record_ends(from));
  // The job reports or skips a record that is too long.
  if (ends.open_bytes() > line_bytes_max) co_return co_await end_of_lines(from, has_paused);
  const bool is_within_field = has_paused && ends.is_within_field();
  if (is_within_field && after_.open_records_size() < file_notices_max)
    after_.add_open_records(
        about_file(whole_.path(), fmt::format("the record at byte {} waits for its closing quote", ends.last())));
  if (spec_.header && from == 0 && !ends.has_record()) co_return End{};
  if (has_paused && !is_within_field && ends.open_bytes() > 0) co_return End{.offset = size, .last_start = ends.last()};
  co_return End{.offset = ends.last(), .last_start = ends.last_start()};
}

Task<Result<NewLines::End>> NewLines::end_of_lines(uint64_t from, bool has_paused) {
  const uint64_t start = std::max(from, whole_.file_bytes() - tail_.size());
  CO_TRY(Bytes lines, co_await read(start, whole_.file_bytes() - start));
  const bool has_whole_line = lines.find_first_of("\r\n", lines.find_first_not_of("\r\n")) != Bytes::npos;
  if (spec_.header && start == 0 && !has_whole_line) co_return End{};
  if (!has_paused && !lines.contains('\n')) co_return End{.offset = from};
  if (!has_paused) lines.resize(lines.rfind('\n') + 1);
  const size_t line_feed = BytesView(lines).substr(0, lines.size() - 1).rfind('\n');
  const uint64_t only_line = start == from ? from : 0;
  co_return End{.offset = start + lines.size(),
                .last_start = line_feed != Bytes::npos ? start + line_feed + 1 : only_line};
}

/// Feeds `ends` up to the file's end, or until a record is too long.
Task<Result<RecordEnds>> NewLines::scan_records(uint64_t from, RecordEnds ends) {
  for (uint64_t at = from; at < whole_.file_bytes() && ends.open_bytes() <= line_bytes_max; at += step_bytes) {
    CO_TRY(Bytes bytes, co_await read(at, std::min<uint64_t>(step_bytes, whole_.file_bytes() - at)));
    auto step = [fed = std::move(ends), more = std::move(bytes)]() mutable -> Result<RecordEnds> {
      fed.feed(more);
      return std::move(fed);
    };
    CO_TRY(ends, co_await compute_step(context_.compute, std::move(step)));
  }
  co_return ends;
}

/// A line begins either a record, or within quotes. If both readings of the file's last bytes agree, or the second one
/// gives a record that is too long, the bytes before them need not be read.
Task<Result<RecordEnds>> NewLines::find_record_ends(uint64_t from) {
  if (whole_.file_bytes() - from > 2 * record_window_bytes) {
    const uint64_t window = whole_.file_bytes() - record_window_bytes;
    CO_TRY(const Bytes first, co_await read(window, step_bytes));
    if (const size_t line_feed = first.find('\n'); line_feed != Bytes::npos) {
      const uint64_t line = window + line_feed + 1;
      RecordEnds quoted(spec_.dialect, line - 1);
      quoted.feed("\"");
      CO_TRY(const RecordEnds inside, co_await scan_records(line, std::move(quoted)));
      CO_TRY(RecordEnds outside, co_await scan_records(line, RecordEnds(spec_.dialect, line)));
      const bool agree = inside.last() == outside.last() && inside.last_start() == outside.last_start();
      if (agree || inside.open_bytes() > line_bytes_max) co_return outside;
    }
  }
  co_return co_await scan_records(from, RecordEnds(spec_.dialect, from));
}

/// An earlier run may have read a last line without a line feed. What follows is that line's end, or counts as a line
/// of its own.
Task<Result<proto::Piece>> NewLines::piece_of(Range range) {
  proto::Piece piece = whole_;
  piece.set_offset(range.from);
  piece.set_size(range.size());
  piece.set_file_bytes(range.to);
  if (range.from == 0 || TextDecoder::is_compressed(whole_.path())) co_return piece;
  CO_TRY(const Bytes seam, co_await read(range.from - 1, 1 + std::min<uint64_t>(piece.size(), 2)));
  const BytesView added = BytesView(seam).substr(1);
  // A reader leaves out all up to the first line feed, from the byte before its piece on.
  if (seam[0] == '\n' || added.starts_with('\n') || added == "\r\n") co_return piece;
  const bool ends_line = seam[0] != '\r' && added.starts_with('\r');
  if (ends_line) {
    piece.set_offset(piece.offset() + 1);
    piece.set_size(piece.size() - 1);
  }
  piece.set_line_start(piece.offset());
  if (seam[0] != '\r' && !ends_line) after_.set_cut_lines(after_.cut_lines() + 1);
  co_return piece;
}

void NewLines::notice(std::string_view path, std::string_view words) {
  after_.set_changed_files(after_.changed_files() + 1);
  add_notice(after_, about_file(path, words));
}

}  // namespace asterism::jobs
