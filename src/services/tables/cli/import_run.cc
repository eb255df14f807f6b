// Before the first row of an import, and beside the rows.
#include "services/tables/cli/import_run.h"

#include "engine/base/hash.h"
#include "engine/runtime/io.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/terminal.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "services/tables/cli/cql_access.h"
#include "services/tables/language/parser.h"

namespace asterism {
namespace {

constexpr Duration import_schema_limit = 10s, save_every = 1s;
constexpr size_t begin_bytes_max = 4096;

/// Whether names like that are given to JSON: surely, or where the content is.
bool is_json(const std::string& file, BytesView begin) {
  if (is_json_lines_name(file)) return true;
  // Byte order marks and the zeros of UTF-16 are passed over.
  const size_t first = begin.find_first_not_of(BytesView("\xEF\xBB\xBF\xFF\xFE\0 \t\r\n", 10));
  return folded(file).ends_with(".json") && first != BytesView::npos && (begin[first] == '{' || begin[first] == '[');
}

/// Advice for a file that is no text; empty where it may be.
std::string advice_for(BytesView begin) {
  constexpr std::pair<BytesView, const char*> formats[] = {
      {BytesView("\x1F\x8B", 2), "it is compressed: gunzip -c FILE | asterism import KEYSPACE.TABLE -"},
      {BytesView("\x28\xB5\x2F\xFD", 4), "it is compressed: zstdcat FILE | asterism import KEYSPACE.TABLE -"},
      {BytesView("PK\3\4", 4), "it is a spreadsheet or an archive: save or unpack it as CSV"},
      {BytesView("\xD0\xCF\x11\xE0", 4), "it is a spreadsheet: save it as CSV"},
      {BytesView("PAR1", 4), "it is Parquet: write it as CSV or JSON lines"},
      {BytesView("SQLite format 3\0", 16), "it is a database of SQLite: write its table as CSV"}};
  for (const auto& [mark, advice] : formats)
    if (begin.starts_with(mark)) return advice;
  return "";
}

}  // namespace

ImportRun::ImportRun(RealCore& core, const ImportOptions& options)
    : core_(core), options_(options), form_(options.form), bar_(!options.json), tasks_(core.executor()) {}

ImportRun::~ImportRun() {
  tasks_.cancel();
  // Waits for what its threads still do with the input.
  reading_ends_ = true;
  disk_.reset();
}

/// The settings that decide how the input's bytes become rows.
std::string ImportRun::settings() const {
  return fmt::format("table={} format={} header={} delimiter={:#x} null={} rejects={}", table_.quoted_name(),
                     jsonl_ ? "jsonl" : "csv", options_.header.value_or(false),
                     static_cast<uint8_t>(options_.form.delimiter.empty() ? ',' : options_.form.delimiter[0]),
                     cql::quote_string(options_.null_text), options_.rejects_path());
}

CsvDialect ImportRun::dialect() const {
  CsvDialect dialect;
  if (!form_.delimiter.empty()) dialect.delimiter = form_.delimiter[0];
  dialect.blank = form_.delimiter.size() > 1;
  dialect.twice = form_.escape == cqlsh_escape;
  dialect.in_quotes_only = form_.escape == dsbulk_escape;
  dialect.quotes = form_.escape != no_escape;
  if (dialect.quotes && !form_.escape.empty()) dialect.escape = form_.escape.size() > 1 ? '\\' : form_.escape[0];
  return dialect;
}

RowEncoderOptions ImportRun::row_options() const {
  RowEncoderOptions rows;
  rows.null_text = options_.null_text;
  if (!form_.decimal.empty()) rows.forms.decimal = form_.decimal[0];
  rows.forms.dates = parse_dates(form_.dates).value_or(ValueForms::Dates::unsaid);
  if (form_.blobs == "base64") rows.forms.blobs = ValueForms::Blobs::base64;
  rows.remove_text_marks = form_.marks == "removed";
  rows.from_cqlsh = form_.escape == cqlsh_escape;
  rows.skip_unknown = options_.skip_unknown;
  return rows;
}

/// A byte order mark is right where an option says something else.
Status ImportRun::open_decoder(BytesView begin) {
  if (const std::string advice = advice_for(begin); !advice.empty())
    return fail(ErrorCode::invalid_argument, "{}: {}", options_.from_stdin() ? "<stdin>" : options_.file, advice);
  std::string encoding = marked_encoding(begin);
  if (encoding.empty()) encoding = form_.encoding.empty() ? unmarked_encoding(begin) : form_.encoding;
  if (form_.encoding.empty()) form_.encoding = encoding;
  TRY(decoder_, TextDecoder::create(encoding));
  return {};
}

Status ImportRun::open_input() {
  jsonl_ = options_.format.empty() ? is_json(options_.file, "") : options_.format == "jsonl";
  if (options_.from_stdin()) return {};
  TRY(input_, open_file(options_.file, OpenMode::read));
  TRY(input_bytes_, size_of_file(input_.get(), options_.file));
  TRY(begin_, read_file_at(input_.get(), 0, begin_bytes_max, options_.file));
  if (options_.format.empty()) jsonl_ = is_json(options_.file, begin_);
  return {};
}

/// Imports of one file into several tables at once keep their positions apart.
void ImportRun::choose_progress_path() {
  if (options_.from_stdin()) return;
  const bool is_first = try_lock_file(input_.get());
  const auto earlier = ImportRecord::parse(read_file(progress_path_).value_or(""));
  const bool is_of_table = earlier && earlier->settings.starts_with(fmt::format("table={} ", table_.quoted_name()));
  const std::string apart = fmt::format("{}.{:016x}.asterism-import", options_.file, xxh3(table_.quoted_name()));
  if (file_exists(apart) || (!is_first && !is_of_table)) progress_path_ = apart;
}

/// Of an earlier run, which this one goes on with, or of a new one.
Status ImportRun::read_record() {
  const std::string path = progress_path_;
  record_.settings = settings();
  record_.timestamp_us = core_.clock().wall_now().us;
  const bool there = !options_.from_stdin() && file_exists(path);
  if (table_.has_counters() && (there || options_.resume))
    return fail(ErrorCode::already_exists,
                "an import into counters cannot be resumed, because rows could be added twice: TRUNCATE the table and "
                "delete {} to start over",
                path);
  if (there && !options_.resume)
    return fail(ErrorCode::already_exists,
                "{} says that an import of this file was not finished: go on with --resume, or delete it to start over",
                path);
  if (!there) return {};
  TRY(const Bytes text, read_file(path));
  auto earlier = ImportRecord::parse(text);
  if (!earlier) return fail(ErrorCode::corrupt, "{}: {}; delete it to start over", path, earlier.error().message);
  const auto beside = earlier->form ? form_.beside(*earlier->form) : InputForm::Beside::same;
  if (earlier->settings != record_.settings || beside == InputForm::Beside::other)
    return fail(ErrorCode::invalid_argument,
                "{} is of an import with other options ({}); give the same ones, or delete it to start over", path,
                printable(earlier->settings + (earlier->form ? earlier->form->to_text() : "")));
  const std::string encoding = earlier->form ? earlier->form->encoding : "";
  const bool as_it_is = encoding.empty() || encoding == "UTF-8";  // offsets are the file's
  if (earlier->begin_bytes > begin_.size() || (as_it_is && earlier->position.offset > input_bytes_) ||
      earlier->begin != to_hex(std::to_string(xxh3(BytesView(begin_).substr(0, earlier->begin_bytes)))))
    return fail(ErrorCode::invalid_argument,
                "{} is not the file any more that the import began with: delete {} to start over", options_.file, path);
  if (beside == InputForm::Beside::more) {
    // Rows that had one reading before may have had the wrong one.
    why_new_ = "an option says now how it is written";
    note("is read from the beginning, because " + why_new_);
    return {};
  }
  if (earlier->form) form_ = *earlier->form;
  record_ = std::move(*earlier);
  resumed_ = true;
  return {};
}

/// Drops an earlier run's rejects beyond its saved position: those rows will be rejected again.
Status ImportRun::open_rejects() {
  if (options_.errors_max == 0) return {};
  const std::string path = options_.from_stdin() && options_.rejects.empty() ? "rejects" : options_.rejects_path();
  if (!resumed_ && file_exists(path)) TRY_STATUS(remove_file(path));
  const bool there = file_exists(path);
  TRY(rejects_, open_file(path, there ? OpenMode::append : OpenMode::create));
  if (there) {
    TRY(const uint64_t size, size_of_file(rejects_.get(), path));
    if (size > record_.position.rejects_bytes)
      TRY_STATUS(truncate_file(rejects_.get(), record_.position.rejects_bytes, path));
  }
  return {};
}

Task<Status> ImportRun::open_table() {
  CO_TRY(client_, co_await cluster_->connect(connect_limit, cql::wire::Version::v4));
  std::string keyspace, table;
  CO_TRY_STATUS(parse_table_name(options_.table, keyspace, table));
  CO_TRY(table_, co_await read_table(*client_, keyspace, table, core_.executor().now() + import_schema_limit));
  co_return Status{};
}

/// Of the columns that the input names.
Result<RowEncoder> ImportRun::make_encoder() {
  RowEncoderOptions rows = row_options();
  const auto where = [&](const Error& error) {
    const std::string place = names_line_ > 0 ? fmt::format("{}:{}: ", options_.file, names_line_) : "";
    return fail(error.code, "{}{}", place, error.message);
  };
  auto columns = match_columns(table_, record_.columns, rows);
  if (!columns) return where(columns.error());
  if (record_.columns.empty())
    for (const TableColumn& column : *columns) record_.columns.push_back(column.name);
  auto encoder = RowEncoder::create(table_, std::move(*columns), std::move(rows));
  if (!encoder) return where(encoder.error());
  return encoder;
}

Task<Status> ImportRun::run() {
  CO_TRY(cluster_, CqlCluster::open(core_, options_.access));
  CO_TRY(disk_, core_.open_disk("."));
  CO_TRY_STATUS(open_input());
  CO_TRY_STATUS(co_await open_table());
  choose_progress_path();
  CO_TRY_STATUS(read_record());
  CO_TRY_STATUS(open_rejects());
  if (!options_.from_stdin()) CO_TRY_STATUS(open_decoder(begin_));
  offset_ = begun_offset_ = stretch_begin_ = record_.position.offset;
  rejected_ = record_.position.rejected;
  begun_rows_ = record_.position.rows;
  tasks_.spawn(read_ahead());
  uint64_t line = record_.position.line;
  if (!resumed_) {
    CO_TRY_STATUS(co_await take_header());
    find_blobs();
    line = csv_.next_line();
  }
  csv_ = CsvReader(dialect());
  csv_.set_next_line(line);
  json_reader_ = JsonReader(form_.layout != "elements");
  json_reader_.set_next_line(line);
  record_.position.offset = offset_;
  record_.position.line = line;
  tracker_.emplace(record_.position);
  CO_TRY(encoder_, make_encoder());
  if (doubts_quotes()) csv_.doubt_quotes(record_.columns.size());
  record_.form = form_;
  BatchSenderOptions sending;
  sending.statement = encoder_->statement();
  sending.adds_to_counters = encoder_->adds_to_counters();
  sending.consistency = options_.consistency;
  sending.batches_under_way_max = options_.concurrency;
  sender_ = std::make_unique<BatchSender>(core_, *cluster_, std::move(sending), [this](const BatchPart& part) {
    acknowledged_ += part.rows;
    tracker_->acknowledge(part.stretch, part.rows);
  });
  CO_TRY(auto ring, co_await read_ring(*client_, cluster_->nodes(), core_.executor().now() + import_schema_limit));
  CO_TRY_STATUS(co_await sender_->open(std::move(ring)));
  client_.reset();
  begun_ = core_.executor().now();
  tasks_.spawn(save_regularly());
  tasks_.spawn(show_regularly());
  Status sent = co_await send_rows();
  co_await sender_->finish();
  co_await await_last_timestamp();
  // Where nothing was stored, there is nothing to go on with.
  const bool nothing = bad_row_ && begun_rows_ + acknowledged_ == 0 && options_.errors_max == 0;
  Status saved = nothing ? Status{} : co_await save();
  if (nothing && !options_.from_stdin() && file_exists(progress_path_)) (void)remove_file(progress_path_);
  bar_.clear();
  if (sender_->failure()) co_return fail(*sender_->failure());
  if (bad_row_) co_return fail(*bad_row_);
  if (interrupted_) co_return fail(ErrorCode::closed, "interrupted");
  if (!sent) co_return sent;
  if (!saved && !options_.from_stdin()) co_return saved;
  if (save_error_) co_return fail(*save_error_);
  if (!options_.from_stdin()) (void)remove_file(progress_path_);
  co_return Status{};
}

/// Above a million rows a second the timestamps run ahead of the clock, and would hide a write that follows the import.
Task<void> ImportRun::await_last_timestamp() {
  const int64_t ahead_us = next_timestamp_us() - core_.clock().wall_now().us;
  // The clock may have been set back, which is not waited for.
  const int64_t wait_us = std::min(ahead_us, static_cast<int64_t>(rows_));
  if (wait_us > 0) co_await sleep_for(std::chrono::microseconds(wait_us));
}

Task<void> ImportRun::save_regularly() {
  while (true) {
    co_await sleep_for(save_every);
    // A disk that is full or gone must not end an import; the next run goes on from an earlier place.
    (void)co_await save();
  }
}

/// Rejects first, so that the record never counts unwritten ones.
Task<Status> ImportRun::save() {
  while (saving_) co_await saved_.wait();
  if (save_error_) co_return fail(*save_error_);
  saving_ = true;
  Status saved = co_await save_now();
  saving_ = false;
  saved_.wake_all();
  co_return saved;
}

Task<Status> ImportRun::save_now() {
  const std::string rejects = tracker_->advance();
  const ImportPosition position = tracker_->position();
  if (!rejects.empty()) {
    if (Status written = write_all(rejects_.get(), {rejects}, options_.rejects_path()); !written) {
      save_error_ = written.error();
      co_return written;
    }
  }
  if (position.offset == saved_offset_ || options_.from_stdin()) co_return Status{};
  record_.position = position;
  record_.begin_bytes = std::min<uint64_t>(begin_.size(), position.offset);
  record_.begin = to_hex(std::to_string(xxh3(BytesView(begin_).substr(0, record_.begin_bytes))));
  CO_TRY_STATUS(co_await run_blocking(*disk_,
                                      [path = progress_path_, text = record_.to_text(), descriptor = rejects_.get(),
                                       also = options_.rejects_path()]() -> Status {
                                        if (descriptor >= 0) TRY_STATUS(sync_data(descriptor, also));
                                        return write_file(path, text);
                                      }));
  saved_offset_ = position.offset;
  co_return Status{};
}

Task<void> ImportRun::show_regularly() {
  while (bar_.shown()) {
    show();
    co_await sleep_for(show_every);
  }
}

void ImportRun::show() {
  const Duration took = core_.executor().now() - begun_;
  const double seconds = std::max(1e-3, static_cast<double>(took.count()) * 1e-9);
  std::string words = fmt::format("{}  {} rows/s  {}", plural(with_commas(acknowledged_), "row"),
                                  with_commas(static_cast<uint64_t>(static_cast<double>(acknowledged_) / seconds)),
                                  byte_words(offset_));
  double fraction = -1;
  if (input_bytes_ > 0 && decoder_.is_utf8()) {
    fraction = static_cast<double>(offset_) / static_cast<double>(input_bytes_);
    const double done =
        static_cast<double>(offset_ - begun_offset_) / static_cast<double>(input_bytes_ - begun_offset_);
    if (done > 0.01)
      words += fmt::format("  {} left", time_words(Duration(static_cast<int64_t>((1 - done) / done * seconds * 1e9))));
  }
  if (rejected_ > 0) words += fmt::format("  {} rejected", with_commas(rejected_));
  bar_.show(fraction, words);
}

std::string ImportRun::summary() const {
  const double seconds = begun_.ns == 0 ? 0 : static_cast<double>((core_.executor().now() - begun_).count()) * 1e-9;
  const auto per_s = static_cast<uint64_t>(seconds > 0 ? static_cast<double>(acknowledged_) / seconds : 0);
  const uint64_t rejected = tracker_ ? tracker_->position().rejected : 0;
  if (options_.json)
    return JsonLine()
        .number("rows", static_cast<int64_t>(acknowledged_))
        .number("rows_before", static_cast<int64_t>(begun_rows_))
        .number("rejected", static_cast<int64_t>(rejected))
        .number("retries", static_cast<int64_t>(sender_ ? sender_->retries() : 0))
        .number("bytes", static_cast<int64_t>(offset_ - begun_offset_))
        .raw("seconds", fmt::format("{:.3f}", seconds))
        .number("rows_per_s", static_cast<int64_t>(per_s))
        .boolean("resumed", resumed_)
        .str();
  std::string words =
      fmt::format("{} in {:.1f} s ({} rows/s)", plural(with_commas(acknowledged_), "row"), seconds, with_commas(per_s));
  if (resumed_) words += fmt::format(", after {} of an earlier run", with_commas(begun_rows_));
  if (options_.resume && !resumed_)
    words += ", from the beginning: " + (why_new_.empty() ? "no earlier run of this file left a record" : why_new_);
  if (rejected > 0)
    words += fmt::format("; {} rejected, see {}", with_commas(rejected),
                         options_.from_stdin() && options_.rejects.empty() ? "rejects" : options_.rejects_path());
  return words;
}

}  // namespace asterism
