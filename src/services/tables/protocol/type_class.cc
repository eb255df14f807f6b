#include "services/tables/protocol/type_class.h"

#include <algorithm>
#include <charconv>

#include "engine/base/assert.h"
#include "services/tables/language/literal.h"

namespace asterism::cql::wire {

using tables::DataType;
using tables::TypeKind;

namespace {

constexpr std::string_view class_package = "org.apache.cassandra.db.marshal.";

struct TypeClass {
  TypeKind kind;
  std::string_view name;
};
constexpr TypeClass type_classes[] = {
    {TypeKind::ascii, "AsciiType"},
    {TypeKind::bigint, "LongType"},
    {TypeKind::blob, "BytesType"},
    {TypeKind::boolean, "BooleanType"},
    {TypeKind::counter, "CounterColumnType"},
    {TypeKind::date, "SimpleDateType"},
    {TypeKind::decimal, "DecimalType"},
    {TypeKind::double_, "DoubleType"},
    {TypeKind::duration, "DurationType"},
    {TypeKind::float_, "FloatType"},
    {TypeKind::inet, "InetAddressType"},
    {TypeKind::int_, "Int32Type"},
    {TypeKind::smallint, "ShortType"},
    {TypeKind::text, "UTF8Type"},
    {TypeKind::time, "TimeType"},
    {TypeKind::timestamp, "TimestampType"},
    {TypeKind::timeuuid, "TimeUUIDType"},
    {TypeKind::tinyint, "ByteType"},
    {TypeKind::uuid, "UUIDType"},
    {TypeKind::varint, "IntegerType"},
    {TypeKind::list, "ListType"},
    {TypeKind::set, "SetType"},
    {TypeKind::map, "MapType"},
    {TypeKind::tuple, "TupleType"},
    {TypeKind::udt, "UserType"},
    {TypeKind::vector, "VectorType"},
};

class ClassParser {
 public:
  explicit ClassParser(std::string_view text) : rest_(text) {}

  Result<DataType> whole() {
    TRY(DataType type, one(1));
    if (!rest_.empty() || type.depth() > tables::max_type_depth) return unknown();
    return type;
  }

 private:
  Result<DataType> one(int depth) {
    std::string_view name = word();
    // FrozenType may enclose each level.
    if (depth > 2 * tables::max_type_depth || !name.starts_with(class_package)) return unknown();
    name.remove_prefix(class_package.size());
    const TypeClass* found = std::ranges::find(type_classes, name, &TypeClass::name);
    const bool known = found != std::end(type_classes);
    if (known && found->kind < TypeKind::list) return DataType(found->kind);
    if (!known && name != "FrozenType") return unknown();
    TRY_STATUS(expect('('));
    TRY(const DataType type, known ? with_parameters(found->kind, depth + 1) : one(depth + 1));
    TRY_STATUS(expect(')'));
    return type.freeze();
  }

  Result<DataType> with_parameters(TypeKind kind, int depth) {
    if (kind == TypeKind::vector) return vector(depth);
    if (kind == TypeKind::udt) return user_type(depth);
    std::vector<DataType> parts;
    do {
      TRY(DataType part, one(depth));
      parts.push_back(std::move(part));
    } while (accept(','));
    if (kind == TypeKind::tuple) return DataType::tuple(std::move(parts));
    if (parts.size() != (kind == TypeKind::map ? 2 : 1)) return unknown();
    if (kind == TypeKind::map) return DataType::map(parts[0], parts[1]);
    return kind == TypeKind::set ? DataType::set(parts[0]) : DataType::list(parts[0]);
  }

  Result<DataType> vector(int depth) {
    TRY(const DataType element, one(depth));
    TRY_STATUS(expect(','));
    const std::string_view digits = word();
    int64_t dimension = 0;
    if (std::from_chars(digits.begin(), digits.end(), dimension).ptr != digits.end()) return unknown();
    return DataType::vector(element, dimension);
  }

  Result<DataType> user_type(int depth) {
    tables::UserTypeNames names;
    names.keyspace = word();
    TRY_STATUS(expect(','));
    TRY(names.name, from_text(TypeKind::blob, word()));
    std::vector<DataType> fields;
    while (accept(',')) {
      TRY(Bytes name, from_text(TypeKind::blob, word()));
      TRY_STATUS(expect(':'));
      TRY(DataType field, one(depth));
      names.fields.push_back(std::move(name));
      fields.push_back(std::move(field));
    }
    if (fields.empty()) return unknown();
    return DataType::user(std::move(names), std::move(fields));
  }

  void skip_spaces() {
    while (rest_.starts_with(' ')) rest_.remove_prefix(1);
  }
  std::string_view word() {
    skip_spaces();
    const std::string_view found = rest_.substr(0, rest_.find_first_of(" (),:"));
    rest_.remove_prefix(found.size());
    return found;
  }
  bool accept(char c) {
    skip_spaces();
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  Status expect(char c) {
    if (accept(c)) return {};
    return unknown();
  }
  static std::unexpected<Error> unknown() { return fail(ErrorCode::unsupported, "a custom type of an unknown class"); }

  std::string_view rest_;
};

}  // namespace

/// Without FrozenType, which gocql does not know. The parts of a vector are frozen in any case.
std::string class_of_type(const DataType& type) {
  const TypeClass* found = std::ranges::find(type_classes, type.kind(), &TypeClass::kind);
  ASSERT(found != std::end(type_classes));
  std::string name = fmt::format("{}{}", class_package, found->name);
  if (type.arguments().empty()) return name;
  if (type.is_vector()) return fmt::format("{}({} , {})", name, class_of_type(type.element()), type.dimension());
  std::vector<std::string> parameters;
  if (type.is_user_type()) parameters = {type.names().keyspace, to_hex(type.names().name)};
  for (size_t i = 0; i < type.arguments().size(); ++i) {
    const std::string label = type.is_user_type() ? to_hex(type.names().fields[i]) + ":" : "";
    parameters.push_back(label + class_of_type(type.arguments()[i]));
  }
  return fmt::format("{}({})", name, fmt::join(parameters, ","));
}

Result<DataType> type_of_class(std::string_view text) { return ClassParser(text).whole(); }

}  // namespace asterism::cql::wire
