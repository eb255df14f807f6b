// The field tables of AMQP 0-9-1, with RabbitMQ's type letters: headers of messages, and arguments. Pure.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::queues {

/// Keeps its encoding, so that it reaches a consumer as it was published. An accessor of another type yields nothing.
struct Field {
  char type = 'V';
  Bytes content{};  // without type and length

  static Field of_text(BytesView text) { return {.type = 'S', .content = Bytes(text)}; }
  static Field of_flag(bool flag) { return {.type = 't', .content = Bytes(1, flag ? '\1' : '\0')}; }
  static Field of_integer(int64_t number);
  static Field of_real(double number);
  static Field of_time(uint64_t seconds);
  static Field of_array(const std::vector<Field>& items);

  bool is_void() const { return type == 'V'; }
  std::optional<BytesView> text() const;
  std::optional<bool> flag() const;
  /// Also of a timestamp.
  std::optional<int64_t> integer() const;
  /// Of a float, a double or a decimal.
  std::optional<double> real() const;
  std::vector<Field> items() const;

  /// Integers of different widths are equal if their values are.
  bool operator==(const Field& other) const;
};

struct FieldTable {
  static constexpr size_t depth_max = 32;

  std::vector<std::pair<Bytes, Field>> entries{};

  /// `bytes`: without the table's length. Errors: corrupt.
  static Result<FieldTable> decode(BytesView bytes);
  /// Empty unless the field is a table.
  static FieldTable in(const Field& field);
  Bytes encode() const;
  Field as_field() const { return {.type = 'F', .content = encode()}; }

  /// The first of that name, or null.
  const Field* find(BytesView name) const;
  /// Empty if there is no such text.
  BytesView text(BytesView name) const;
  /// The name has at most 255 bytes.
  void set(BytesView name, Field value);
  void erase(BytesView name);
  void sort();
};

}  // namespace asterism::queues
