// The kernel's requests for a mounted folder, answered from the cluster. The ids of entries are its numbers of inodes.
#pragma once

#include <sys/stat.h>

#include "services/files/mount/open_files.h"
#include "services/files/mount/principals.h"

struct fuse_req;
struct fuse_file_info;
struct fuse_entry_param;

namespace asterism {

/// Each function answers its request and returns 0, or the number of the error that is to be answered. Used by
/// one core.
class Requests {
 public:
  using Request = fuse_req*;

  /// All must outlive it.
  Requests(RealCore& core, NodeFiles& nodes, OpenFiles& open);

  /// Runs until the request is answered.
  void start(Request request, Task<int> work);

  Task<int> lookup(Request request, uint64_t directory, std::string name);
  Task<int> get_attributes(Request request, uint64_t id);
  Task<int> set_attributes(Request request, uint64_t id, struct stat wanted, int which);
  Task<int> read_link(Request request, uint64_t id);
  /// `open`: null where it is not to be opened.
  Task<int> make(Request request, uint64_t directory, std::string name, unsigned mode, uint64_t device,
                 std::string target, std::optional<fuse_file_info> open);
  Task<int> link(Request request, uint64_t id, uint64_t directory, std::string name);
  Task<int> remove(Request request, uint64_t directory, std::string name, bool is_directory);
  Task<int> rename(Request request, uint64_t from, std::string name, uint64_t to, std::string new_name, unsigned flags);

  Task<int> open(Request request, uint64_t id, fuse_file_info handle);
  Task<int> read(Request request, uint64_t id, uint64_t offset, size_t size);
  Task<int> write(Request request, uint64_t id, uint64_t offset, Bytes bytes, bool append);
  Task<int> flush(Request request, uint64_t id);
  Task<int> close(Request request, uint64_t id);

  /// Of an open directory, as far as it was read.
  struct Listing {
    std::vector<std::pair<std::string, Names::Entry>> entries;
    bool more = true;
  };
  Task<int> list(Request request, uint64_t id, Listing* listing, uint64_t offset, size_t size);
  Task<int> get_space(Request request);

  Task<int> get_attribute(Request request, uint64_t id, std::string name, size_t size);
  Task<int> list_attributes(Request request, uint64_t id, size_t size);
  Task<int> set_attribute(Request request, uint64_t id, std::string name, Bytes value, int flags);
  Task<int> remove_attribute(Request request, uint64_t id, std::string name);

 private:
  struct stat stat_of(Names::Entry entry);
  fuse_entry_param answer_of(const Names::Entry& entry);
  Task<uint64_t> find_open(std::string path);
  Task<void> tell_removed(uint64_t id);

  RealCore& core_;
  NodeFiles& nodes_;
  OpenFiles& open_;
  Principals principals_;
  const bool for_all_;  // users of this machine
  TaskGroup tasks_;
};

}  // namespace asterism
