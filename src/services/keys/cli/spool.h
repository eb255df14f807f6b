// A temporary file in TMPDIR or /tmp. It has no name, so it goes with the process.
#pragma once

#include "engine/ports/random.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

/// Errors of all calls: io, no_space.
class Spool {
 public:
  static Result<Spool> create(Random& random);

  Status append(Bytes bytes);
  /// Up to so many of the bytes that were not taken yet. The file is emptied whenever all are taken.
  Result<Bytes> take(uint64_t bytes_max);
  /// For reading it more than once, in place of take().
  const Descriptor& file() const { return file_; }
  uint64_t size() const { return size_; }

 private:
  Spool(Descriptor file, std::string words) : file_(std::move(file)), words_(std::move(words)) {}

  Descriptor file_;
  std::string words_;  // for errors
  uint64_t taken_ = 0, size_ = 0;
};

}  // namespace asterism
