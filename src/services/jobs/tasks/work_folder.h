// The files of running jobs on one node's disk. Nothing is synced: output that is lost is computed again.
#pragma once

#include <set>

#include "front/service/service.h"

namespace asterism::jobs {

/// Answers the methods push and fetch. Each name begins with its job's id.
class WorkFolder {
 public:
  static constexpr std::string_view folder = "jobs/work";
  /// Writes leave this much of the disk to the other services.
  static constexpr uint64_t spared_bytes = 256 << 20;

  /// `added` is called after a file was made.
  WorkFolder(ServiceContext& context, std::function<void()> added);

  static std::string path_of(uint64_t job, uint64_t attempt);
  /// Appends to a file of `offset` bytes; 0 makes it. Errors: no_space, io, not_found, corrupt (another size).
  Task<Status> append_to(std::string path, uint64_t offset, Buffer bytes);
  /// The jobs that have files here. Errors: io.
  Task<Result<std::set<uint64_t>>> jobs();
  Task<Status> remove_jobs(std::set<uint64_t> ended);

 private:
  Task<Result<Bytes>> serve_push(RpcRequest request);
  Task<Result<Bytes>> serve_fetch(RpcRequest request);

  ServiceContext& context_;
  std::function<void()> added_;
  std::map<std::string, std::shared_ptr<File>> reading_;
};

}  // namespace asterism::jobs
