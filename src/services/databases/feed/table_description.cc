#include "services/databases/feed/table_description.h"

#include <boost/json.hpp>

#include "engine/base/contains.h"
#include "engine/base/hash.h"
#include "front/http/json_members.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

std::string_view element_type_of(const FeedShape::Column& column) {
  return std::string_view(column.type).substr(column.type.starts_with('_') ? 1 : 0);
}

/// A type that is not named here is taken to differ from its text in every way.
FeedShape::Column shape_of_column(const boost::json::object& facts) {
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
  FeedShape::Column column{.name = exact_text_member(facts, "name"), .type = exact_text_member(facts, "type")};
  if (facts.contains("modifier")) column.modifier = static_cast<int32_t>(integer_member(facts, "modifier"));
  const std::string_view type = element_type_of(column);
  if (contains(strings, type)) {
    column.keeps_equality = !flag_member(facts, "is_inexact");
    column.keeps_order = contains(locales_of_bytes, exact_text_member(facts, "locale"));
    if (column.type != "_bpchar") return column;
    // The elements of an array keep their padding, which PostgreSQL does not compare.
    column.is_string = column.keeps_order = false;
    column.keeps_equality &= column.modifier >= 0;
    return column;
  }
  const bool is_enum = flag_member(facts, "is_enum");
  column.is_string = is_enum || type == "citext";
  column.keeps_order = contains(sorted_as_text, type);
  column.keeps_equality = is_enum || column.keeps_order || contains(with_one_text, type);
  return column;
}

TableDescription::Comparison comparison_of_column(const boost::json::object& facts) {
  const auto operator_of = [&](std::string_view btree_strategy, const char* usual) {
    const std::string own = exact_text_member(object_member(facts, "operators"), btree_strategy);
    return own.empty() ? usual : own;
  };
  return {.name = exact_text_member(facts, "quoted"),
          .type = exact_text_member(facts, "base"),
          .is_domain = flag_member(facts, "is_domain"),
          .has_binary_input = !flag_member(facts, "is_text_only"),
          .equal = operator_of("3", "="),
          .greater = operator_of("5", ">")};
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
  // The user's own functions and operators may have made the answer, so any member may be absent or of another kind.
  const boost::json::object answer = parse_json_object(row[0]).value_or(boost::json::object());
  if (answer.empty()) co_return malformed();
  TableDescription found{
      .table = exact_text_member(answer, "table"),
      .schema = exact_text_member(answer, "schema"),
      .parts = strings_member(answer, "parts"),
      .key = {},
      .shape = {.key = strings_member(answer, "key"), .is_ordered = false, .tables = strings_member(answer, "tables")},
      .version = exact_text_member(answer, "version")};
  for (const boost::json::object& facts : objects_in(answer, "columns")) {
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
    const std::string obstacle = exact_text_member(answer, member);
    return obstacle.empty() ? "" : fmt::format("a view cannot follow {}, which {}", found.table, obstacle);
  };
  found.obstacle_to_changes = obstacle_in("obstacle");
  found.shape.obstacle = found.obstacle_to_changes.empty() ? obstacle_in("key_obstacle") : found.obstacle_to_changes;
  co_return found;
}

}  // namespace asterism::databases
