// Loads a third-party shared library in a dedicated process, and provides in-memory files for the library.
#pragma once

#include <functional>
#include <span>

#include "engine/base/result.h"

namespace asterism {

/// The library is never unloaded.
class LoadedLibrary {
 public:
  /// Errors: not_found, with the dynamic loader's message.
  static Result<LoadedLibrary> load(const std::string& path);

  /// Returns the function's address, or null if the library has no such function.
  void* function(const char* name) const;

  /// Reads from `offset` of the file into `into`, and returns the byte count. The library sees an error as EIO.
  using Read = std::function<Result<size_t>(uint64_t offset, std::span<char> into)>;
  /// Makes the library's pread() calls on this file, through any descriptor, call `read` instead, by patching the
  /// library's import table. Call it once in a process. Errors: unsupported, io.
  Status redirect_reads(int descriptor, Read read) const;

 private:
  void* handle_ = nullptr;
};

/// Creates an empty, anonymous file in memory, and returns its descriptor. Errors: io.
Result<int> make_memory_file();
/// Frees the memory of the file's first `bytes` bytes, which then read as zeros.
void free_memory_file_start(int descriptor, uint64_t bytes);

}  // namespace asterism
