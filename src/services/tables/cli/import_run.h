// One import: reads, encodes and sends rows, keeps what a later run needs, and shows how far it is.
#pragma once

#include <atomic>
#include <memory>

#include "engine/runtime/channel.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/text_decoder.h"
#include "front/command/json_reader.h"
#include "front/command/progress_bar.h"
#include "services/tables/cli/batch_sender.h"
#include "services/tables/cli/import_progress.h"
#include "services/tables/cli/row_encoder.h"

namespace asterism {

struct ImportOptions {
  CqlAccessOptions access;
  std::string table, file;     // file "-": standard input
  std::string format;          // csv or jsonl; empty: the file's name and its first byte decide
  std::optional<bool> header;  // whether a record names the columns; nothing: it is looked for
  std::string columns;         // "a,b"; instead of the header's
  std::string null_text;
  InputForm form;  // as far as it is said
  bool skip_unknown = false;
  bool resume = false;
  uint64_t errors_max = 0;
  std::string rejects;  // empty: FILE.rejects
  uint32_t concurrency = 64;
  uint64_t rows_per_s = 0;  // 0: as many as the cluster takes
  cql::wire::Consistency consistency = cql::wire::Consistency::local_quorum;
  bool json = false;

  bool from_stdin() const { return file == "-"; }
  std::string rejects_path() const { return rejects.empty() ? file + ".rejects" : rejects; }
};

class ImportRun {
 public:
  ImportRun(RealCore& core, const ImportOptions& options);
  ~ImportRun();

  /// To the end, to the first error, or until interrupt().
  Task<Status> run();
  void interrupt() {
    interrupted_ = true;
    pieces_.close();
  }
  bool begun() const { return begun_.ns != 0; }
  /// The summary, as words or as JSON.
  std::string summary() const;
  const std::string& progress_path() const { return progress_path_; }
  bool added_to_counters() const { return sender_ && table_.has_counters(); }

 private:
  // Before the first row (import_run.cc).
  Status open_input();
  void choose_progress_path();
  Status read_record();
  Status open_rejects();
  Task<Status> open_table();
  std::string settings() const;
  Status open_decoder(BytesView begin);
  Result<RowEncoder> make_encoder();
  CsvDialect dialect() const;
  /// Whether the input is TSV, and no option says whether its quotes enclose fields.
  bool doubts_quotes() const { return form_.delimiter == "\t" && form_.escape.empty(); }
  RowEncoderOptions row_options() const;

  // Rows.
  Task<void> read_ahead();
  /// On one of the disk's threads.
  Result<Bytes> read_piece(uint64_t offset, size_t size) const;
  Task<Status> fill();
  /// Finds how the input is written, and goes behind its header.
  Task<Status> take_header();
  Task<Status> take_csv_header();
  void find_blobs();
  size_t rows_that_fit(ValueForms::Blobs blobs) const;
  void note_text_marks();
  void note(std::string_view words) const;
  Task<Status> send_rows();
  enum class Step : uint8_t { row, rejected, nothing };
  Step next_row();
  Step next_csv();
  Step next_json();
  Step reject(uint64_t line, uint64_t column, const std::string& name, const std::string& reason, std::string_view raw);
  uint64_t next_line() const { return jsonl_ ? json_reader_.next_line() : csv_.next_line(); }
  Task<Status> end_stretch();
  Task<void> keep_rate();
  /// A later row gets a later timestamp, and a row that is sent again after --resume gets the same one.
  int64_t next_timestamp_us() const { return record_.timestamp_us + static_cast<int64_t>(begun_rows_ + rows_); }
  Task<void> await_last_timestamp();

  // Beside them.
  Task<void> save_regularly();
  Task<Status> save();
  Task<Status> save_now();
  Task<void> show_regularly();
  void show();

  RealCore& core_;
  const ImportOptions& options_;
  std::unique_ptr<Disk> disk_;  // for its threads
  std::unique_ptr<CqlCluster> cluster_;
  std::unique_ptr<cql::CqlClient> client_;
  TableInfo table_;
  std::optional<RowEncoder> encoder_;
  std::unique_ptr<BatchSender> sender_;
  std::optional<ImportTracker> tracker_;
  std::string progress_path_ = options_.file + ".asterism-import";
  ImportRecord record_;
  bool resumed_ = false;
  std::string why_new_;  // where an earlier run was to be gone on with, and is not

  Descriptor input_, rejects_;
  uint64_t input_bytes_ = 0;  // 0: not known
  Bytes begin_;               // of the input
  Channel<Bytes> pieces_{2};
  std::optional<Error> read_error_;
  bool jsonl_ = false;
  bool marks_noted_ = false;
  InputForm form_;
  TextDecoder decoder_;
  uint64_t names_line_ = 0;  // of the header; 0: there is none
  CsvReader csv_;
  JsonReader json_reader_;
  Bytes window_;
  size_t at_ = 0;        // in window_
  uint64_t offset_ = 0;  // of window_[at_] in the input, as UTF-8
  uint64_t stretch_begin_ = 0;
  bool last_ = false;  // the window holds the input's end

  std::optional<Error> bad_row_;  // the one that was too many
  uint64_t rejected_ = 0, rows_ = 0, acknowledged_ = 0;
  bool interrupted_ = false;
  std::atomic<bool> reading_ends_ = false;
  uint64_t saved_offset_ = UINT64_MAX;
  bool saving_ = false;
  WaitQueue saved_;                  // tasks waiting for the save to end
  std::optional<Error> save_error_;  // rejects that could not be written
  Instant begun_{0};
  uint64_t begun_offset_ = 0, begun_rows_ = 0;
  ProgressBar bar_;
  TaskGroup tasks_;
};

}  // namespace asterism
