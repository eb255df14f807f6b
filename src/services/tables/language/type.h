// CQL data types and what the store must know of their values: whether bytes are a value of the type, how two values
// compare, and how a value becomes part of a storage key.
//
// A value is the serialized form of the CQL binary protocol v4/v5 section 6: no length in front; elements of
// collections and tuples carry a 4-byte length, -1 standing for null. A null value of a column is absent bytes and
// never reaches these functions; the empty byte string is a value of most types, as in Cassandra.
#pragma once

#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::tables {

enum class TypeKind : uint8_t {
  ascii,
  bigint,
  blob,
  boolean,
  counter,
  date,
  decimal,
  double_,
  duration,
  float_,
  inet,
  int_,
  smallint,
  text,
  time,
  timestamp,
  timeuuid,
  tinyint,
  uuid,
  varint,
  list,
  set,
  map,
  tuple,
  udt,  // user-defined
  vector,
};

/// The word CQL uses, such as "bigint" or "text".
std::string_view to_string(TypeKind kind);

/// The [option] id of CQL binary protocol section 4.2.5.2. text is 0x000D (varchar), a vector 0 (custom).
uint16_t protocol_id(TypeKind kind);

/// How deep types may nest: list<list<int>> has depth 3. parse() refuses more.
inline constexpr int max_type_depth = 32;

/// Largest DataType::expanded_bytes() of a type that is or contains a user-defined type. parse() refuses more.
inline constexpr size_t max_expanded_type_bytes = 64 << 10;

/// Largest DataType::scalars() of a type that is or contains a vector.
inline constexpr size_t max_vector_scalars = 64 << 10;
/// Largest DataType::expanded_bytes() of a vector's element: the name of its class must fit a string of the protocol.
inline constexpr size_t max_vector_element_type_bytes = 4 << 10;

/// Longest unscaled value of a varint or decimal, so that no conversion takes longer than a few milliseconds.
inline constexpr size_t max_number_size_bytes = 4096;

class DataType;
/// The user-defined types of one keyspace by name, not frozen.
using UserTypes = std::map<std::string, DataType, std::less<>>;

struct UserTypeNames {
  std::string keyspace, name;
  std::vector<std::string> fields;
  bool operator==(const UserTypeNames&) const = default;
};

/// A type. Copies share the type's arguments; equality is structural. Keeps the two rules of Cassandra: whatever is
/// inside a frozen type is itself frozen, and tuples and vectors are always frozen.
/// The fields of a user-defined type stay as they were declared, but each is stored as one value.
class DataType {
 public:
  /// text
  DataType() = default;
  /// A type without arguments; ASSERTs that `kind` is not a collection or a tuple.
  DataType(TypeKind kind);  // NOLINT: int_ is a type wherever a type is wanted

  static DataType list(DataType element, bool frozen = false);
  static DataType set(DataType element, bool frozen = false);
  static DataType map(DataType key, DataType value, bool frozen = false);
  static DataType tuple(std::vector<DataType> fields);
  /// Errors: invalid_argument (no positive dimension, counters), too_large (the limits above).
  static Result<DataType> vector(const DataType& element, int64_t dimension);
  /// Not frozen. ASSERTs that there are fields, each with a name.
  static DataType user(UserTypeNames names, std::vector<DataType> fields);

  /// From CQL, such as "map<text, frozen<list<int>>>". Keywords fold case; varchar means text. Refuses what Cassandra
  /// refuses: unfrozen collections within collections, counters and durations in the wrong places.
  static Result<DataType> parse(std::string_view text, const UserTypes* user_types = nullptr);

  TypeKind kind() const { return kind_; }
  bool frozen() const { return frozen_; }
  bool is_collection() const { return kind_ == TypeKind::list || kind_ == TypeKind::set || kind_ == TypeKind::map; }
  bool is_user_type() const { return kind_ == TypeKind::udt; }
  bool is_vector() const { return kind_ == TypeKind::vector; }
  /// Tuples and user-defined types, whose values have the same form. Fields that a value lacks at its end are null.
  bool has_fields() const { return kind_ == TypeKind::tuple || is_user_type(); }
  /// A collection or user-defined type whose elements or fields are cells of their own.
  bool is_multi_cell() const { return kind_ >= TypeKind::list && !frozen_; }
  /// list, set, vector: the element; map: key, value; tuple, udt: the fields; otherwise empty.
  std::span<const DataType> arguments() const {
    return parts_ ? std::span<const DataType>(parts_->arguments) : std::span<const DataType>();
  }
  const DataType& element() const { return parts_->arguments[0]; }
  const DataType& key() const { return parts_->arguments[0]; }
  const DataType& value() const { return parts_->arguments[1]; }
  /// The number of elements of a vector; 0 for other types.
  uint32_t dimension() const { return parts_ ? parts_->dimension : 0; }
  /// Of a user-defined type only.
  const UserTypeNames& names() const { return parts_->names; }
  std::optional<size_t> find_field(std::string_view name) const;

  /// 1 for a type without arguments.
  int depth() const { return parts_ ? parts_->depth : 1; }
  /// The size with every nested type written out, as in result metadata: 8 bytes for each type, and all names.
  size_t expanded_bytes() const { return parts_ ? parts_->expanded_bytes : bytes_per_type; }
  /// The number of scalars in a value that has no nulls, and one entry in each collection.
  size_t scalars() const { return parts_ ? parts_->scalars : 1; }

  /// The same type within frozen<>; types without arguments stay as they are.
  DataType freeze() const;
  /// True if `kind` appears anywhere in the type.
  bool mentions(TypeKind kind) const { return kind_ == kind || (parts_ && (parts_->kinds & bit_of(kind)) != 0); }

  /// As in system_schema.columns.type: "map<text, frozen<list<int>>>", "frozen<tuple<int, text>>".
  std::string to_string() const;

  friend bool operator==(const DataType& a, const DataType& b);

 private:
  static constexpr size_t bytes_per_type = 8;
  struct Parts {
    std::vector<DataType> arguments;
    uint32_t kinds = 0;  // bit_of() each kind in the type, however deep
    int depth = 1;
    size_t expanded_bytes = bytes_per_type;
    UserTypeNames names;
    uint32_t dimension = 0;
    size_t scalars = 0;
  };

  DataType(TypeKind kind, bool frozen, std::vector<DataType> arguments, UserTypeNames names = {},
           uint32_t dimension = 0);
  static uint32_t bit_of(TypeKind kind) { return 1U << static_cast<unsigned>(kind); }

  TypeKind kind_ = TypeKind::text;
  bool frozen_ = false;
  std::shared_ptr<const Parts> parts_;
};

/// Errors: too_large, beyond max_type_depth, max_expanded_type_bytes or max_vector_scalars.
Status check_expansion(const DataType& type);

/// True where the empty byte string is a value of the type although it encodes none, as for int; text and blob too.
bool allows_empty(TypeKind kind);

/// Whether `value` is a well-formed value of `type`. The message is Cassandra's ("Expected 4 or 0 byte int (3)").
Status validate(const DataType& type, BytesView value);

/// The value with every set and map in it, however deep, sorted by compare() and without duplicates (of a map's equal
/// keys the last one stays), and varints in their shortest form: what the store keeps of a set or map that a client
/// sent. `value` must be valid.
Bytes normalize(const DataType& type, BytesView value);

/// Whether equal values have several spellings that clients can tell apart, as the decimals 1.5 and 1.50: the store
/// keeps each as it was written.
inline bool has_spellings(const DataType& type) { return type.mentions(TypeKind::decimal); }

/// Cassandra's order: <0, 0 or >0. Both values must have passed validate(). Empty sorts first. Values that
/// compare equal may differ in bytes: decimal 1.0 and 1.00, varint with spare sign bytes, NaNs, booleans other than
/// 0/1.
int compare(const DataType& type, BytesView a, BytesView b);

/// Appends an encoding of `value` whose byte order is compare()'s order, or its reverse if `descending`. No encoding is
/// the prefix of another of the same type, so encodings can be put one behind the other. Values that compare equal
/// have equal encodings, since they name the same row: what is kept is the order's value, not its spelling. `value`
/// must have passed validate(); otherwise the encoding is meaningless, but memory-safe.
void encode_ordered(const DataType& type, BytesView value, bool descending, Bytes& out);

/// Takes one encoding off `in`, and makes `out` the value: exactly what was encoded, except that values that have
/// several spellings come back in one (decimal without trailing zeros behind the point, shortest varint, boolean 1,
/// the canonical NaN, tuples with all fields spelled out, user-defined types without null fields at their end).
Status decode_ordered(const DataType& type, ByteReader& in, bool descending, Bytes& out);

}  // namespace asterism::tables
