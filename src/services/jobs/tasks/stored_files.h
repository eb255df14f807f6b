// A job's files, directories and archives that lie in the cluster, and their copies on the nodes' disks.
#pragma once

#include "front/service/neighbours.h"
#include "services/jobs/records/job.pb.h"
#include "services/jobs/records/spec.h"
#include "services/jobs/tasks/work_folder.h"

namespace asterism::jobs {

/// Of each file, directory, and unpacked archive.
inline constexpr uint64_t stored_bytes_max = uint64_t{64} << 30, stored_names_max = 200'000;

/// A file, or a directory with all below it.
struct StoredFile {
  /// Each path follows that of its directory, and is relative: "" is the first, "/a/b" another.
  std::vector<std::pair<std::string, FileAccess::Info>> entries;
  uint64_t version = 0;  // a hash that each change alters
};

/// Errors: invalid_argument if it is missing, too_large, and those of FileAccess.
Task<Result<StoredFile>> find_stored_file(FileAccess& files, std::string user, ShippedFile file);

/// The name that an archive has in the folder in which it is unpacked.
inline constexpr std::string_view archive_name = ".asterism-archive";
/// Replaces the archive in this folder of the machine by its content. The machine's tar or unzip does that, isolated
/// like a mapper, so that it can write nowhere else. Errors: invalid_argument, also beyond `bytes_max`; those of
/// run_program().
Task<Status> unpack_archive(Programs& programs, ShippedFile file, std::string folder, uint64_t bytes_max,
                            std::string hidden);

/// Fetches the stored files of each job once. The WorkFolder removes them when the job has ended.
class FileCache {
 public:
  FileCache(ServiceContext& context, WorkFolder& folder) : context_(context), folder_(folder) {}

  /// Returns a folder of the machine, in which each stored file is named by its index among the job's files.
  /// Errors: invalid_argument if a file has changed since the job began; no_space; those of the functions above.
  Task<Result<std::string>> fetch(const proto::Assignment& assignment, const Spec& spec);
  /// No fetch() for this job may be under way.
  void forget(uint64_t job) { jobs_.erase(job); }

 private:
  struct Entry {
    Semaphore fetching{1};
    std::string folder;  // empty until all is there
  };
  Task<Status> copy(const std::string& user, const ShippedFile& file, uint64_t version, std::string to);
  Task<Status> copy_file(const std::string& user, std::string from, FileAccess::Info info, std::string to);

  ServiceContext& context_;
  WorkFolder& folder_;
  std::map<uint64_t, Entry> jobs_;
};

}  // namespace asterism::jobs
