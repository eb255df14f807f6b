// Objects of JSON one after the other: a line each, or elements of an array, which may take several lines. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "engine/base/bytes.h"

namespace asterism {

class JsonReader {
 public:
  static constexpr size_t record_bytes_max = 16 << 20;

  /// `lines`: each line is a record, whatever it holds. Otherwise brackets, braces and quotes say where one ends.
  explicit JsonReader(bool lines = true) : lines_(lines) {}

  enum class Found : uint8_t { record, bad, nothing };
  /// The record at the buffer's begin. `nothing`: it is not whole, which with `last` means that there is none.
  Found take(BytesView data, bool last);

  /// The latest record, until the buffer changes; after `bad` what is wrong with it too.
  BytesView text() const { return text_; }
  const std::string& reason() const { return reason_; }
  /// Bytes that belong to what was found, and to what separates it from others in front of it; those alone with
  /// `nothing`.
  size_t consumed() const { return consumed_; }
  uint64_t line() const { return record_line_; }
  uint64_t next_line() const { return next_line_; }
  void set_next_line(uint64_t line) { next_line_ = line; }

 private:
  Found take_line(BytesView rest, bool last);
  Found take_element(BytesView rest, bool last);
  Found bad(BytesView text, std::string reason);
  void count(BytesView text);

  bool lines_;
  bool open_ = false;  // an array is
  BytesView text_;
  std::string reason_;
  size_t consumed_ = 0;
  uint64_t record_line_ = 1, next_line_ = 1;
};

/// "orders.jsonl", "orders.NDJSON".
bool is_json_lines_name(std::string_view file);
/// Whether each object of the text that begins so is a line of its own.
bool is_json_lines(BytesView begin);

}  // namespace asterism
