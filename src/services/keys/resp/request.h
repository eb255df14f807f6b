// Reads requests: arrays of bulk strings, and inline commands as people type them. Pure.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::keys::resp {

/// A request is kept and logged in this packed form: each argument as ByteWriter::sized() writes it.
Bytes pack(std::span<const BytesView> arguments);
inline Bytes pack(std::initializer_list<BytesView> arguments) { return pack({arguments.begin(), arguments.end()}); }
/// Replaces the content of `arguments` by views of `packed`.
void unpack(BytesView packed, std::vector<BytesView>& arguments);
/// As a client sends it.
void write_request(std::span<const BytesView> arguments, Bytes& out);

/// Splits a line at spaces, with Redis's quotes and escapes. None where a quote is not closed.
std::optional<std::vector<Bytes>> split_line(BytesView line);

class RequestReader {
 public:
  static constexpr size_t line_bytes_max = 64 << 10;

  /// Of the packed form.
  size_t bytes_max = 0;

  explicit RequestReader(size_t request_bytes_max) : bytes_max(request_bytes_max) {}

  /// Removes bytes from the front of `in` until it has a request, which is packed and not empty. None: call it again
  /// with the rest and more. Errors, after which the connection ends: corrupt, with Redis's text; too_large.
  Result<std::optional<Bytes>> take(BytesView& in);
  /// Of the request that is incomplete.
  size_t held_bytes() const { return packed_.size(); }

 private:
  Status begin_request(BytesView line);
  Status begin_argument(BytesView line);

  Bytes packed_;
  uint64_t arguments_left_ = 0;  // whose heads have not come
  uint64_t bytes_left_ = 0;      // of the present argument, with its CRLF
};

}  // namespace asterism::keys::resp
