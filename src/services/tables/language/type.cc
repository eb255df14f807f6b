#include "services/tables/language/type.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "engine/base/assert.h"
#include "services/tables/language/lexer.h"
#include "services/tables/language/parser.h"

namespace asterism::tables {

namespace {

struct KindInfo {
  TypeKind kind;
  std::string_view name;
  uint16_t protocol_id;
};

constexpr std::array<KindInfo, 26> kinds = {{
    {TypeKind::ascii, "ascii", 0x01},       {TypeKind::bigint, "bigint", 0x02},
    {TypeKind::blob, "blob", 0x03},         {TypeKind::boolean, "boolean", 0x04},
    {TypeKind::counter, "counter", 0x05},   {TypeKind::date, "date", 0x11},
    {TypeKind::decimal, "decimal", 0x06},   {TypeKind::double_, "double", 0x07},
    {TypeKind::duration, "duration", 0x15}, {TypeKind::float_, "float", 0x08},
    {TypeKind::inet, "inet", 0x10},         {TypeKind::int_, "int", 0x09},
    {TypeKind::smallint, "smallint", 0x13}, {TypeKind::text, "text", 0x0d},
    {TypeKind::time, "time", 0x12},         {TypeKind::timestamp, "timestamp", 0x0b},
    {TypeKind::timeuuid, "timeuuid", 0x0f}, {TypeKind::tinyint, "tinyint", 0x14},
    {TypeKind::uuid, "uuid", 0x0c},         {TypeKind::varint, "varint", 0x0e},
    {TypeKind::list, "list", 0x20},         {TypeKind::set, "set", 0x22},
    {TypeKind::map, "map", 0x21},           {TypeKind::tuple, "tuple", 0x31},
    {TypeKind::udt, "user type", 0x30},     {TypeKind::vector, "vector", 0x00},
}};

constexpr bool kinds_are_in_order() {
  for (size_t i = 0; i < kinds.size(); ++i) {
    if (static_cast<size_t>(kinds[i].kind) != i) return false;
  }
  return true;
}
static_assert(kinds_are_in_order());

bool takes_arguments(TypeKind kind) { return kind >= TypeKind::list; }

/// Null if `name` is no built-in type.
const KindInfo* find_kind(std::string_view name) {
  const auto* info = std::ranges::find(kinds, name == "varchar" ? "text" : name, &KindInfo::name);
  return info == kinds.end() ? nullptr : info;
}

std::string quote_type_name(const std::string& name) {
  if (name == "vector") return name;  // not reserved, and stored without quotes by earlier releases
  if (find_kind(name) != nullptr || name == "frozen") return '"' + name + '"';
  return cql::quote_identifier(name);
}

/// Reads the CQL spelling of a type.
class TypeParser {
 public:
  TypeParser(std::string_view text, const UserTypes* user_types)
      : lexer_(text), token_(lexer_.next()), whole_(text), user_types_(user_types) {}

  Result<DataType> whole() {
    TRY(DataType type, one(1));
    if (token_.kind != cql::Token::Kind::end) return fail(ErrorCode::invalid_argument, "Unknown type {}", whole_);
    return type;
  }

 private:
  Result<DataType> one(int depth) {
    if (depth > max_type_depth) {
      return fail(ErrorCode::too_large, "Types may not nest deeper than {} levels", max_type_depth);
    }
    const bool quoted = token_.kind == cql::Token::Kind::quoted;
    TRY(const std::string name, word());
    if (accept('.')) return qualified_user_type(name);
    if (quoted) return user_type(name);
    const KindInfo* info = find_kind(name);
    if (info != nullptr && !takes_arguments(info->kind)) return DataType(info->kind);
    if (name == "vector" && accept('<')) return vector(depth);
    if (info != nullptr && token_.is('<')) return with_arguments(info->kind, depth);
    if (name == "frozen" && token_.is('<')) return frozen(depth);
    return user_type(name);
  }

  Result<DataType> user_type(const std::string& name) const {
    if (user_types_ != nullptr && user_types_->contains(name)) return user_types_->at(name);
    return fail(ErrorCode::invalid_argument, "Unknown type {}", whole_);
  }

  Result<DataType> qualified_user_type(const std::string& keyspace) {
    TRY(const std::string name, word());
    auto type = user_type(name);
    if (type && type->names().keyspace == keyspace) return type;
    return fail(ErrorCode::invalid_argument,
                "Unknown type {}.{}; user types can only be used in the keyspace they are defined in", keyspace, name);
  }

  Result<DataType> frozen(int depth) {
    TRY_STATUS(expect('<'));
    TRY(DataType inner, one(depth + 1));
    TRY_STATUS(expect('>'));
    if (inner.arguments().empty()) {
      return fail(ErrorCode::invalid_argument,
                  "frozen<> is only allowed on collections, tuples, and user-defined types (got {})",
                  inner.to_string());
    }
    if (inner.kind() == TypeKind::tuple) return inner;
    return inner.freeze();
  }

  Result<DataType> vector(int depth) {
    TRY(const DataType element, one(depth + 1));
    TRY_STATUS(expect(','));
    const cql::Token number = std::exchange(token_, lexer_.next());
    if (number.kind != cql::Token::Kind::integer) return fail(ErrorCode::invalid_argument, "Unknown type {}", whole_);
    int64_t dimension = INT64_MAX;  // stays if the number is out of range
    std::from_chars(number.text.begin(), number.text.end(), dimension);
    TRY_STATUS(expect('>'));
    return DataType::vector(element, dimension);
  }

  Result<DataType> with_arguments(TypeKind kind, int depth) {
    TRY_STATUS(expect('<'));
    std::vector<DataType> arguments;
    do {
      TRY(DataType argument, one(depth + 1));
      arguments.push_back(std::move(argument));
      if (arguments.size() > 4096) return fail(ErrorCode::too_large, "Too many fields in type {}", whole_);
    } while (accept(','));
    TRY_STATUS(expect('>'));
    size_t expected = kind == TypeKind::map ? 2 : kind == TypeKind::tuple ? arguments.size() : 1;
    if (arguments.size() != expected) return fail(ErrorCode::invalid_argument, "Unknown type {}", whole_);
    for (const DataType& argument : arguments) {
      if (argument.kind() == TypeKind::counter) {
        return fail(ErrorCode::invalid_argument, "Counters are not allowed inside {}",
                    kind == TypeKind::tuple ? "tuples" : "collections");
      }
    }
    if (kind == TypeKind::tuple) return DataType::tuple(std::move(arguments));
    if (kind == TypeKind::map) {
      if (arguments[0].mentions(TypeKind::duration)) {
        return fail(ErrorCode::invalid_argument, "Durations are not allowed as map keys: {}", whole_);
      }
      return DataType::map(std::move(arguments[0]), std::move(arguments[1]));
    }
    if (kind == TypeKind::set) {
      if (arguments[0].mentions(TypeKind::duration)) {
        return fail(ErrorCode::invalid_argument, "Durations are not allowed inside sets: {}", whole_);
      }
      return DataType::set(std::move(arguments[0]));
    }
    return DataType::list(std::move(arguments[0]));
  }

  Result<std::string> word() {
    if (token_.kind != cql::Token::Kind::word && token_.kind != cql::Token::Kind::quoted)
      return fail(ErrorCode::invalid_argument, "Unknown type {}", whole_);
    return std::exchange(token_, lexer_.next()).content();
  }
  bool accept(char c) {
    if (!token_.is(c)) return false;
    token_ = lexer_.next();
    return true;
  }
  Status expect(char c) {
    if (accept(c)) return {};
    return fail(ErrorCode::invalid_argument, "Unknown type {}", whole_);
  }

  cql::Lexer lexer_;
  cql::Token token_;
  std::string_view whole_;
  const UserTypes* user_types_;
};

/// Finds an unfrozen collection or user-defined type inside a collection that stays unfrozen.
const DataType* unfrozen_inside(const DataType& type) {
  if (!type.is_collection() || type.frozen()) return nullptr;
  for (const DataType& argument : type.arguments()) {
    if (argument.is_multi_cell()) return &argument;
  }
  return nullptr;
}

std::unexpected<Error> too_many_scalars() {
  return fail(ErrorCode::too_large, "A type with vectors may not have more than {} elements", max_vector_scalars);
}

}  // namespace

std::string_view to_string(TypeKind kind) { return kinds[static_cast<size_t>(kind)].name; }
uint16_t protocol_id(TypeKind kind) { return kinds[static_cast<size_t>(kind)].protocol_id; }

DataType::DataType(TypeKind kind) : kind_(kind) { ASSERT(!takes_arguments(kind)); }

DataType::DataType(TypeKind kind, bool frozen, std::vector<DataType> arguments, UserTypeNames names, uint32_t dimension)
    : kind_(kind), frozen_(frozen) {
  static_assert(kinds.size() <= 8 * sizeof(Parts::kinds));
  auto parts = std::make_shared<Parts>();
  parts->kinds = bit_of(kind);
  for (const DataType& argument : arguments) {
    parts->kinds |= argument.parts_ ? argument.parts_->kinds : bit_of(argument.kind_);
    parts->depth = std::max(parts->depth, argument.depth() + 1);
    parts->expanded_bytes += argument.expanded_bytes();
    parts->scalars += argument.scalars() * std::max(dimension, 1U);
  }
  parts->expanded_bytes += names.keyspace.size() + names.name.size();
  for (const std::string& field : names.fields) parts->expanded_bytes += field.size();
  parts->arguments = std::move(arguments);
  parts->names = std::move(names);
  parts->dimension = dimension;
  parts_ = std::move(parts);
}

DataType DataType::list(DataType element, bool frozen) {
  DataType type(TypeKind::list, false, {std::move(element)});
  return frozen ? type.freeze() : type;
}

DataType DataType::set(DataType element, bool frozen) {
  DataType type(TypeKind::set, false, {std::move(element)});
  return frozen ? type.freeze() : type;
}

DataType DataType::map(DataType key, DataType value, bool frozen) {
  DataType type(TypeKind::map, false, {std::move(key), std::move(value)});
  return frozen ? type.freeze() : type;
}

DataType DataType::tuple(std::vector<DataType> fields) {
  ASSERT(!fields.empty());
  for (DataType& field : fields) field = field.freeze();
  return DataType(TypeKind::tuple, true, std::move(fields));
}

Result<DataType> DataType::vector(const DataType& element, int64_t dimension) {
  if (dimension <= 0)
    return fail(ErrorCode::invalid_argument, "vectors may only have positive dimensions; given {}", dimension);
  if (element.kind() == TypeKind::counter)
    return fail(ErrorCode::invalid_argument, "Counters are not allowed inside vectors");
  if (std::cmp_greater(dimension, max_vector_scalars / element.scalars())) return too_many_scalars();
  if (element.expanded_bytes() > max_vector_element_type_bytes)
    return fail(ErrorCode::too_large, "The element type of a vector would expand to {} bytes, above the limit of {}",
                element.expanded_bytes(), max_vector_element_type_bytes);
  return DataType(TypeKind::vector, true, {element.freeze()}, {}, static_cast<uint32_t>(dimension));
}

DataType DataType::user(UserTypeNames names, std::vector<DataType> fields) {
  ASSERT(!fields.empty() && fields.size() == names.fields.size());
  return DataType(TypeKind::udt, false, std::move(fields), std::move(names));
}

Result<DataType> DataType::parse(std::string_view text, const UserTypes* user_types) {
  TRY(DataType type, TypeParser(text, user_types).whole());
  if (const DataType* inner = unfrozen_inside(type)) {
    return fail(ErrorCode::invalid_argument, "Non-frozen {} are not allowed inside collections: {}",
                inner->is_user_type() ? "UDTs" : "collections", inner->to_string());
  }
  if (type.mentions(TypeKind::udt) || type.mentions(TypeKind::vector)) TRY_STATUS(check_expansion(type));
  return type;
}

DataType DataType::freeze() const {
  if (!is_multi_cell()) return *this;
  if (is_user_type()) {
    DataType frozen = *this;
    frozen.frozen_ = true;
    return frozen;
  }
  std::vector<DataType> inner;
  inner.reserve(arguments().size());
  for (const DataType& argument : arguments()) inner.push_back(argument.freeze());
  return DataType(kind_, true, std::move(inner));
}

std::optional<size_t> DataType::find_field(std::string_view name) const {
  const std::vector<std::string>& fields = names().fields;
  const auto found = std::ranges::find(fields, name);
  if (found == fields.end()) return std::nullopt;
  return static_cast<size_t>(found - fields.begin());
}

std::string DataType::to_string() const {
  std::string text(tables::to_string(kind_));
  if (!parts_) return text;
  if (is_vector()) return fmt::format("vector<{}, {}>", element().to_string(), dimension());
  if (is_user_type()) {
    text = quote_type_name(names().name);
  } else {
    text += '<';
    for (size_t i = 0; i < arguments().size(); ++i) {
      if (i > 0) text += ", ";
      text += arguments()[i].to_string();
    }
    text += '>';
  }
  return frozen_ ? "frozen<" + text + ">" : text;
}

bool operator==(const DataType& a, const DataType& b) {
  if (a.kind_ != b.kind_ || a.frozen_ != b.frozen_) return false;
  if (a.parts_ == b.parts_) return true;
  return a.dimension() == b.dimension() && a.names() == b.names() && std::ranges::equal(a.arguments(), b.arguments());
}

Status check_expansion(const DataType& type) {
  if (type.depth() > max_type_depth)
    return fail(ErrorCode::too_large, "Types may not nest deeper than {} levels", max_type_depth);
  if (type.expanded_bytes() > max_expanded_type_bytes)
    return fail(ErrorCode::too_large, "A type would expand to {} bytes, above the limit of {}", type.expanded_bytes(),
                max_expanded_type_bytes);
  if (type.scalars() > max_vector_scalars) return too_many_scalars();
  return {};
}

}  // namespace asterism::tables
