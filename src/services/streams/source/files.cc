#include "services/streams/source/files.h"

#include "engine/base/ascii.h"
#include "engine/base/hash.h"
#include "services/streams/source/record_decoder.h"

namespace asterism::streams {

namespace {

constexpr size_t file_page_bytes = 256 << 10, file_header_bytes = 4 << 10, file_record_bytes_max = 4 << 20;
constexpr BytesView utf8_mark = "\xEF\xBB\xBF";

/// Adds the whole lines of `text`, which begins at the page's `next`.
void split_lines(BytesView text, bool is_last, RecordPage& page) {
  while (!text.empty()) {
    const size_t end = text.find('\n');
    if (end == BytesView::npos && !is_last) return;
    const BytesView line = text.substr(0, end);
    if (line.find_first_not_of(" \t\r") != BytesView::npos)
      page.records.push_back({.value = Bytes(line), .offset = page.next});
    const size_t taken = std::min(text.size(), line.size() + 1);
    page.next += taken;
    text.remove_prefix(taken);
  }
}

/// Likewise for CSV, whose records can have several lines.
void split_records(BytesView text, bool is_last, CsvDialect dialect, RecordPage& page) {
  Bytes scratch(text);  // the reader changes it
  CsvReader reader(dialect);
  for (size_t at = 0; at < text.size(); at += reader.consumed()) {
    const CsvReader::Found found = reader.take(scratch.data() + at, scratch.size() - at, is_last);
    if (found != CsvReader::Found::nothing)
      page.records.push_back({.value = Bytes(text.substr(at, reader.consumed())), .offset = page.next});
    page.next += reader.consumed();
    if (found == CsvReader::Found::nothing) return;
  }
}

Task<Result<Bytes>> read_range(FileAccess::Reader& file, uint64_t offset, size_t size) {
  Bytes bytes;
  while (bytes.size() < size) {
    const size_t wanted = std::min(size - bytes.size(), FileAccess::read_bytes_max);
    CO_TRY(const Bytes piece, co_await file.read(offset + bytes.size(), wanted));
    bytes += piece;
    if (piece.size() < wanted) break;
  }
  co_return bytes;
}

/// At least one record, unless the file has no more.
Task<Result<RecordPage>> read_records(FileAccess::Reader& file, const proto::Source& source, const std::string& path,
                                      uint64_t offset, size_t bytes) {
  for (; bytes <= file_record_bytes_max; bytes *= 4) {
    CO_TRY(const Bytes window, co_await read_range(file, offset, bytes));
    const bool is_last = offset + window.size() >= file.info().bytes;
    BytesView text = window;
    if (offset == 0 && (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF") || text.starts_with("\x1F\x8B")))
      co_return fail(ErrorCode::invalid_argument, "{} is UTF-16 or compressed; a table reads plain UTF-8", path);
    if (offset == 0 && text.starts_with(utf8_mark)) text.remove_prefix(utf8_mark.size());
    RecordPage page{.first = offset, .next = offset + window.size() - text.size()};
    if (source.format() == proto::Source::JSON)
      split_lines(text, is_last, page);
    else
      split_records(text, is_last, dialect_of(source), page);
    if (is_last) page.next = file.info().bytes;
    if (is_last || !page.records.empty()) co_return page;
  }
  co_return fail(ErrorCode::too_large, "the record at byte {} of {} has more than {} MiB, or an open quote", offset,
                 path, file_record_bytes_max >> 20);
}

Result<std::vector<std::optional<uint32_t>>> fields_of_header(const Entry& source, Bytes header,
                                                              const std::string& path) {
  CsvReader reader(dialect_of(source.definition.source()));
  if (reader.take(header.data(), header.size(), true) != CsvReader::Found::record)
    return fail(ErrorCode::invalid_argument, "the header of {} is malformed: {}", path, reader.error().reason);
  std::map<std::string, size_t> exact, caseless;
  for (size_t i = 0; i < reader.fields().size(); ++i) {
    BytesView name = reader.fields()[i].text;
    name.remove_prefix(std::min(name.size(), name.find_first_not_of(' ')));
    name = name.substr(0, name.find_last_not_of(' ') + 1);
    exact.try_emplace(std::string(name), i);
    caseless.try_emplace(folded(name), i);
  }
  std::vector<std::optional<uint32_t>> fields(reader.fields().size());
  const Columns& columns = source.relation->columns;
  for (uint32_t column = 0; column < columns.size(); ++column) {
    const std::string& name = columns[column].name;
    if (!caseless.contains(folded(name)))
      return fail(ErrorCode::invalid_argument,
                  "the first line of {} does not name the column {}; check the table's header and delimiter", path,
                  name);
    fields[exact.contains(name) ? exact[name] : caseless[folded(name)]] = column;
  }
  return fields;
}

}  // namespace

Task<Result<FileListing>> list_files(FileAccess& access, const Entry& source) {
  const std::string &path = source.definition.source().path(), &user = source.relation->owner;
  CO_TRY(const FileAccess::Info info, co_await access.find(user, path));
  FileListing listing;
  if (!info.directory) listing.files.push_back({.path = path, .info = info});
  for (std::optional<std::string> after = ""; info.directory && after;) {
    CO_TRY(FileAccess::Page page, co_await access.list(user, path, *after));
    for (const auto& [name, each] : page.entries)
      if (!each.directory && !name.starts_with('_') && !name.starts_with('.'))
        listing.files.push_back({.path = path + (path.ends_with('/') ? "" : "/") + name, .info = each});
    if (listing.files.size() > FileListing::files_max)
      co_return fail(ErrorCode::too_large, "{} has more than {} files", path, FileListing::files_max);
    after = std::move(page.next);
  }
  for (const FileListing::File& file : listing.files)
    for (const uint64_t part : {xxh3(file.path), file.info.id, file.info.version, file.info.bytes})
      listing.digest = hash_combine(listing.digest, part) | 1;
  co_return listing;
}

Task<Result<RecordPage>> read_file(FileAccess& access, const Entry& source, const FileListing& listing, size_t file,
                                   uint64_t offset) {
  const proto::Source& options = source.definition.source();
  const std::string& path = listing.files[file].path;
  CO_TRY(const auto reader, co_await access.open(source.relation->owner, path));
  if (reader->info() != listing.files[file].info)
    co_return fail(ErrorCode::invalid_argument, "{} has changed while it was read", path);
  CO_TRY(RecordPage page, co_await read_records(*reader, options, path, offset, file_page_bytes));
  page.partition = static_cast<int32_t>(file);
  if (options.format() == proto::Source::JSON || page.records.empty()) co_return page;
  if (!options.has_header()) {
    for (uint32_t column = 0; column < source.relation->columns.size(); ++column) page.fields.emplace_back(column);
    co_return page;
  }
  CO_TRY(const RecordPage start, co_await read_records(*reader, options, path, 0, file_header_bytes));
  const TopicAccess::Record& header = start.records.front();
  CO_TRY(page.fields, fields_of_header(source, *header.value, path));
  if (page.records.front().offset == header.offset) page.records.erase(page.records.begin());
  co_return page;
}

}  // namespace asterism::streams
