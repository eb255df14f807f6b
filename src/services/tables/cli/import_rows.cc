// The rows of an import: from the input's bytes to batches.
#include "engine/base/utf8.h"
#include "engine/runtime/io.h"
#include "engine/runtime/real/terminal.h"
#include "front/command/output.h"
#include "services/tables/cli/cql_json.h"
#include "services/tables/cli/csv_form.h"
#include "services/tables/cli/import_run.h"

namespace asterism {
namespace {

constexpr size_t piece_bytes = 1 << 20, stretch_bytes = 256 << 10;
constexpr size_t stretches_max = 64, rejected_bytes_shown = 200, sampled_records = 100;
constexpr Duration input_wait = 100ms;
constexpr size_t mark_bytes_max = 4;

/// The bytes as text: invalid UTF-8 becomes one character a byte.
std::string as_text(std::string_view raw) { return is_utf8(raw) ? std::string(raw) : from_latin1(raw); }

std::string line_of(const std::vector<CsvField>& fields, CsvDialect dialect) {
  std::string line;
  for (size_t i = 0; i < fields.size(); ++i) {
    if (i > 0) line += dialect.delimiter;
    append_csv(fields[i].text, dialect, fields[i].quoted, line);
  }
  return line;
}

}  // namespace

Result<Bytes> ImportRun::read_piece(uint64_t offset, size_t size) const {
  while (options_.from_stdin() && !reading_ends_) {
    TRY(auto piece, read_descriptor_within(0, size, input_wait));
    if (piece) return std::move(*piece);
  }
  return options_.from_stdin() ? Result<Bytes>(Bytes()) : read_file_at(input_.get(), offset, size, options_.file);
}

/// Reads two pieces ahead of the consumer; an empty one is the end.
Task<void> ImportRun::read_ahead() {
  // Where characters change their size, the input's begin must be read again to know where to go on.
  uint64_t offset = decoder_.is_utf8() ? offset_ : 0, skip = offset_ - offset;
  for (bool end = false; !end;) {
    auto piece = std::make_shared<Bytes>();
    auto size = std::make_shared<size_t>();
    const Status read = co_await run_blocking(*disk_, [this, piece, size, offset]() -> Status {
      TRY(*piece, read_piece(offset, piece_bytes));
      while (options_.from_stdin() && offset == 0 && piece->size() < mark_bytes_max) {
        TRY(const Bytes more, read_piece(piece->size(), piece_bytes));
        if (more.empty()) break;
        *piece += more;
      }
      *size = piece->size();
      if (options_.from_stdin() && offset == 0) TRY_STATUS(open_decoder(*piece));
      TRY(*piece, decoder_.decode(std::move(*piece), *size == 0));
      return {};
    });
    if (!read) {
      read_error_ = read.error();
      pieces_.close();
      co_return;
    }
    offset += *size;
    end = *size == 0;
    const size_t skipped = std::min<uint64_t>(skip, piece->size());
    piece->erase(0, skipped);
    skip -= skipped;
    if (piece->empty() && !end) continue;
    if (!co_await pieces_.push(std::move(*piece))) co_return;
  }
}

/// One piece more in the window.
Task<Status> ImportRun::fill() {
  auto piece = co_await pieces_.pop();
  if (!piece)
    co_return fail(
        read_error_.value_or(Error{ErrorCode::closed, interrupted_ ? "interrupted" : "the input is closed"}));
  window_.erase(0, at_);
  at_ = 0;
  last_ = piece->empty();
  window_ += *piece;
  co_return Status{};
}

void ImportRun::note(std::string_view words) const {
  print_error(fmt::format("{}: {}", options_.from_stdin() ? "<stdin>" : options_.file, printable(words)));
}

Task<Status> ImportRun::take_header() {
  CO_TRY_STATUS(co_await fill());
  const bool marked = window_.starts_with(byte_order_mark);
  if (!marked && !form_.encoding.empty() && options_.form.encoding.empty())
    note(fmt::format("the text looks like {}, and is read so (--encoding decides)", form_.encoding));
  if (marked) {
    at_ += byte_order_mark.size();
    offset_ += byte_order_mark.size();
    if (form_.marks.empty() && !jsonl_) form_.marks = "removed";
  }
  record_.columns = split_names(options_.columns);
  if (!jsonl_ && options_.format.empty() && folded(options_.file).ends_with(".json"))
    note("it does not begin with { or [, and is read as CSV (--format decides)");
  if (!jsonl_) co_return co_await take_csv_header();
  while (!last_ && trimmed(std::string_view(window_).substr(at_)).empty()) CO_TRY_STATUS(co_await fill());
  form_.layout = is_json_lines(std::string_view(window_).substr(at_)) ? "lines" : "elements";
  co_return Status{};
}

Task<Status> ImportRun::take_csv_header() {
  CsvFormAsked asked;
  asked.dialect = dialect();
  asked.delimiter_said = !form_.delimiter.empty();
  asked.escape_said = !form_.escape.empty();
  asked.header = options_.header;
  asked.columns = record_.columns;
  asked.rows = row_options();
  while (true) {
    auto found = find_csv_form(std::string_view(window_).substr(at_), last_, table_, asked);
    if (!found) co_return fail(found.error().code, "{}:{}", options_.file, found.error().message);
    if (*found) {
      CsvForm& form = **found;
      for (const std::string& words : form.notes) note(words);
      form_.delimiter = std::string(1, form.dialect.delimiter) + (form.dialect.blank ? " " : "");
      if (form.dialect.in_quotes_only) form_.escape = dsbulk_escape;
      record_.columns = std::move(form.names);
      names_line_ = form.names_line;
      at_ += form.begin;
      offset_ += form.begin;
      csv_.set_next_line(form.line);
      co_return Status{};
    }
    CO_TRY_STATUS(co_await fill());
  }
}

/// Of the first records, with blobs read in that form.
size_t ImportRun::rows_that_fit(ValueForms::Blobs blobs) const {
  RowEncoderOptions rows = row_options();
  rows.forms.blobs = blobs;
  auto columns = match_columns(table_, record_.columns, rows);
  auto encoder = columns ? RowEncoder::create(table_, std::move(*columns), std::move(rows)) : fail(columns.error());
  if (!encoder) return 0;
  std::string sample = window_.substr(at_);
  CsvReader csv(dialect());
  JsonReader json(form_.layout != "elements");
  size_t fit = 0;
  for (size_t at = 0, count = 0; count < sampled_records; ++count) {
    if (jsonl_) {
      if (json.take(std::string_view(sample).substr(at), last_) != JsonReader::Found::record) break;
      at += json.consumed();
      fit += encoder->encode_json(json.text()) ? 1 : 0;
    } else {
      if (csv.take(sample.data() + at, sample.size() - at, last_) != CsvReader::Found::record) break;
      at += csv.consumed();
      fit += encoder->encode_csv(csv.fields()) ? 1 : 0;
    }
  }
  return fit;
}

/// One form holds for the whole file, since some values are both hex and base64.
void ImportRun::find_blobs() {
  const auto has_blobs = [](const TableColumn& column) { return column.type.mentions(tables::TypeKind::blob); };
  if (!form_.blobs.empty() || std::ranges::none_of(table_.columns, has_blobs)) return;
  const size_t as_hex = rows_that_fit(ValueForms::Blobs::hex);
  const size_t as_base64 = rows_that_fit(ValueForms::Blobs::likely_base64);
  if (as_base64 < as_hex || (as_base64 == as_hex && form_.escape != dsbulk_escape)) return;
  form_.blobs = "base64";
  note("blobs are read as base64 (--blobs decides)");
}

void ImportRun::note_text_marks() {
  marks_noted_ = true;
  if (!options_.form.marks.empty()) return;
  note(fmt::format("line {} has a ' in front of a formula: {}", csv_.line(),
                   form_.marks == "removed" ? "such marks are removed (--no-spreadsheet keeps them)"
                                            : "such marks are kept (--spreadsheet removes them)"));
}

Task<Status> ImportRun::send_rows() {
  stretch_begin_ = offset_;
  while (!interrupted_ && !bad_row_ && !save_error_ && !sender_->failure()) {
    const Step step = next_row();
    if (step == Step::nothing) {
      if (last_) break;
      CO_TRY_STATUS(co_await fill());
      continue;
    }
    if (step == Step::row) {
      const int64_t timestamp_us = next_timestamp_us();
      ++rows_;
      tracker_->add_row();
      if (const auto full = sender_->add(encoder_->token(), encoder_->values(), timestamp_us, tracker_->stretch()))
        co_await sender_->send(*full);
      co_await keep_rate();
    }
    if (offset_ - stretch_begin_ >= stretch_bytes) CO_TRY_STATUS(co_await end_stretch());
  }
  if (bad_row_ || save_error_) co_return Status{};
  tracker_->close(offset_, next_line());
  co_return Status{};
}

/// Sends pending rows before it waits, ten times a second.
Task<void> ImportRun::keep_rate() {
  if (options_.rows_per_s == 0 || rows_ % std::max<uint64_t>(1, options_.rows_per_s / 10) != 0) co_return;
  co_await sender_->send_all();
  const auto due =
      Duration(static_cast<int64_t>(static_cast<double>(rows_) * 1e9 / static_cast<double>(options_.rows_per_s)));
  if (const Duration early = begun_ + due - core_.executor().now(); early > 0ns) co_await sleep_for(early);
}

/// A batch that is filled slowly must not hold back later rows for ever.
Task<Status> ImportRun::end_stretch() {
  tracker_->close(offset_, next_line());
  stretch_begin_ = offset_;
  if (tracker_->open_stretches() % stretches_max == 0) co_await sender_->send_all();
  co_return Status{};
}

ImportRun::Step ImportRun::next_row() { return jsonl_ ? next_json() : next_csv(); }

ImportRun::Step ImportRun::next_csv() {
  char* const data = window_.data() + at_;
  const auto found = csv_.take(data, window_.size() - at_, last_);
  const size_t size = csv_.consumed();
  at_ += size;
  offset_ += size;
  if (found == CsvReader::Found::nothing) return Step::nothing;
  if (found == CsvReader::Found::bad) {
    const CsvError& error = csv_.error();
    const bool has_quote = BytesView(data, size).contains('"');
    const char* advice = doubts_quotes() && has_quote ? "; --escape none reads quotes as text" : "";
    return reject(error.line, error.column, "", error.reason + advice, {data, size});
  }
  const bool encoded = encoder_->encode_csv(csv_.fields());
  if (encoder_->saw_text_mark() && !marks_noted_) note_text_marks();
  if (encoded) return Step::row;
  return reject(csv_.line(), 0, encoder_->error().column, encoder_->error().reason, line_of(csv_.fields(), dialect()));
}

ImportRun::Step ImportRun::next_json() {
  const auto found = json_reader_.take(std::string_view(window_).substr(at_), last_);
  at_ += json_reader_.consumed();
  offset_ += json_reader_.consumed();
  if (found == JsonReader::Found::nothing) return Step::nothing;
  const BytesView text = json_reader_.text();
  if (found == JsonReader::Found::bad) return reject(json_reader_.line(), 0, "", json_reader_.reason(), text);
  if (encoder_->encode_json(text)) return Step::row;
  return reject(json_reader_.line(), 0, encoder_->error().column, encoder_->error().reason, text);
}

ImportRun::Step ImportRun::reject(uint64_t line, uint64_t column, const std::string& name, const std::string& reason,
                                  std::string_view raw) {
  raw = without_line_end(raw);
  if (++rejected_ > options_.errors_max) {
    std::string place = fmt::format("{}:{}", options_.from_stdin() ? "<stdin>" : options_.file, line);
    if (column > 0) place += fmt::format(":{}", column);
    if (!name.empty()) place += fmt::format(": column {}", printable(name));
    std::string advice = "Mend it";
    if (!options_.from_stdin() && !table_.has_counters()) advice += " and go on with --resume";
    if (!jsonl_ && !resumed_ && rows_ == 0 && names_line_ == 0)
      advice = "Say --header if this line names the columns. " + advice;
    bad_row_ =
        Error{ErrorCode::invalid_argument,
              fmt::format("{}: {}\n  {}\n  {}, or let rows be rejected with --max-errors N", place,
                          printable(as_text(reason)), printable(as_text(cut_utf8(raw, rejected_bytes_shown))), advice)};
    return Step::rejected;
  }
  std::string text = fmt::format("{{\"line\":{}", line);
  if (column > 0) text += fmt::format(",\"column\":{}", column);
  if (!name.empty()) {
    text += ",\"name\":";
    append_json_string(as_text(name), text);
  }
  text += ",\"reason\":";
  append_json_string(as_text(reason), text);
  text += ",\"row\":";
  append_json_string(as_text(raw), text);
  tracker_->add_reject(text + "}\n");
  return Step::rejected;
}

}  // namespace asterism
