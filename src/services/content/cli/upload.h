// Files of this machine as the body of Kubo's `add`.
#pragma once

#include "engine/runtime/real/local_tree.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

class IpfsUpload {
 public:
  /// A path is a file, a directory or "-" for standard input. A symbolic link is followed only if it is named here.
  /// Names that begin with a dot are left out of directories unless `with_hidden`. Errors: not_found, io;
  /// invalid_argument for a device, a socket or a pipe in a directory.
  static Result<IpfsUpload> of(const std::vector<std::string>& paths, bool with_hidden, std::string boundary);

  /// Nothing at the end. Errors: not_found, io.
  Result<Bytes> next();
  /// Of the files; standard input counts as empty.
  uint64_t total_bytes() const { return total_bytes_; }
  uint64_t read_bytes() const { return read_bytes_; }

 private:
  struct Part {
    LocalEntry::Kind kind = LocalEntry::Kind::file;
    std::string path, name;  // here, and in the upload
  };

  Status add_part(const std::string& path, const std::string& name, bool is_named, bool with_hidden);
  Result<Bytes> begin_part(const Part& part);

  std::string boundary_;
  std::vector<Part> parts_;  // each directory before its entries
  size_t next_part_ = 0;
  std::optional<Descriptor> reading_;  // without a number: standard input
  uint64_t total_bytes_ = 0, read_bytes_ = 0;
};

}  // namespace asterism
