// Reads a file's text in UTF-8 at any offset, although only a plain file can be entered in its middle.
#pragma once

#include "front/service/neighbours.h"
#include "services/streams/records/saved_text.h"

namespace asterism::streams {

/// It is cheapest where offsets do not decrease. A call may be destroyed where it waits.
class FileText {
 public:
  struct Window {
    BytesView text;  // valid until the next call
    bool is_last = false;
  };

  explicit FileText(bool is_windows_1252) : is_windows_1252_(is_windows_1252) {}

  /// So many bytes, or fewer at the end. All calls are for the same file. It takes the bytes that it handles off
  /// `work`. None: that is used up, and the call must be repeated. Errors: those of FileAccess and SavedText.
  Task<Result<std::optional<Window>>> read(FileAccess::Reader& file, uint64_t offset, size_t bytes, int64_t& work);

 private:
  Task<Status> start(FileAccess::Reader& file);
  Task<Status> decode_more(FileAccess::Reader& file, int64_t& work);

  const bool is_windows_1252_;
  std::optional<SavedText> saved_;
  uint64_t read_end_ = 0;  // in the file
  Bytes undecoded_;        // ends there
  size_t decoded_ = 0;     // of it
  bool has_more_ = false;  // saved_ has
  uint64_t text_offset_ = 0;
  Bytes text_;
  bool has_ended_ = false;
};

}  // namespace asterism::streams
