#include "services/tables/cli/cassandra_copy.h"

#include <boost/json.hpp>

#include "engine/base/retry.h"
#include "engine/runtime/in_parallel.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/timeout.h"
#include "front/command/backup_nodes.h"
#include "front/command/output.h"
#include "front/command/printable.h"
#include "front/command/progress_bar.h"
#include "front/http/json_members.h"
#include "front/shards/shard_service.h"
#include "services/tables/cli/copied_rows.h"
#include "services/tables/cli/copied_schema.h"
#include "services/tables/cli/table_info.h"
#include "services/tables/cli/target_schema.h"
#include "services/tables/language/lexer.h"

namespace asterism {
namespace {

/// A table is copied in so many ranges of tokens. An interrupted range is copied again, which changes nothing.
constexpr int copied_ranges = 64, range_bits = 58, ranges_at_once = 4;
constexpr int32_t copied_page_rows = 500;
constexpr size_t copied_bundle_bytes = 256 << 10, shown_differences_max = 100;
constexpr Duration copy_request_limit = 20s, copy_patience = 60s;
constexpr const char* copy_progress_file = "cassandra.asterism-import";

/// One of the two clusters. Its connection is shared by all ranges.
struct CopySide {
  const char* name;
  std::unique_ptr<CqlCluster> cluster{};
  std::shared_ptr<cql::CqlClient> client{};
};

/// The rows of one range on one side.
struct RangeScan {
  CopySide& side;
  RowCopier copier;
  int range = 0;
  std::deque<CopiedRow> rows{};  // that were read and not taken yet
  Bytes paging_state{};
  int32_t page_rows = copied_page_rows;
  bool has_ended = false;
};

class CassandraCopy {
 public:
  CassandraCopy(RealCore& core, const CassandraCopyOptions& options)
      : core_(core), options_(options), bar_(!options.json) {}

  Task<Status> run() {
    CO_TRY_STATUS(read_progress());
    CO_TRY(source_.cluster, CqlCluster::open(core_, options_.source));
    CO_TRY(target_.cluster, CqlCluster::open(core_, options_.target));
    CO_TRY(nodes_, BackupNodes::open(core_, options_.target.data));
    for (CopySide* side : {&source_, &target_}) CO_TRY_STATUS(co_await connect(*side));
    if (!options_.only_compares)
      CO_TRY_STATUS(co_await check_source_is_other(*source_.client, *target_.client, now() + copy_request_limit));
    CO_TRY(const auto names, co_await copy_schemas());
    CO_TRY_STATUS(co_await target_schema_.read(*nodes_));
    std::vector<RowCopier> copiers;
    for (const auto& [keyspace, table] : names) {
      CO_TRY(RowCopier copier, co_await copier_of(keyspace, table));
      copiers.push_back(std::move(copier));
    }
    tables_ = copiers.size();
    if (!options_.only_compares) CO_TRY_STATUS(co_await each_range(copiers, "copying", &CassandraCopy::copy_range));
    CO_TRY_STATUS(co_await each_range(copiers, "comparing", &CassandraCopy::compare_range));
    bar_.clear();
    if (!options_.only_compares && file_exists(copy_progress_file)) CO_TRY_STATUS(remove_file(copy_progress_file));
    co_return Status();
  }

  bool is_complete() const { return different_rows_ == 0 && !lacks_table_; }

  std::string summary() const {
    if (!options_.json)
      return fmt::format("{}: {} copied, {} compared, {}", plural(tables_, "table"),
                         plural(with_commas(copied_rows_), "row"), with_commas(compared_rows_),
                         different_rows_ == 0 ? "all equal" : with_commas(different_rows_) + " different");
    return JsonLine()
        .text("event", "imported")
        .number("tables", static_cast<int64_t>(tables_))
        .number("rows", static_cast<int64_t>(copied_rows_))
        .number("compared", static_cast<int64_t>(compared_rows_))
        .number("different", static_cast<int64_t>(different_rows_))
        .raw("differences", boost::json::serialize(differences_))
        .raw("left_out", boost::json::serialize(left_out_))
        .str();
  }

 private:
  Instant now() const { return core_.executor().now(); }
  int64_t wall_us() const { return core_.executor().clock().wall_now().us; }

  void note(const std::string& words) {
    bar_.clear();
    if (!options_.json) (void)write_descriptor(2, words + "\n");
  }

  Task<Status> connect(CopySide& side) {
    if (side.client && !side.client->closed()) co_return Status();
    auto client = co_await side.cluster->connect(connect_limit, cql::wire::Version::v4);
    if (!client && client.error().code == ErrorCode::unavailable && &side == &source_)
      co_return fail(ErrorCode::unavailable, "no Cassandra answers at {}", options_.source.address);
    if (!client && client.error().code == ErrorCode::unauthorized && &side == &source_)
      co_return fail(ErrorCode::unauthorized,
                     "the source refuses the login: check --from-user and --from-password-file");
    if (!client) co_return fail(client.error().code, "{}: {}", side.name, client.error().message);
    side.client = std::move(*client);
    co_return Status();
  }

  // The schema.

  /// Returns the keyspace and the name of each table.
  Task<Result<std::vector<std::pair<std::string, std::string>>>> copy_schemas() {
    CO_TRY(auto keyspaces, co_await read_source_keyspaces(*source_.client, now() + copy_request_limit));
    std::string only_table;
    if (!options_.only.empty()) keyspaces = {cql::Lexer(options_.only).next().content()};
    if (options_.only.contains('.')) CO_TRY_STATUS(parse_table_name(options_.only, keyspaces[0], only_table));
    std::vector<std::pair<std::string, std::string>> names;
    for (const std::string& keyspace : keyspaces) {
      cql::CqlClient* target = options_.only_compares ? nullptr : target_.client.get();
      CO_TRY(const CopiedSchema copied,
             co_await copy_schema(core_.executor(), *source_.client, target, keyspace, only_table));
      if (!copied.replication_note.empty()) note(copied.replication_note);
      for (const std::string& each : copied.left_out) {
        note("left out: " + each);
        left_out_.emplace_back(each);
      }
      lacks_table_ |= copied.lacks_table;
      for (const std::string& table : copied.tables) names.emplace_back(keyspace, table);
    }
    if (names.empty() && !only_table.empty() && !lacks_table_)
      co_return fail(ErrorCode::not_found, "the source has no table {}", options_.only);
    co_return names;
  }

  /// Asks the source for as many write times and TTLs as it tells.
  Task<Result<RowCopier>> copier_of(std::string keyspace, std::string name) {
    const Instant deadline = now() + copy_request_limit;
    const tables::TablePtr table = target_schema_.schema->table(keyspace, name);
    if (!table) co_return fail(ErrorCode::not_found, "this cluster has no table {}.{}", keyspace, name);
    CO_TRY(const TableInfo theirs, co_await read_table(*source_.client, keyspace, name, deadline));
    CO_TRY(const TableInfo ours, co_await read_table(*target_.client, keyspace, name, deadline));
    const auto shape = [](const TableColumn& each) {
      return std::tuple(each.name, each.type.to_string(), each.kind, each.is_static);
    };
    if (!std::ranges::equal(theirs.columns, ours.columns, {}, shape, shape))
      co_return fail(ErrorCode::invalid_argument, "{} has other columns here than in the source: alter or drop it",
                     ours.quoted_name());
    Error refusal;
    for (const KnownTimes known : {KnownTimes::all, KnownTimes::single_cells, KnownTimes::scalars}) {
      RowCopier copier(table, known);
      CO_TRY(const cql::CqlReply reply, co_await source_.client->prepare(copier.select_statement(), deadline));
      if (reply.error() != nullptr) {
        refusal = error_of(*reply.error());
        continue;
      }
      if (known != KnownTimes::all)
        note(fmt::format(
            "the source tells no write times and TTLs of the collections of {}: they get those of their rows",
            ours.quoted_name()));
      co_return copier;
    }
    co_return fail(refusal.code, "{} cannot be read: {}", ours.quoted_name(), refusal.message);
  }

  // Progress.

  Status read_progress() {
    if (options_.only_compares || !file_exists(copy_progress_file)) return {};
    if (!options_.resume)
      return fail(ErrorCode::already_exists, "an import has not ended: go on with --resume, or remove {}",
                  copy_progress_file);
    TRY(const Bytes text, read_file(copy_progress_file, 64 << 20));
    const auto saved = parse_json_object(text);
    if (!saved) return fail(ErrorCode::corrupt, "{} is damaged: remove it", copy_progress_file);
    progress_ = *saved;
    return {};
  }

  /// By the table's number, so that a table that was truncated or created again is copied anew.
  std::string progress_key(const tables::Table& table) const {
    return fmt::format("{}.{} {} {}", table.keyspace, table.name, to_hex(table.id), table.number);
  }

  uint64_t copied_mask(const tables::Table& table) const {
    const boost::json::value* mask = progress_.if_contains(progress_key(table));
    boost::json::error_code malformed;
    return mask != nullptr ? mask->to_number<uint64_t>(malformed) : 0;
  }

  /// At most once a second, since it is synced.
  Status save_progress(bool at_once) {
    if (progress_.empty() || (!at_once && now() < saved_at_ + 1s)) return {};
    saved_at_ = now();
    return write_file(copy_progress_file, boost::json::serialize(progress_));
  }

  // Rows.

  using RangeWork = Task<Status> (CassandraCopy::*)(const RowCopier& copier, int range);

  Task<Status> each_range(const std::vector<RowCopier>& copiers, const char* doing, RangeWork work) {
    const size_t all = copiers.size() * copied_ranges;
    size_t done = 0;
    const auto take_range = [&](size_t number) -> Task<Status> {
      const RowCopier& copier = copiers[number / copied_ranges];
      const int range = static_cast<int>(number % copied_ranges);
      const std::string name = copier.table().keyspace + "." + copier.table().name;
      if (range == 0 && !bar_.shown()) note(fmt::format("{} {}", doing, name));
      const Status worked = co_await (this->*work)(copier, range);
      bar_.show(static_cast<double>(++done) / static_cast<double>(all), fmt::format("{} {}", doing, name));
      co_return worked ? worked : fail(worked.error().code, "{} {}: {}", doing, name, worked.error().message);
    };
    const Status outcome = co_await in_parallel_until_error<Status>(all, ranges_at_once, take_range);
    CO_TRY_STATUS(save_progress(true));
    co_return outcome;
  }

  /// Repeats an attempt whose error may pass.
  Task<Status> persist(std::function<Task<Status>()> attempt) {
    const Instant give_up = now() + copy_patience;
    for (Backoff pauses(20ms, 1s);; co_await sleep_for(pauses.next())) {
      const Status done = co_await attempt();
      // A node that was started anew has another secret, which the next attempt reads.
      if (done || now() > give_up || !(may_pass(done.error()) || done.error().code == ErrorCode::unauthorized))
        co_return done;
    }
  }

  Task<Status> read_page(RangeScan& scan) {
    CO_TRY_STATUS(co_await connect(scan.side));
    const std::shared_ptr<cql::CqlClient> client = scan.side.client;
    const uint64_t first = (static_cast<uint64_t>(scan.range) << range_bits) + (uint64_t{1} << 63);
    const uint64_t last = first + (uint64_t{1} << range_bits) - 1;
    std::vector<cql::CqlValue> bounds{cql::long_value(static_cast<int64_t>(first)),
                                      cql::long_value(static_cast<int64_t>(last))};
    const cql::CqlQueryOptions paging{
        .consistency = options_.consistency, .page_size = scan.page_rows, .paging_state = scan.paging_state};
    const auto reply =
        co_await client->query(scan.copier.select_statement(), now() + copy_request_limit, std::move(bounds), paging);
    const auto* page = reply ? reply->get<cql::wire::Rows>() : nullptr;
    if (page == nullptr) {
      scan.page_rows = std::max(scan.page_rows / 4, 1);  // large rows may be the cause
      const Error error = !reply           ? reply.error()
                          : reply->error() ? error_of(*reply->error())
                                           : Error{ErrorCode::corrupt, "no rows came"};
      co_return fail(error.code, "{}: {}", scan.side.name, error.message);
    }
    for (const auto& row : reply->rows()) CO_TRY_STATUS(scan.copier.add(row, wall_us(), scan.rows));
    scan.has_ended = !page->metadata.paging_state;
    scan.paging_state = page->metadata.paging_state.value_or("");
    co_return Status();
  }

  /// Afterwards the scan has a row, unless it is at its end.
  Task<Status> fill(RangeScan& scan) {
    while (scan.rows.empty() && !scan.has_ended) {
      CO_TRY_STATUS(co_await persist([&] { return read_page(scan); }));
      if (&scan.side != &source_ || options_.rows_per_s == 0) continue;
      paced_until_ = std::max(paced_until_, now()) +
                     Duration(1s) * static_cast<int64_t>(scan.rows.size()) / static_cast<int64_t>(options_.rows_per_s);
      co_await sleep_until(paced_until_);
    }
    co_return Status();
  }

  Task<Status> send(Bytes bundle) {
    const std::string target = fmt::format("{}?consistency={}&applied={}", restore_rows_target,
                                           to_string(options_.consistency), target_schema_.applied);
    co_return co_await persist([&]() -> Task<Status> {
      CO_TRY_STATUS(co_await nodes_->post(requests_++ % nodes_->size(), target, bundle, copy_request_limit));
      co_return Status();
    });
  }

  Task<Status> copy_range(const RowCopier& copier, int range) {
    const tables::Table& table = copier.table();
    const uint64_t mark = uint64_t{1} << range;
    if ((copied_mask(table) & mark) != 0) co_return Status();
    RangeScan scan{.side = source_, .copier = copier, .range = range};
    MutationBundle bundle;
    for (;; scan.rows.pop_front()) {
      CO_TRY_STATUS(co_await fill(scan));
      if (scan.rows.empty()) break;
      const CopiedRow& copied = scan.rows.front();
      if (copied.row.empty()) continue;  // its counters are null
      Bytes encoded;
      encode_row(copied.row, encoded);
      bundle.begin(table.number, copied.token, copied.partition_key);
      CO_TRY_STATUS(bundle.add(copied.place, copied.clustering, encoded));
      ++copied_rows_;
      if (bundle.bytes() >= copied_bundle_bytes) CO_TRY_STATUS(co_await send(bundle.take()));
    }
    if (bundle.bytes() > 0) CO_TRY_STATUS(co_await send(bundle.take()));
    const uint64_t mask = copied_mask(table) | mark;
    progress_[progress_key(table)] = mask;
    co_return save_progress(false);
  }

  Task<Status> compare_range(const RowCopier& copier, int range) {
    RangeScan theirs{.side = source_, .copier = copier, .range = range},
        ours{.side = target_, .copier = copier, .range = range};
    while (true) {
      CO_TRY_STATUS(co_await fill(theirs));
      CO_TRY_STATUS(co_await fill(ours));
      const CopiedRow* a = theirs.rows.empty() ? nullptr : &theirs.rows.front();
      const CopiedRow* b = ours.rows.empty() ? nullptr : &ours.rows.front();
      if (a == nullptr && b == nullptr) co_return Status();
      if (a != nullptr && b != nullptr && a->key() != b->key()) (a->key() < b->key() ? b : a) = nullptr;
      ++compared_rows_;
      const std::string difference = copier.difference(a, b, wall_us() / 1'000'000);
      if (!difference.empty() && ++different_rows_ <= shown_differences_max) {
        const std::string line =
            printable(fmt::format("{}.{} WHERE {}: {}", copier.table().keyspace, copier.table().name,
                                  copier.key_text(a != nullptr ? *a : *b), difference));
        note(line);
        differences_.emplace_back(line);
      }
      if (a != nullptr) theirs.rows.pop_front();
      if (b != nullptr) ours.rows.pop_front();
    }
  }

  RealCore& core_;
  const CassandraCopyOptions& options_;
  ProgressBar bar_;
  CopySide source_{.name = "the source"}, target_{.name = "this cluster"};
  std::unique_ptr<BackupNodes> nodes_;
  TargetSchema target_schema_;
  boost::json::object progress_;  // for each table, a bit for each range that is copied
  Instant saved_at_{0}, paced_until_{0};
  size_t requests_ = 0, tables_ = 0;
  uint64_t copied_rows_ = 0, compared_rows_ = 0, different_rows_ = 0;
  boost::json::array differences_, left_out_;
  bool lacks_table_ = false;
};

}  // namespace

int run_cassandra_copy(const CassandraCopyOptions& options) {
  RealCore core;
  CassandraCopy copy(core, options);
  const auto done = run_task(core, copy.run());
  if (*done) {
    print_line(copy.summary());
    return copy.is_complete() ? 0 : 1;
  }
  print_error(done->error().message);
  if (!options.only_compares && file_exists(copy_progress_file) && done->error().code != ErrorCode::already_exists)
    print_error("how far it came is kept: go on with --resume");
  return 1;
}

}  // namespace asterism
