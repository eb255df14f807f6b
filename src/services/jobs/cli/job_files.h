// The files of a job on the machine of the command: sent with the request, or uploaded to the cluster.
#pragma once

#include <boost/json/object.hpp>

#include "engine/ports/programs.h"
#include "front/command/command_neighbours.h"
#include "services/jobs/records/spec.h"

namespace asterism {

/// The core must outlive it. The calls run its loop, so no task may make them. Their errors: those of FileTransfer and
/// of reading files.
class JobFiles {
 public:
  /// Of all jobs of one command. In base64 and with the options they fit into a request of 1 MiB.
  static constexpr size_t sent_bytes_max = 600 << 10;

  JobFiles(RealCore& core, std::string data, std::string user);
  /// Removes its temporary files.
  ~JobFiles();

  /// Returns the members "arguments" and "files" of a request. Directories, archives and the files that do not fit
  /// are uploaded, unless the cluster has the same content already.
  Result<boost::json::object> request_for(std::vector<std::string> arguments);
  /// For a trial: fetches and unpacks the job's files, and sets their paths to absolute ones of this machine.
  Status make_local(jobs::Spec& spec);

  Programs& programs() { return *programs_; }

 private:
  Result<std::string> upload(jobs::ShippedFile file);
  Result<std::string> temporary_path();
  Result<Bytes> run(jobs::Command command);
  Result<FileTransfer*> remote();

  RealCore& core_;
  const std::string data_, user_;
  const std::unique_ptr<Programs> programs_;
  std::unique_ptr<FileTransfer> remote_;
  std::string temporary_folder_;
  size_t temporary_paths_ = 0, sent_bytes_ = 0;
};

}  // namespace asterism
