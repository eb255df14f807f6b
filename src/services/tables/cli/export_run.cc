#include "services/tables/cli/export_run.h"

#include <csignal>

#include "engine/base/retry.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/text_decoder.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "services/tables/cli/cql_format.h"
#include "services/tables/cli/cql_json.h"
#include "services/tables/cli/table_info.h"
#include "services/tables/language/parser.h"

namespace asterism {
namespace {

namespace wire = cql::wire;

constexpr Duration export_schema_limit = 10s, page_limit = 30s, page_give_up_after = 60s;
constexpr Duration page_backoff_least = 50ms, page_backoff_most = 2s;
constexpr int32_t page_rows = 2000;
constexpr size_t out_bytes = 1 << 20;
constexpr int range_bits = 58;  // no range is wider than this many bits of tokens: there are 64 at least

/// Tokens behind `after` up to `up_to`; the node that owns them.
struct ExportRange {
  int64_t after = 0, up_to = 0;
  size_t node = 0;
};

class ExportRun {
 public:
  ExportRun(RealCore& core, const ExportOptions& options)
      : core_(core), options_(options), bar_(!options.json), workers_(core.executor()) {}
  ~ExportRun() {
    workers_.cancel();
    if (part_.get() >= 0) (void)remove_file(part_path());
  }

  Task<Status> run();
  std::string summary() const;
  /// Cells that a spreadsheet would run.
  uint64_t formulas() const { return formulas_; }

 private:
  struct Node {
    Address address;
    std::shared_ptr<cql::CqlClient> client;
    Instant avoided_until{0};
  };
  std::string part_path() const { return options_.file + ".part"; }
  Status open_output();
  Status write_out();
  Status close_output();
  void cut_ranges(const ClientRing& ring);
  std::string statement_of(const ExportRange& range) const;
  Task<Result<std::shared_ptr<cql::CqlClient>>> client_of(size_t node);
  Task<void> work();
  Task<Status> export_range(ExportRange range);
  Task<Result<cql::CqlReply>> page(const ExportRange& range, const std::string& text, cql::CqlQueryOptions query);
  void append_header();
  void protect(std::string& text);
  void append_rows(const wire::Rows& rows, Bytes& last_partition);
  void clear_repeated_counters(std::vector<std::optional<BytesView>>& cells, Bytes& last_partition) const;
  void append_row(const std::vector<std::optional<BytesView>>& cells);
  void show();
  void stop(Error error) {
    if (!failure_) failure_ = std::move(error);
  }

  RealCore& core_;
  const ExportOptions& options_;
  wire::Consistency consistency_ = wire::Consistency::local_quorum;
  std::unique_ptr<CqlCluster> cluster_;
  TableInfo table_;
  std::vector<TableColumn> columns_;
  std::vector<Node> nodes_;
  std::vector<ExportRange> ranges_;
  size_t next_range_ = 0, ranges_done_ = 0;
  Descriptor part_;
  std::string out_;
  uint64_t rows_ = 0, bytes_ = 0, formulas_ = 0;
  std::optional<Error> failure_;
  Instant begun_{0}, shown_{0};
  ProgressBar bar_;
  TaskGroup workers_;
};

Status ExportRun::open_output() {
  if (options_.to_stdout()) return {};
  if (file_exists(part_path())) TRY_STATUS(remove_file(part_path()));
  TRY(part_, open_file(part_path(), OpenMode::create));
  return {};
}

Status ExportRun::write_out() {
  bytes_ += out_.size();
  std::string out = std::exchange(out_, {});
  if (options_.to_stdout()) return write_descriptor(1, out);
  return write_all(part_.get(), {std::move(out)}, part_path());
}

/// The file appears whole or not at all.
Status ExportRun::close_output() {
  TRY_STATUS(write_out());
  if (options_.to_stdout()) return {};
  TRY_STATUS(sync_data(part_.get(), part_path()));
  TRY_STATUS(rename_file(part_path(), options_.file));
  part_ = Descriptor();
  const size_t slash = options_.file.rfind('/');
  return sync_folder(slash == std::string::npos ? "." : options_.file.substr(0, slash + 1));
}

void ExportRun::cut_ranges(const ClientRing& ring) {
  std::vector<ClientRing::Token> ends = ring.tokens;
  // The range after the last token belongs to the first one's owner.
  if (ends.empty() || ends.back().first != INT64_MAX) ends.emplace_back(INT64_MAX, ring.owner_of(INT64_MAX));
  int64_t after = INT64_MIN;
  for (const auto& [end, node] : ends) {
    while (static_cast<uint64_t>(end) - static_cast<uint64_t>(after) > uint64_t{1} << range_bits) {
      const auto middle = static_cast<int64_t>(static_cast<uint64_t>(after) + (uint64_t{1} << range_bits));
      ranges_.push_back({std::exchange(after, middle), middle, node});
    }
    if (end != after) ranges_.push_back({after, end, node});
    after = end;
  }
}

std::string ExportRun::statement_of(const ExportRange& range) const {
  std::string names;
  for (const TableColumn& column : columns_) names += (names.empty() ? "" : ", ") + cql::quote_identifier(column.name);
  const std::string token = fmt::format("token({})", fmt::join(table_.partition_key(), ", "));
  return fmt::format("SELECT {} FROM {} WHERE {} > {} AND {} <= {}", names, table_.quoted_name(), token, range.after,
                     token, range.up_to);
}

Task<Result<std::shared_ptr<cql::CqlClient>>> ExportRun::client_of(size_t at) {
  Node& node = nodes_[at];
  if (node.client && !node.client->closed()) co_return node.client;
  // Each of a silent node's ranges would wait for it anew.
  if (core_.executor().now() < node.avoided_until)
    co_return fail(ErrorCode::timeout, "{} does not answer", node.address.to_string());
  auto client = co_await cluster_->connect_to(node.address, connect_limit, wire::Version::v4);
  if (!client && client.error().code == ErrorCode::timeout)
    node.avoided_until = core_.executor().now() + 2 * connect_limit;
  CO_TRY(node.client, std::move(client));
  co_return node.client;
}

/// One page, from another node where one fails.
Task<Result<cql::CqlReply>> ExportRun::page(const ExportRange& range, const std::string& text,
                                            cql::CqlQueryOptions query) {
  const Instant end = core_.executor().now() + page_give_up_after;
  Backoff pauses(page_backoff_least, page_backoff_most);
  for (size_t tried = 0; !failure_; ++tried) {
    Error error;
    auto client = co_await client_of((range.node + tried) % nodes_.size());
    if (client) {
      auto reply = co_await (*client)->query(text, core_.executor().now() + page_limit, {}, query);
      if (reply && !reply->error()) co_return std::move(*reply);
      error = reply ? error_of(*reply->error()) : reply.error();
      if (reply && !may_succeed_later(reply->error()->code)) co_return fail(error);
    } else {
      error = client.error();
    }
    if (core_.executor().now() > end) co_return fail(error);
    co_await sleep_for(pauses.next());
  }
  co_return fail(*failure_);
}

Task<Status> ExportRun::export_range(ExportRange range) {
  const std::string text = statement_of(range);
  cql::CqlQueryOptions query;
  query.consistency = consistency_;
  query.page_size = page_rows;
  Bytes last_partition;
  while (!failure_) {
    CO_TRY(const cql::CqlReply reply, co_await page(range, text, query));
    const auto* rows = reply.get<wire::Rows>();
    if (!rows) co_return fail(ErrorCode::corrupt, "the server answered SELECT with something else");
    append_rows(*rows, last_partition);
    if (out_.size() >= out_bytes) CO_TRY_STATUS(write_out());
    show();
    if (!rows->metadata.paging_state) break;
    query.paging_state = *rows->metadata.paging_state;
  }
  co_return Status{};
}

Task<void> ExportRun::work() {
  while (!failure_ && next_range_ < ranges_.size()) {
    const Status done = co_await export_range(ranges_[next_range_++]);
    if (!done) stop(done.error());
    ++ranges_done_;
  }
}

void ExportRun::protect(std::string& text) {
  if (!needs_text_mark(text)) return;
  if (options_.spreadsheet)
    text.insert(text.begin(), text_mark);
  else if (text[0] != text_mark)
    ++formulas_;
}

void ExportRun::append_header() {
  if (options_.spreadsheet) out_ += byte_order_mark;
  if (!options_.header || options_.jsonl()) return;
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (i > 0) out_ += options_.delimiter;
    std::string name = columns_[i].name;
    protect(name);
    append_csv(name, options_.dialect(), false, out_);
  }
  out_ += '\n';
}

/// An import adds every line to the counters, so a static one is written with the first row of its partition only.
void ExportRun::clear_repeated_counters(std::vector<std::optional<BytesView>>& cells, Bytes& last_partition) const {
  Bytes partition;
  for (size_t i = 0; i < columns_.size(); ++i)
    if (columns_[i].kind == TableColumn::Kind::partition) ByteWriter(partition).sized(cells[i].value_or(""));
  const bool is_first_row = partition != std::exchange(last_partition, partition);
  for (size_t i = 0; i < columns_.size() && !is_first_row; ++i)
    if (columns_[i].is_static) cells[i].reset();
}

void ExportRun::append_rows(const wire::Rows& rows, Bytes& last_partition) {
  const auto key_columns = std::ranges::count(columns_, TableColumn::Kind::partition, &TableColumn::kind);
  const bool can_be_added = table_.has_counters() && key_columns == std::ssize(table_.partition_key());
  std::vector<std::optional<BytesView>> cells;
  for (wire::RowCursor cursor(rows); cursor.next(cells);) {
    if (can_be_added) clear_repeated_counters(cells, last_partition);
    append_row(cells);
  }
  rows_ += rows.row_count;
}

void ExportRun::append_row(const std::vector<std::optional<BytesView>>& cells) {
  const CsvDialect dialect = options_.dialect();
  const bool json = options_.jsonl();
  if (json) out_ += '{';
  bool first = true;
  for (size_t i = 0; i < columns_.size(); ++i) {
    const TableColumn& column = columns_[i];
    if (json) {
      if (!cells[i]) continue;
      if (!std::exchange(first, false)) out_ += ',';
      append_json_string(column.name, out_);
      out_ += ':';
      to_json(column.type, *cells[i], out_);
      continue;
    }
    if (i > 0) out_ += dialect.delimiter;
    if (!cells[i]) {
      out_ += options_.null_text;
      continue;
    }
    std::string text = csv_value(column.type, *cells[i]);
    const tables::TypeKind kind = column.type.kind();
    if (kind == tables::TypeKind::text || kind == tables::TypeKind::ascii) protect(text);
    // A record of nothing but blanks is none, unless it has quotes.
    append_csv(text, dialect, trimmed(text).empty() || text == options_.null_text, out_);
  }
  out_ += json ? "}\n" : "\n";
}

void ExportRun::show() {
  const Instant now = core_.executor().now();
  if (!bar_.shown() || now - shown_ < show_every) return;
  shown_ = now;
  const double seconds = std::max(1e-3, static_cast<double>((now - begun_).count()) * 1e-9);
  bar_.show(static_cast<double>(ranges_done_) / static_cast<double>(ranges_.size()),
            fmt::format("{}  {} rows/s  {}", plural(with_commas(rows_), "row"),
                        with_commas(static_cast<uint64_t>(static_cast<double>(rows_) / seconds)),
                        byte_words(bytes_ + out_.size())));
}

Task<Status> ExportRun::run() {
  if (!wire::parse(options_.consistency, consistency_))
    co_return fail(ErrorCode::invalid_argument, "{} is no consistency level: try ONE or LOCAL_QUORUM",
                   options_.consistency);
  std::string keyspace, table;
  CO_TRY_STATUS(parse_table_name(options_.table, keyspace, table));
  CO_TRY(cluster_, CqlCluster::open(core_, options_.access));
  CO_TRY(auto client, co_await cluster_->connect(connect_limit, wire::Version::v4));
  CO_TRY(table_, co_await read_table(*client, keyspace, table, core_.executor().now() + export_schema_limit));
  CO_TRY(columns_, choose_columns(table_, split_names(options_.columns)));
  CO_TRY(const auto ring, co_await read_ring(*client, cluster_->nodes(), core_.executor().now() + export_schema_limit));
  for (const Address& address : ring.nodes) nodes_.push_back({address, nullptr});
  cut_ranges(ring);
  CO_TRY_STATUS(open_output());
  append_header();
  begun_ = core_.executor().now();
  for (uint32_t i = 0; i < options_.concurrency; ++i) workers_.spawn(work());
  co_await workers_.join();
  bar_.clear();
  if (failure_) co_return fail(*failure_);
  co_return close_output();
}

std::string ExportRun::summary() const {
  const double seconds = std::max(1e-3, static_cast<double>((core_.executor().now() - begun_).count()) * 1e-9);
  const auto per_s = static_cast<uint64_t>(static_cast<double>(rows_) / seconds);
  if (options_.json)
    return JsonLine()
        .number("rows", static_cast<int64_t>(rows_))
        .number("bytes", static_cast<int64_t>(bytes_))
        .raw("seconds", fmt::format("{:.3f}", seconds))
        .number("rows_per_s", static_cast<int64_t>(per_s))
        .str();
  return fmt::format("{}, {} in {:.1f} s ({} rows/s)", plural(with_commas(rows_), "row"), byte_words(bytes_), seconds,
                     with_commas(per_s));
}

}  // namespace

int run_export(ExportOptions& options) {
  if (options.delimiter == "\\t") options.delimiter = "\t";
  if (options.delimiter.size() != 1 || options.delimiter == "\"") {
    print_error("--delimiter takes one character, such as ; or \\t");
    return 2;
  }
  if (options.escape == "\\\\") options.escape = "\\";
  if (options.escape.size() != 1 || options.escape == options.delimiter) {
    print_error("--escape takes one character, such as '\\'");
    return 2;
  }
  if (options.spreadsheet && options.jsonl()) {
    print_error("--spreadsheet is for CSV, and the format is JSON lines");
    return 2;
  }
  RealCore core;
  ExportRun run(core, options);
  bool interrupted = false;
  core.on_signals({SIGINT, SIGTERM}, [&](int) { interrupted = true; });
  const auto done = run_task(core, run.run(), &interrupted);
  if (!done) {
    print_error("interrupted: nothing was kept");
    return 1;
  }
  if (!*done) {
    print_error(done->error().message);
    return 1;
  }
  if (run.formulas() > 0)
    print_error(fmt::format("cells that a spreadsheet would run as formulas: {}. --spreadsheet marks them as text",
                            with_commas(run.formulas())));
  // Standard output is the rows' where they go there.
  options.to_stdout() ? (void)write_descriptor(2, run.summary() + "\n") : print_line(run.summary());
  return 0;
}

}  // namespace asterism
