#include "services/databases/feed/table_description.h"

#include <boost/json.hpp>

#include "engine/base/contains.h"
#include "engine/base/hash.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

/// The user's own functions and operators may have made the answer, so any member may be absent or of another kind.
const boost::json::value& described(const boost::json::value& object, std::string_view name) {
  static const boost::json::value absent;
  const boost::json::value* found = object.is_object() ? object.get_object().if_contains(name) : nullptr;
  return found != nullptr ? *found : absent;
}

std::string described_text(const boost::json::value& object, std::string_view name, std::string_view otherwise = "") {
  const boost::json::value& value = described(object, name);
  return std::string(value.is_string() ? std::string_view(value.get_string()) : otherwise);
}

std::span<const boost::json::value> described_list(const boost::json::value& object, std::string_view name) {
  const boost::json::array* list = described(object, name).if_array();
  if (list == nullptr) return {};
  return {list->data(), list->size()};
}

std::vector<std::string> described_texts(const boost::json::value& object, std::string_view name) {
  std::vector<std::string> texts;
  for (const boost::json::value& each : described_list(object, name))
    if (each.is_string()) texts.emplace_back(each.get_string());
  return texts;
}

std::string_view element_type_of(const FeedShape::Column& column) {
  return std::string_view(column.type).substr(column.type.starts_with('_') ? 1 : 0);
}

/// A type that is not named here is taken to differ from its text in every way.
FeedShape::Column shape_of_column(const boost::json::value& facts) {
  static constexpr std::string_view strings[] = {"text", "varchar", "bpchar", "name"};
  static constexpr std::string_view locales_of_bytes[] = {"C", "POSIX", "C.UTF-8", "C.utf8"};
  static constexpr std::string_view sorted_as_text[] = {"bool", "uuid", "time", "macaddr", "macaddr8", "bit", "varbit"};
  static constexpr std::string_view with_one_text[] = {"int2",
                                                       "int4",
                                                       "int8",
                                                       "oid",
                                                       "date",
                                                       "timestamp",
                                                       "timestamptz",
                                                       "timetz",
                                                       "bytea",
                                                       "char",
                                                       "money",
                                                       "inet",
                                                       "cidr",
                                                       "pg_lsn",
                                                       "tid",
                                                       "xid",
                                                       "xid8",
                                                       "cid",
                                                       "tsvector",
                                                       "oidvector",
                                                       "int2vector",
                                                       "int4range",
                                                       "int8range",
                                                       "daterange",
                                                       "tsrange",
                                                       "tstzrange",
                                                       "int4multirange",
                                                       "int8multirange",
                                                       "datemultirange",
                                                       "tsmultirange",
                                                       "tstzmultirange"};
  FeedShape::Column column{.name = described_text(facts, "name"), .type = described_text(facts, "type")};
  if (const int64_t* modifier = described(facts, "modifier").if_int64())
    column.modifier = static_cast<int32_t>(*modifier);
  const std::string_view type = element_type_of(column);
  if (contains(strings, type)) {
    column.keeps_equality = described(facts, "is_inexact") != true;
    column.keeps_order = contains(locales_of_bytes, described_text(facts, "locale"));
    if (column.type != "_bpchar") return column;
    // The elements of an array keep their padding, which PostgreSQL does not compare.
    column.is_string = column.keeps_order = false;
    column.keeps_equality &= column.modifier >= 0;
    return column;
  }
  const bool is_enum = described(facts, "is_enum") == true;
  column.is_string = is_enum || type == "citext";
  column.keeps_order = contains(sorted_as_text, type);
  column.keeps_equality = is_enum || column.keeps_order || contains(with_one_text, type);
  return column;
}

TableDescription::Comparison comparison_of_column(const boost::json::value& facts) {
  // By the numbers of a B-tree's strategies.
  const boost::json::value& operators = described(facts, "operators");
  return {.name = described_text(facts, "quoted"),
          .type = described_text(facts, "base"),
          .is_domain = described(facts, "is_domain") == true,
          .has_binary_input = described(facts, "is_text_only") != true,
          .equal = described_text(operators, "3", "="),
          .greater = described_text(operators, "5", ">")};
}

}  // namespace

std::string TableDescription::Comparison::operand(std::string_view value) const {
  return is_domain ? fmt::format("({})::{}", value, type) : std::string(value);
}

Task<Result<TableDescription>> describe_table(SessionPool& sessions, FeedName name, Described wanted) {
  TextRow row;
  CO_TRY_STATUS(co_await sessions.use([&](Link& link) -> Task<Result<bool>> {
    // The planner overrates recursive queries, and would compile this one for a second.
    const std::string query = fmt::format(fmt::runtime(sql::describe_table), in_quotes(name.name, '\''),
                                          wanted == Described::all ? sql::describe_columns : "");
    CO_TRY(row, co_await link.query("SET LOCAL jit = off;" + query));
    co_return true;
  }));
  if (row.empty()) co_return fail(ErrorCode::not_found, "the database {} has no table {}", name.place, name.name);
  const auto malformed = [&] { return fail(ErrorCode::internal, "the description of {} is malformed", name.name); };
  boost::json::error_code error;
  const boost::json::value answer = boost::json::parse(row[0], error);
  if (!answer.is_object()) co_return malformed();
  TableDescription found{.table = described_text(answer, "table"),
                         .schema = described_text(answer, "schema"),
                         .parts = described_texts(answer, "parts"),
                         .key = {},
                         .shape = {.key = described_texts(answer, "key"),
                                   .is_ordered = false,
                                   .tables = described_texts(answer, "tables")},
                         .version = described_text(answer, "version")};
  for (const boost::json::value& facts : described_list(answer, "columns")) {
    const FeedShape::Column& column = found.shape.columns.emplace_back(shape_of_column(facts));
    found.comparisons[column.name] = comparison_of_column(facts);
  }
  boost::json::array key_types;
  for (const std::string& column : found.shape.key) {
    if (!found.comparisons.contains(column)) co_return malformed();
    found.key.push_back(found.comparisons.at(column).name);
    key_types.emplace_back(found.comparisons.at(column).type);
    const std::string_view type = element_type_of(*found.shape.column(column));
    found.has_names_in_key |= type.starts_with("reg") && !type.contains('.');
  }
  ByteWriter(found.key_tag).u32_be(crc32c(boost::json::serialize(key_types)));
  const auto obstacle_in = [&](std::string_view member) {
    const std::string obstacle = described_text(answer, member);
    return obstacle.empty() ? "" : fmt::format("a view cannot follow {}, which {}", found.table, obstacle);
  };
  found.obstacle_to_changes = obstacle_in("obstacle");
  found.shape.obstacle = found.obstacle_to_changes.empty() ? obstacle_in("key_obstacle") : found.obstacle_to_changes;
  co_return found;
}

}  // namespace asterism::databases
