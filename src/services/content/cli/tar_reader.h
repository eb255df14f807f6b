// Reads the tar that Kubo's `get` answers with: ustar, and pax records for long names and large sizes. Pure.
#pragma once

#include <optional>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

struct TarEntry {
  enum class Kind : uint8_t { file, directory, symlink };
  Kind kind = Kind::file;
  std::string path{}, target{};
  uint64_t bytes = 0;
};

class TarReader {
 public:
  /// One of the two, or neither.
  struct Found {
    std::optional<TarEntry> entry{};
    BytesView content{};  // of the latest entry; within the input
  };

  /// Takes at least one byte from the front of `input`, which is not empty. Errors: corrupt.
  Result<Found> take(BytesView& input);
  /// Whether the end of the archive has come.
  bool has_ended() const { return has_ended_; }

 private:
  Result<Found> read_header(BytesView header);
  Status read_pax(BytesView records);

  Bytes held_;                          // of a header or of pax records
  uint64_t content_ = 0, padding_ = 0;  // bytes that are still to come
  bool is_pax_ = false, has_ended_ = false;
  TarEntry announced_;  // by pax records, for the next entry
};

}  // namespace asterism
