// Reads the records of a source's files, for the source's owner.
#pragma once

#include "services/streams/catalog/schema.h"
#include "services/streams/source/record_page.h"

namespace asterism::streams {

struct FileListing {
  static constexpr size_t files_max = 10'000;
  struct File {
    std::string path;
    FileAccess::Info info;
  };
  /// In the order of their names. Those that begin with _ or . are left out, as Hadoop does.
  std::vector<File> files;
  /// It changes with any file's name or content, and is never 0.
  uint64_t digest = 1;
};

/// The arguments must outlive the task. Errors: those of FileAccess; too_large.
Task<Result<FileListing>> list_files(FileAccess& access, const Entry& source);
/// Some records of the listing's file from `offset` on, which is 0 or that of a record. The file ends where the page's
/// `next` is its size. Errors also: invalid_argument, if the file is not as listed or its header lacks a column.
Task<Result<RecordPage>> read_file(FileAccess& access, const Entry& source, const FileListing& listing, size_t file,
                                   uint64_t offset);

}  // namespace asterism::streams
