// Writes replies in RESP2 or RESP3. Pure.
#pragma once

#include "engine/base/bytes.h"

namespace asterism::keys::resp {

/// The numbers are stored.
enum class Protocol : uint8_t { resp2 = 2, resp3 = 3 };

/// As Redis 7.0 prints a score: "1.5", "3", "inf", 17 digits at most.
std::string format_double(double number);

/// Appends to a buffer that must outlive it. A type that RESP2 lacks is written as Redis writes it there.
class Reply {
 public:
  Reply(Bytes& out, Protocol protocol) : out_(out), protocol_(protocol) {}

  Protocol protocol() const { return protocol_; }
  bool is_resp3() const { return protocol_ == Protocol::resp3; }
  Bytes& buffer() { return out_; }

  void ok() { out_.append("+OK\r\n"); }
  /// Line breaks become spaces, in errors too.
  void status(BytesView text) { line('+', text); }
  /// The text begins with its code: "ERR syntax error".
  void error(BytesView text) { line('-', text); }
  void integer(int64_t number) { head(':', number); }
  void count(uint64_t number) { integer(static_cast<int64_t>(number)); }
  void bulk(BytesView bytes);
  void real(double number);
  void boolean(bool value);
  void big_number(BytesView digits);
  /// `format` has three letters.
  void verbatim(BytesView text, BytesView format = "txt");
  void null() { out_.append(is_resp3() ? "_\r\n" : "$-1\r\n"); }
  void null_array() { out_.append(is_resp3() ? "_\r\n" : "*-1\r\n"); }

  // The elements follow.

  void array(uint64_t size) { head('*', static_cast<int64_t>(size)); }
  void set(uint64_t size) { head(is_resp3() ? '~' : '*', static_cast<int64_t>(size)); }
  void push(uint64_t size) { head(is_resp3() ? '>' : '*', static_cast<int64_t>(size)); }
  void map(uint64_t pairs) { is_resp3() ? head('%', static_cast<int64_t>(pairs)) : array(2 * pairs); }

  // For what is known only after the elements behind it were written. `at` was the buffer's size before them.

  void insert_array(size_t at, uint64_t size);
  void insert_bulk(size_t at, BytesView bytes);

 private:
  void head(char type, int64_t number);
  void line(char type, BytesView text);
  void sized(char type, BytesView prefix, BytesView bytes);

  Bytes& out_;
  Protocol protocol_;
};

}  // namespace asterism::keys::resp
