// The body of an upload: multipart/form-data (RFC 7578) with the part headers of Kubo. Pure.
#pragma once

#include "services/content/unixfs/unixfs_node.h"

namespace asterism::content::rpc {

struct Part {
  enum class Kind : uint8_t { file, directory, symlink };

  Kind kind = Kind::file;
  std::string path{};  // decoded, but not cleaned
  FileAttributes attributes{};

  bool operator==(const Part&) const = default;
};

/// Clients send and receive modes as Go's FileMode, in which setuid, setgid and sticky have other bits.
uint32_t unix_mode_of(uint32_t go_mode);
uint32_t go_mode_of(uint32_t unix_mode);

/// None if the Content-Type is not multipart/form-data with a usable boundary.
std::optional<std::string> boundary_of(std::string_view content_type);

/// Takes pieces of any size, and holds one piece and one part's headers at most.
class MultipartDecoder {
 public:
  static constexpr size_t headers_bytes_max = 64 << 10;

  enum class Event : uint8_t { needs_input, part, bytes, part_end, end };

  explicit MultipartDecoder(std::string_view boundary);

  /// Only after `needs_input`. The input is cut off if it ends before the event `end`.
  void feed(Bytes piece);
  /// Errors: invalid_argument, too_large. No call follows an error.
  Result<Event> next();
  /// Of the latest event `part`.
  const Part& part() const { return part_; }
  /// Of the event `bytes`. They are not empty, and valid until feed().
  BytesView bytes() const { return bytes_; }

 private:
  enum class State : uint8_t { body_start, body, after_delimiter, headers, ended };

  BytesView rest() const { return BytesView(input_).substr(taken_); }
  /// The steps yield none if they have only changed the state.
  std::optional<Event> start_body();
  std::optional<Event> read_body();
  std::optional<Event> end_body(size_t delimiter_bytes);
  Result<std::optional<Event>> read_headers();

  std::string delimiter_;  // CR LF, two dashes and the boundary
  State state_ = State::body_start;
  bool is_preamble_ = true;
  Bytes input_;
  size_t taken_ = 0;
  size_t searched_ = 0;  // bytes of the headers in which their end does not begin
  Part part_;
  BytesView bytes_;
};

}  // namespace asterism::content::rpc
