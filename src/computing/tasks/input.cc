#include "computing/tasks/input.h"

#include <fmt/ranges.h>

#include "computing/tasks/stream.h"

#include "computing/records/fields.h"

namespace asterism::computing {

std::string select_statement(const Place& table) {
  return fmt::format("SELECT {} FROM {}", table.columns.empty() ? "*" : fmt::to_string(fmt::join(table.columns, ", ")),
                     table.name);
}

InputReader::InputReader(Neighbours& neighbours, Compute& compute, const std::string& user, const Spec& spec,
                         const proto::Piece& piece)
    : neighbours_(neighbours),
      compute_(compute),
      user_(user),
      place_(spec.inputs[piece.input()]),
      piece_(piece),
      end_(piece.offset() + piece.size()),
      at_(piece.offset()) {
  if (place_.kind != Place::Kind::files) return;
  decoder_ = std::make_shared<TextDecoder>(piece.path(), at_ == 0, spec.header);
  skipping_ = at_ > 0;
  if (skipping_) --at_;
}

double InputReader::progress() const {
  if (ended_ || piece_.size() == 0) return ended_ ? 1 : 0;
  return static_cast<double>(std::clamp(at_, piece_.offset(), end_) - piece_.offset()) /
         static_cast<double>(piece_.size());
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
  LineCutter cutter;
  Bytes lines;
  for (const TopicAccess::Record& record : read.records) {
    if (record.offset < at_ || record.offset >= end_ || !record.value) continue;
    if (record.value->size() > line_bytes_max)
      co_return fail(ErrorCode::too_large, "a record is longer than {} bytes", line_bytes_max);
    lines += *record.value;
    if (!record.value->ends_with('\n')) lines += '\n';
  }
  at_ = read.next;
  ended_ = at_ >= end_;
  co_return cutter.cut(std::move(lines), true);
}

Task<Result<Bytes>> InputReader::next_of_table() {
  CO_TRY(const auto read,
         co_await neighbours_.tables->execute(user_, {.text = select_statement(place_), .page = page_}));
  page_ = read.next;
  ended_ = !page_;
  Bytes lines;
  for (const auto& row : read.rows) {
    const size_t start = lines.size();
    for (const TableAccess::Value& value : row) {
      if (value) append_escaped_field(*value, lines);
      lines += &value == &row.back() ? '\n' : '\t';
    }
    if (lines.size() - start > line_bytes_max)
      co_return fail(ErrorCode::too_large, "a row is longer than {} bytes", line_bytes_max);
  }
  co_return lines;
}

}  // namespace asterism::computing
