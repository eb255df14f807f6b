#include "services/streams/source/files.h"

#include "engine/base/hash.h"
#include "engine/runtime/executor.h"
#include "services/streams/source/file_layout.h"
#include "services/streams/source/file_text.h"
#include "services/streams/source/found_columns.h"

namespace asterism::streams {

namespace {

constexpr size_t file_page_bytes = 256 << 10, file_sample_bytes = 64 << 10, file_record_bytes_max = 4 << 20;
/// Of one call. The flow's other sources and its writes wait meanwhile.
constexpr int64_t file_work_bytes = 8 << 20;

}  // namespace

/// Each of its steps yields none, or false, if it has used up its work and must be called again.
class OpenFile {
 public:
  OpenFile(const Entry& source, size_t number)
      : id(source.relation->id, number), text_(is_1252(source)), surveyed_(is_1252(source)) {}

  Task<Result<std::optional<RecordPage>>> read(FileAccess::Reader& file, const Entry& source, uint64_t offset) {
    work_ = file_work_bytes;
    for (size_t bytes = file_sample_bytes; !layout_; bytes *= 4) {
      if (bytes > file_record_bytes_max) co_return too_long(source, 0);
      CO_TRY(const auto sample, co_await text_.read(file, 0, bytes, work_));
      if (!sample) co_return std::nullopt;
      CO_TRY(layout_, FileLayout::find(source, sample->text, sample->is_last));
    }
    CO_TRY(auto page, co_await read_records(file, source, text_, offset));
    if (!page) co_return std::nullopt;
    note_wrapped_rows(source, *page);
    CO_TRY(const bool is_decided, co_await decide(file, source, *page));
    if (!is_decided) page.reset();
    co_return page;
  }

  const std::pair<RelationId, size_t> id;

 private:
  static bool is_1252(const Entry& source) { return source.definition.source().is_windows_1252(); }

  static void note_wrapped_rows(const Entry& source, RecordPage& page) {
    const bool is_one_record = page.first == 0 && page.ends_file && page.records.size() == 1;
    if (!is_one_record || source.definition.source().format() != proto::Source::JSON) return;
    page.doubt = wrapped_rows_in(*page.records[0].value, source.relation->columns).value_or("");
    page.wraps_rows = !page.doubt.empty();
  }

  static std::unexpected<Error> too_long(const Entry& source, uint64_t offset) {
    if (source.definition.source().format() == proto::Source::JSON)
      return fail(ErrorCode::too_large,
                  R"(the record at byte {} has more than {} MiB; it may wrap the rows, as {{"data": [...]}} does)",
                  offset, file_record_bytes_max >> 20);
    return fail(ErrorCode::too_large, "the record at byte {} has more than {} MiB, or an open quote", offset,
                file_record_bytes_max >> 20);
  }

  /// The page advances, unless the file has ended.
  Task<Result<std::optional<RecordPage>>> read_records(FileAccess::Reader& file, const Entry& source, FileText& text,
                                                       uint64_t offset) {
    const uint64_t from = std::max(offset, layout_->begin);
    for (size_t bytes = file_page_bytes; bytes <= file_record_bytes_max; bytes *= 4) {
      CO_TRY(const auto window, co_await text.read(file, from, bytes, work_));
      if (!window) co_return std::nullopt;
      RecordPage page{.first = offset, .next = from, .ends_file = window->is_last};
      layout_->split(source, window->text, window->is_last, page);
      if (page.ends_file || page.next > from) co_return page;
    }
    co_return too_long(source, from);
  }

  /// Gives the page the file's evidence: for each question that of the first page that has any. The survey's pages
  /// follow one another from the file's beginning, so all readers find the same.
  Task<Result<bool>> decide(FileAccess::Reader& file, const Entry& source, RecordPage& page) {
    const proto::Source& options = source.definition.source();
    const bool asks_dates = page.evidence.dates.is_needed && options.dates() == 0;
    const bool asks_numbers = page.evidence.numbers.is_needed && options.decimal() == 0;
    const auto lacks_dates = [&] { return asks_dates && !evidence_.dates.is_found(); };
    const auto lacks_numbers = [&] { return asks_numbers && !evidence_.numbers.is_found(); };
    while ((lacks_dates() || lacks_numbers()) && !is_surveyed_) {
      if (work_ <= 0) co_return false;
      co_await yield_now();
      CO_TRY(const auto next, co_await read_records(file, source, surveyed_, surveyed_end_));
      if (!next) co_return false;
      if (!evidence_.dates.is_found()) evidence_.dates = next->evidence.dates;
      if (!evidence_.numbers.is_found()) evidence_.numbers = next->evidence.numbers;
      surveyed_end_ = next->next;
      is_surveyed_ = next->ends_file;
    }
    page.evidence = evidence_;
    // Those who write decimal commas do not separate their fields by commas.
    if (lacks_numbers() && layout_->dialect.delimiter != ',')
      page.doubt = "no number shows whether 1.250 has decimals, as is assumed: decimal = '.' or decimal = ',' decides";
    if (lacks_dates())
      page.doubt =
          "no date shows whether the day or the month is first, so 01/02 is January 2 and 01.02. is 1 February: "
          "dates = 'dmy' or dates = 'mdy' decides";
    co_return true;
  }

  FileText text_, surveyed_;
  std::optional<FileLayout> layout_;
  FieldEvidence evidence_;
  uint64_t surveyed_end_ = 0;
  bool is_surveyed_ = false;
  int64_t work_ = 0;
};

static Task<Status> list_folder(FileAccess& access, const Entry& source, std::string top, FileListing& listing) {
  std::deque<std::string> folders{top};
  for (size_t folder_count = 1; !folders.empty(); folders.pop_front()) {
    const std::string& folder = folders.front();
    for (std::optional<std::string> after = ""; after;) {
      CO_TRY(FileAccess::Page page, co_await access.list(source.relation->owner, folder, *after));
      for (const auto& [name, each] : page.entries) {
        if (name.starts_with('_') || name.starts_with('.') || (each.directory && !source.reads_parquet())) continue;
        std::string path = folder + (folder.ends_with('/') ? "" : "/") + name;
        folder_count += each.directory;
        if (each.directory)
          folders.push_back(std::move(path));
        else
          listing.files.push_back({.path = std::move(path), .info = each});
      }
      if (listing.files.size() > FileListing::files_max || folder_count > FileListing::files_max)
        co_return fail(ErrorCode::too_large, "{} has more than {} {}", top, FileListing::files_max,
                       folder_count > FileListing::files_max ? "folders" : "files");
      after = std::move(page.next);
    }
  }
  co_return Status();
}

Task<Result<FileListing>> list_files(FileAccess& access, const Entry& source) {
  const std::string &path = source.definition.source().path(), &user = source.relation->owner;
  CO_TRY(const FileAccess::Info info, co_await access.find(user, path));
  FileListing listing;
  if (!info.directory) listing.files.push_back({.path = path, .info = info});
  if (info.directory) CO_TRY_STATUS(co_await list_folder(access, source, path, listing));
  // S3's clients leave empty objects for folders, and no Parquet file is empty.
  if (source.reads_parquet() && info.directory)
    std::erase_if(listing.files, [](const FileListing::File& file) { return file.info.bytes == 0; });
  for (const FileListing::File& file : listing.files)
    for (const uint64_t part : {xxh3(file.path), file.info.id, file.info.version, file.info.bytes})
      listing.digest = hash_combine(listing.digest, part) | 1;
  co_return listing;
}

Task<SqlResult<Columns>> find_file_columns(FileAccess& access, const Entry& source) {
  CO_TRY(const FileListing listing, co_await list_files(access, source));
  const auto first =
      std::ranges::find_if(listing.files, [](const FileListing::File& file) { return file.info.bytes > 0; });
  if (first == listing.files.end())
    co_return sql_error(sqlstate::invalid_table_definition, "the table's columns cannot be found: {} is empty",
                        source.definition.source().path());
  CO_TRY(const auto reader, co_await access.open(source.relation->owner, first->path));
  FileText text(source.definition.source().is_windows_1252());
  for (;; co_await yield_now()) {
    int64_t work = file_work_bytes;
    CO_TRY(const auto sample, co_await text.read(*reader, 0, file_page_bytes, work));
    if (sample) co_return columns_of_file(source.definition.source(), sample->text, sample->is_last);
  }
}

Task<Result<RecordPage>> read_file(FileAccess& access, const Entry& source, FileListing& listing, size_t file,
                                   uint64_t offset) {
  const std::string& path = listing.files[file].path;
  CO_TRY(const auto reader, co_await access.open(source.relation->owner, path));
  if (reader->info() != listing.files[file].info)
    co_return fail(ErrorCode::invalid_argument, "{} has changed while it was read", path);
  if (listing.open == nullptr || listing.open->id != std::pair(source.relation->id, file))
    listing.open = std::make_shared<OpenFile>(source, file);
  auto read = co_await listing.open->read(*reader, source, offset);
  if (!read) {
    if (read.error().code == ErrorCode::invalid_argument) listing.open.reset();
    co_return fail(read.error().code, "{}: {}", path, read.error().message);
  }
  RecordPage page = std::move(*read).value_or(RecordPage{.first = offset, .next = offset});
  page.partition = static_cast<int32_t>(file);
  if (!page.doubt.empty()) page.doubt.insert(0, path + ": ");
  co_return page;
}

}  // namespace asterism::streams
