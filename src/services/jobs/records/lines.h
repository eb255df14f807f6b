// Turns bytes as people have them into whole lines that end with a line feed.
#pragma once

#include <memory>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/decompressor.h"
#include "engine/base/result.h"

namespace asterism::jobs {

inline constexpr size_t line_bytes_max = 4 << 20;
/// The amount of lines that one step of a task works on.
inline constexpr size_t step_bytes = 512 << 10;

/// Removes the first line from `lines`, and returns it without its end.
inline BytesView take_line(BytesView& lines) { return take_until(lines, '\n'); }
uint64_t count_lines(BytesView lines);
/// The beginning of a line in quotes, for a message.
std::string excerpt(BytesView line);

/// As in Hadoop, a line ends with LF, CR or CR LF, or at the end of the input.
class LineCutter {
 public:
  /// `keeps_ends`: the line ends stay as they are, for CSV, whose fields may hold them.
  explicit LineCutter(bool keeps_ends = false) : keeps_ends_(keeps_ends) {}
  /// The lines that these bytes complete. Errors: too_large.
  Result<Bytes> cut(Bytes bytes, bool last);

 private:
  Bytes rest_;
  bool keeps_ends_, after_return_ = false;
};

/// Reads one file or a part of it: decompresses it by the ending of its name (.gz, .deflate, .zst, .bz2), and cuts it
/// into lines.
class TextDecoder {
 public:
  static bool is_compressed(std::string_view path);

  struct Options {
    /// The bytes are a file's first ones, so that a byte order mark and a header may be among them.
    bool at_start = true;
    bool drops_header = false, keeps_ends = false;
    /// A file is not refused for its first bytes.
    bool binary = false;
  };

  TextDecoder(std::string_view path, Options options);

  bool needs_input() const { return taken_ == input_.size() && !more_output_ && !last_; }
  bool ended() const { return ended_; }
  /// Only while needs_input().
  void feed(Bytes bytes, bool last);
  /// About step_bytes of lines, or none. Errors: invalid_argument (damaged, binary, or UTF-16), too_large.
  Result<Bytes> next();

 private:
  std::unique_ptr<Decompressor> decompressor_;
  LineCutter cutter_;
  Bytes input_;
  size_t taken_ = 0;
  Options options_;
  bool last_ = false, more_output_ = false, ended_ = false;
};

}  // namespace asterism::jobs
