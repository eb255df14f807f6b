#include "services/jobs/tasks/input.h"

#include <fmt/ranges.h>

#include "engine/base/ascii.h"
#include "services/jobs/records/fields.h"
#include "services/jobs/tasks/stream.h"

namespace asterism::jobs {

std::string select_statement(const Place& table) {
  return fmt::format("SELECT {} FROM {}", table.columns.empty() ? "*" : fmt::to_string(fmt::join(table.columns, ", ")),
                     table.name);
}

TableAccess::Statement schema_statement(std::string_view columns, std::string_view from, const Place& table) {
  const std::string name = folded(table.name);
  const size_t dot = name.find('.');
  return {
      .text = fmt::format("SELECT {} FROM system_schema.{} WHERE keyspace_name = ? AND table_name = ?", columns, from),
      .values = {name.substr(0, dot), name.substr(dot + 1)}};
}

std::string quoted_column(std::string_view name) {
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

InputReader::InputReader(Neighbours& neighbours, Compute& compute, const std::string& user, const Spec& spec,
                         const proto::Piece& piece)
    : neighbours_(neighbours),
      compute_(compute),
      user_(user),
      spec_(spec),
      place_(spec.inputs[piece.input()]),
      piece_(piece),
      end_(piece.offset() + piece.size()),
      at_(piece.offset()) {
  if (place_.kind != Place::Kind::files) return;
  const TextDecoder::Options options{.at_start = at_ == 0,
                                     .drops_header = spec.header && !spec.reads_records(),
                                     .keeps_ends = spec.is_csv(),
                                     .binary = spec.binary_input};
  decoder_ = std::make_shared<TextDecoder>(piece.path(), options);
  // A piece of a compressed file begins with a stream.
  skipping_ = at_ > 0 && at_ != piece.line_start() && !TextDecoder::is_compressed(piece.path());
  if (skipping_) --at_;
}

double InputReader::progress() const {
  if (ended_ || piece_.size() == 0) return ended_ ? 1 : 0;
  return static_cast<double>(std::clamp(at_, piece_.offset(), end_) - piece_.offset()) /
         static_cast<double>(piece_.size());
}

Task<std::string> InputReader::place_of_line(uint64_t line) {
  if (place_.kind == Place::Kind::table) co_return place_.text();
  if (place_.kind == Place::Kind::topic) co_return fmt::format("{}, partition {}", place_.text(), piece_.partition());
  const std::string within_piece = fmt::format("{}, line {} from byte {}", piece_.path(), line, piece_.offset());
  if (piece_.offset() > 0 && TextDecoder::is_compressed(piece_.path())) co_return within_piece;
  // The piece begins behind the line that has the byte before its offset.
  if (piece_.offset() > 0 && piece_.offset() != piece_.line_start()) ++line;
  const auto file = co_await neighbours_.files->open(user_, piece_.path());
  if (!file) co_return within_piece;
  for (uint64_t at = 0; at + 1 < piece_.offset(); at += step_bytes) {
    const auto bytes = co_await (*file)->read(at, std::min<uint64_t>(step_bytes, piece_.offset() - 1 - at));
    if (!bytes) co_return within_piece;
    line += count_lines(*bytes);
  }
  co_return fmt::format("{}, line {}", piece_.path(), line);
}

Task<Result<Bytes>> InputReader::next() {
  while (!ended_) {
    Result<Bytes> lines;
    if (place_.kind == Place::Kind::files)
      lines = co_await next_of_file();
    else if (place_.kind == Place::Kind::topic)
      lines = co_await next_of_topic();
    else
      lines = co_await next_of_table();
    if (!lines) {
      const ErrorCode code = lines.error().code;
      co_return fail(code == ErrorCode::not_found ? ErrorCode::invalid_argument : code, "{}: {}",
                     piece_.path().empty() ? place_.text() : piece_.path(), lines.error().message);
    }
    if (!lines->empty()) co_return lines;
  }
  co_return Bytes();
}

Task<Result<Bytes>> InputReader::next_of_file() {
  if (decoder_->needs_input()) CO_TRY_STATUS(co_await read_file());
  CO_TRY(Bytes lines, co_await compute_step(compute_, [decoder = decoder_] { return decoder->next(); }));
  ended_ = decoder_->ended();
  co_return lines;
}

Task<Status> InputReader::read_file() {
  if (!file_) {
    CO_TRY(file_, co_await neighbours_.files->open(user_, piece_.path()));
    if (file_->info().id != piece_.file_id() || file_->info().bytes < piece_.file_bytes())
      co_return fail(ErrorCode::invalid_argument, "the file was replaced while the job ran");
  }
  constexpr uint64_t overhang_bytes = 16 << 10;
  const uint64_t wanted =
      std::min({uint64_t{step_bytes}, piece_.file_bytes() - at_, end_ - std::min(at_, end_) + overhang_bytes});
  CO_TRY(Bytes bytes, co_await file_->read(at_, wanted));
  if (bytes.size() != wanted) co_return fail(ErrorCode::invalid_argument, "the file was cut while the job ran");
  // The piece's last line is the one that has its last byte.
  const size_t last_end = bytes.find('\n', end_ - 1 - std::min(at_, end_ - 1));
  at_ += wanted;
  if (last_end != Bytes::npos) bytes.resize(last_end + 1);
  if (skipping_) {
    const size_t first_end = bytes.find('\n');
    skipping_ = first_end == Bytes::npos;
    bytes.erase(0, skipping_ ? Bytes::npos : first_end + 1);
  }
  decoder_->feed(std::move(bytes),
                 (last_end != Bytes::npos) || at_ == piece_.file_bytes() || (skipping_ && at_ >= end_));
  co_return Status();
}

Task<Result<Bytes>> InputReader::next_of_topic() {
  CO_TRY(const auto read, co_await neighbours_.topics->read(user_, place_.name, piece_.partition(), at_));
  if (read.next <= at_) co_return fail(ErrorCode::unavailable, "the partition ends before offset {}", end_);
  LineCutter cutter(spec_.is_csv());
  Bytes lines;
  for (const TopicAccess::Record& record : read.records) {
    if (record.offset < at_ || record.offset >= end_) continue;
    const size_t start = lines.size();
    append_record(record, lines);
    if (lines.size() - start > line_bytes_max + 1)
      co_return fail(ErrorCode::too_large, "a record is longer than {} bytes", line_bytes_max);
  }
  at_ = read.next;
  ended_ = at_ >= end_;
  co_return cutter.cut(std::move(lines), true);
}

void InputReader::append_record(const TopicAccess::Record& record, Bytes& lines) const {
  if (place_.columns.empty() && record.value) {
    lines += *record.value;
    if (!record.value->ends_with('\n')) lines += '\n';
  }
  for (const std::string& column : place_.columns) {
    const std::optional<Bytes>& text = column == "key" ? record.key : record.value;
    if (column == "time")
      lines += std::to_string(record.timestamp_ms);
    else if (column == "partition")
      lines += std::to_string(piece_.partition());
    else if (column == "offset")
      lines += std::to_string(record.offset);
    else if (text)
      append_escaped_field(*text, lines);
    lines += &column == &place_.columns.back() ? '\n' : '\t';
  }
}

Task<Result<Bytes>> InputReader::next_of_table() {
  TableAccess::Statement statement{.text = select_statement(place_), .page = page_};
  if (const proto::Tokens& tokens = piece_.tokens(); piece_.has_tokens()) {
    statement.text += fmt::format(" WHERE token({0}) >= ? AND token({0}) <= ?", tokens.partition_key());
    statement.values = {std::to_string(tokens.first()), std::to_string(tokens.last())};
  }
  CO_TRY(const auto read, co_await neighbours_.tables->execute(user_, std::move(statement)));
  const bool marks_empty = spec_.marks_empty_texts();
  page_ = read.next;
  ended_ = !page_;
  Bytes lines;
  for (const auto& row : read.rows) {
    const size_t start = lines.size();
    for (const TableAccess::Value& value : row) {
      if (marks_empty && value == empty_text_field) lines += '\\';
      if (value) append_escaped_field(marks_empty && value->empty() ? empty_text_field : *value, lines);
      lines += &value == &row.back() ? '\n' : '\t';
    }
    if (lines.size() - start > line_bytes_max)
      co_return fail(ErrorCode::too_large, "a row is longer than {} bytes", line_bytes_max);
  }
  co_return lines;
}

Task<Result<ColumnNames>> first_record_of(Neighbours& neighbours, Compute& compute, std::string user, const Spec& spec,
                                          proto::Piece piece) {
  piece.set_offset(0);
  piece.set_size(piece.file_bytes());
  InputReader reader(neighbours, compute, user, spec, piece);
  CO_TRY(const Bytes lines, co_await reader.next());
  auto names = RecordReader::first_record(spec, lines);
  if (!names) co_return fail(names.error().code, "{}, its first record: {}", piece.path(), names.error().message);
  co_return names;
}

RecordReader::Origin origin_of(const Spec& spec, const proto::Files& files, const proto::Piece& piece) {
  const bool is_file = !piece.path().empty();
  RecordReader::Origin origin{.input = piece.input(),
                              .starts_with_header = is_file && spec.header && piece.offset() == 0,
                              .continues = piece.offset() > 0,
                              .cut = is_file && piece.offset() + piece.size() < piece.file_bytes()};
  if (static_cast<int>(piece.input()) >= files.headers_size() || (is_file && !spec.header)) return origin;
  const auto& names = files.headers(static_cast<int>(piece.input())).names();
  (is_file ? origin.first_names : origin.names).assign(names.begin(), names.end());
  return origin;
}

}  // namespace asterism::jobs
