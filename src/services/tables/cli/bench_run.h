// A benchmark: loads a cluster with reads and writes and measures them.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>

#include "engine/base/metrics.h"
#include "engine/runtime/one_shot.h"
#include "front/command/progress_bar.h"
#include "front/config/node_config.h"
#include "services/tables/cli/cql_access.h"
#include "services/tables/cli/table_info.h"
#include "services/tables/protocol/response.h"

namespace asterism {

enum class BenchKind : uint8_t { write, read, slice, scan, lwt, counter, indexed };
inline constexpr size_t bench_kinds = 7;
const char* to_string(BenchKind kind);

struct BenchOptions {
  CqlAccessOptions access;
  std::string what = "mixed";  // a BenchKind, or mixed: half writes, half reads
  uint32_t seconds = 10;
  uint32_t connections = 0;  // 0: two to each node
  uint32_t concurrency = 64;
  uint64_t rows = 100'000;
  uint32_t value_bytes = 100;
  uint64_t rate = 0;         // operations per second; 0: as many as `concurrency` of them reach
  uint32_t replication = 0;  // 0: three, or as many as there are machines
  cql::wire::Consistency consistency = cql::wire::Consistency::local_quorum;
  bool relaxed = false;
  bool keep = false;
  bool json = false;
};

/// Measurements of operations of one kind, or of all.
struct BenchFigures {
  LatencyHistogram time;
  Duration slowest{0};

  void record(Duration took) {
    time.record(took);
    slowest = std::max(slowest, took);
  }
  BenchFigures& operator+=(const BenchFigures& other);
};

/// Used by one core. With a rate, operations begin when they are due, or as soon after that as one of `concurrency` is
/// free, and their time counts from when they were due: a server that stalls is charged for all that it delays.
class BenchRun {
 public:
  static constexpr const char* keyspace = "asterism_bench";
  static constexpr uint32_t scan_rows = 100;         // of a slice or scan
  static constexpr uint32_t partition_rows = 1'000;  // where slices are read
  static constexpr uint32_t rows_per_tag = 10;       // that an indexed read finds

  BenchRun(RealCore& core, const BenchOptions& options);
  ~BenchRun();

  /// Makes the keyspace, loads the rows to read, measures, and drops the keyspace. Errors: those that keep it from
  /// beginning; operations that fail are counted.
  Task<Status> run();
  /// Ends the measuring, or the loading before it.
  void interrupt();
  bool measured() const { return begun_.ns != 0; }
  uint64_t operations() const { return all().time.count(); }
  /// The summary, as lines for people or as one of JSON.
  std::string summary() const;

 private:
  struct Connection {
    Address address;
    std::shared_ptr<cql::CqlClient> client;
  };

  // Before and after (bench_run.cc).
  Task<Status> connect();
  Task<Status> open_connection(Connection& connection);
  Task<void> keep_connected(Connection& connection);
  Task<Status> statement(std::string text);
  Task<Status> make_tables();
  Task<Status> load();
  Task<void> load_some();
  Task<Status> measure();
  void await_last_answers();
  Task<void> drop_tables();
  bool reads() const { return kind_ != BenchKind::write && kind_ != BenchKind::counter; }
  /// Rows lie in partitions of many, in a table of their own.
  bool slices() const { return kind_ == BenchKind::slice; }
  const char* table() const;

  // Operations (bench_operations.cc).
  Task<void> work();
  Task<void> operate(BenchKind kind, Instant due);
  BenchKind choose_kind();
  Connection* choose(int64_t token);
  int64_t token_of(uint64_t key) const;
  Bytes request(BenchKind kind, uint64_t key, int64_t token) const;
  BytesView some_value() const;
  std::string problem_of(BenchKind kind, const Result<cql::CqlReply>& reply);
  void count_error(const std::string& what) { ++errors_[what]; }
  Task<void> show_regularly();
  BenchFigures all() const;

  RealCore& core_;
  const BenchOptions& options_;
  const BenchKind kind_;  // read, if mixed
  std::unique_ptr<CqlCluster> cluster_;
  std::vector<NodeConfig> servers_;  // that can be asked for the time of their processors
  size_t nodes_ = 0, machines_ = 0;
  std::vector<Connection> connections_;
  ClientRing ring_;
  size_t turn_ = 0;
  std::array<Bytes, bench_kinds> prepared_;
  Bytes noise_;  // values are parts of it

  bool stopping_ = false;
  uint64_t next_key_ = 0, loaded_ = 0;  // while loading
  uint64_t due_ = 0;                    // operations that were begun at their time
  uint64_t late_ = 0, unanswered_ = 0;
  Instant begun_{0}, end_{0}, ended_{0};
  std::array<BenchFigures, bench_kinds> figures_;
  uint64_t rows_read_ = 0, under_way_ = 0;
  std::map<std::string, uint64_t> errors_;
  double cpu_s_ = 0;      // that the servers have worked
  size_t cpu_nodes_ = 0;  // those that were asked before and after, and have not begun anew
  ProgressBar bar_;
  OneShot<void> over_;  // every worker ended, or the last answers are late
  OneShot<void>::Sender end_measuring_;
  Timer patience_;
  TaskGroup workers_, tasks_;
};

}  // namespace asterism
