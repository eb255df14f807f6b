// JSON documents as values of Boost.JSON and as text. Objects keep the order of their members. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <optional>

#include "services/keys/store/budget.h"

namespace asterism::keys::documents {

using Value = boost::json::value;

/// Of arrays and objects within each other.
inline constexpr size_t depth_max = 128;

/// As JSON.TYPE answers.
BytesView type_of(const Value& value);
/// 0 unless it is an array or an object.
size_t child_count(const Value& value);
/// Whether the value may lie within so many arrays and objects. Errors: invalid_argument, as an error reply.
Status check_depth(const Value& value, size_t depth);

// Errors of all calls below: those of the budget.

/// A number is an integer if it has neither a point nor an exponent and fits 64 bits, and otherwise the nearest double.
/// Errors also: invalid_argument, with the text of an error reply.
Result<Value> parse(BytesView text, Budget& budget);
/// An integer differs from any double. The order of an object's members does not matter.
Result<bool> are_equal(const Value& one, const Value& other, Budget& budget);

/// The options of JSON.GET.
struct Spacing {
  BytesView indent{}, newline{}, space{};
};

class Writer {
 public:
  /// The budget and the spacing's texts must outlive it.
  explicit Writer(Budget& budget, Spacing spacing = {}) : budget_(budget), spacing_(spacing) {}

  Status write(const Value& value);

  // For an array or object that is no Value: open(); next() and a value for each member; close().

  void open(char bracket);
  /// With the name of an object's member.
  Status next(std::optional<BytesView> name = std::nullopt);
  Status close(char bracket);

  Bytes text;

 private:
  Status break_line();
  Status append(BytesView piece);

  Budget& budget_;
  const Spacing spacing_;
  size_t depth_ = 0, held_bytes_ = 0;
  bool has_member_ = false;  // of the innermost open array or object
};

/// Without spaces.
Result<Bytes> text_of(const Value& value, Budget& budget);

}  // namespace asterism::keys::documents
