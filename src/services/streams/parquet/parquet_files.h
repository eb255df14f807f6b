// What a node does with Parquet files: it finds their columns, scans them for any node's query, and writes them.
#pragma once

#include <set>

#include "front/service/service.h"
#include "services/streams/parquet/workers.h"
#include "services/streams/source/files.h"

namespace asterism::streams::parquet {

/// The payload of this RPC is a wire::Request.
inline constexpr RpcMethod scan_rpc = 1002;

/// Returns the next row list to write, which is empty at the end.
using RowsToWrite = std::function<Task<SqlResult<Bytes>>()>;

/// Created before the metadata log is replayed. Used by one core.
class ParquetFiles {
 public:
  static constexpr size_t scans_max = 2, writes_max = 2;

  /// The context must outlive it.
  explicit ParquetFiles(const ServiceContext& context);
  void start();
  void stop();

  /// Returns the columns of the table's first file and its folders. Here and below, the table must outlive the task.
  Task<SqlResult<Columns>> find_columns(const Entry& table);
  /// Checks that the first file, or one of its folders, has each of the table's columns in a compatible type.
  Task<SqlStatus> check_table(const Entry& table);

  /// The file appears when it is complete and durable, and replaces one of that name.
  Task<SqlResult<wire::Outcome>> write(std::string user, std::string path, std::vector<wire::Column> columns,
                                       RowsToWrite rows);
  /// Serves a request on this node.
  Task<Result<wire::Outcome>> read(wire::Request request);

 private:
  Task<Result<Bytes>> serve(RpcRequest call);
  Task<SqlResult<std::vector<wire::Column>>> describe(const Entry& table, const FileListing& listing);
  Task<void> remove_quietly(std::string user, std::string path);

  const ServiceContext& context_;
  bool is_running_ = false;
  WaitQueue started_;
  Workers workers_;
  /// Separate limits, because a write waits for its query's scans, and other definitions wait for a description.
  Semaphore scans_{scans_max}, writes_{writes_max}, descriptions_{1};
  std::multiset<uint64_t> wanted_;  // the query of each request in flight, unless it is cancelled
  TaskGroup tasks_;
};

/// Returns a request for this version of one of the table's files. The job's kind is not set.
wire::Request request_for(const Entry& table, const std::string& path, const FileAccess::Info& file);
/// Returns the outcome's error, if any. An error that concerns the file is prefixed with `path`.
SqlStatus status_of_file(const wire::Outcome& outcome, std::string_view path);

}  // namespace asterism::streams::parquet
