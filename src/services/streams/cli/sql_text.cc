#include "services/streams/cli/sql_text.h"

#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "engine/base/utf8.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/table_text.h"

namespace asterism {

namespace {

using SqlCells = std::vector<std::vector<TableCell>>;

/// Of the line that an error points into, on each side of the position.
constexpr size_t sql_excerpt_bytes = 60;

std::string sql_table_text(std::vector<TableText::Column> columns, const SqlCells& rows, bool colours) {
  TableText table(std::move(columns), colours);
  table.measure(rows);
  std::string text = table.header();
  for (const std::vector<TableCell>& row : rows) text += "\n" + table.row(row);
  return text;
}

bool is_sql_number_type(std::string_view type) {
  constexpr std::string_view types[] = {"smallint", "integer", "bigint", "numeric", "real", "double precision", "oid"};
  return std::ranges::find(types, type) != std::end(types);
}

bool continues_character(std::string_view text, size_t at) { return at < text.size() && is_continuation(text[at]); }

/// `position` counts characters from 1.
std::string sql_position_text(const SqlPiece& piece, int64_t position) {
  const std::string_view text = piece.text;
  size_t at = 0;
  for (int64_t passed = 1; passed < position && at < text.size(); ++passed) {
    ++at;
    while (continues_character(text, at)) ++at;
  }
  const std::string_view before = text.substr(0, at);
  const size_t line = piece.line + static_cast<size_t>(std::ranges::count(before, '\n'));
  const size_t line_begin = before.contains('\n') ? before.rfind('\n') + 1 : 0;
  const size_t line_end = std::min(text.find_first_of("\r\n", at), text.size());
  size_t begin = at - std::min(at - line_begin, sql_excerpt_bytes);
  size_t end = std::min(line_end, at + sql_excerpt_bytes);
  while (begin < at && continues_character(text, begin)) ++begin;
  while (continues_character(text, end)) ++end;

  const std::string left =
      fmt::format("LINE {}: {}{}", line, begin > line_begin ? "..." : "", printable(text.substr(begin, at - begin)));
  const std::string right = printable(text.substr(at, end - at)) + (end < line_end ? "..." : "");
  return fmt::format("{}{}\n{}^", left, right, std::string(text_width(left), ' '));
}

std::string counted_member(const boost::json::object& object, std::string_view name) {
  return with_commas(static_cast<uint64_t>(integer_member(object, name)));
}

std::string relation_reads_text(const boost::json::object& relation) {
  std::vector<std::string> names;
  for (const boost::json::value& name : array_member(relation, "reads")) names.push_back(printable(name.as_string()));
  if (text_member(relation, "kind") == "source")
    for (const std::string option : {"topic", "file"})
      if (const boost::json::value* value = find_member(relation, "options." + option))
        names.push_back(option + " " + printable(value->as_string()));
  return fmt::to_string(fmt::join(names, ", "));
}

}  // namespace

std::string sql_result_text(const boost::json::object& result, bool colours) {
  std::string tag = text_member(result, "tag");
  std::vector<TableText::Column> columns;
  for (const boost::json::value& column : array_member(result, "columns"))
    columns.push_back({.name = text_member(column.as_object(), "name"),
                       .right = is_sql_number_type(text_member(column.as_object(), "type"))});
  if (columns.empty()) return tag;

  SqlCells rows;
  for (const boost::json::value& row : array_member(result, "rows")) {
    std::vector<TableCell>& cells = rows.emplace_back();
    for (const boost::json::value& value : row.as_array())
      cells.push_back({value.is_string() ? printable(value.get_string()) : ""});
    cells.resize(columns.size());
  }
  const bool is_truncated = result.at("truncated") == true;
  std::string text = fmt::format("{}\n({}{})", sql_table_text(std::move(columns), rows, colours),
                                 plural(rows.size(), "row"), is_truncated ? ", and more" : "");
  if (tag.starts_with("INSERT") || tag.starts_with("UPDATE") || tag.starts_with("DELETE")) text += "\n" + tag;
  return text;
}

std::string sql_report_text(std::string_view severity, const boost::json::object& report, const SqlPiece& piece) {
  std::string text = fmt::format("{}:  {}", severity, text_member(report, "message"));
  if (severity == "ERROR") text += fmt::format(" ({})", text_member(report, "state"));
  if (const int64_t position = integer_member(report, "position"); position > 0)
    text += "\n" + sql_position_text(piece, position);
  if (const std::string hint = text_member(report, "hint"); !hint.empty()) text += "\nHINT:  " + hint;
  return text;
}

std::string relations_text(const boost::json::array& relations, bool colours) {
  if (relations.empty()) return "There are no relations. \\? shows how to create a first view.";
  SqlCells rows;
  for (const boost::json::value& each : relations) {
    const boost::json::object& relation = each.as_object();
    rows.push_back({{text_member(relation, "name")}, {text_member(relation, "kind")}, {relation_reads_text(relation)}});
  }
  return sql_table_text({{"name"}, {"kind"}, {"reads"}}, rows, colours);
}

std::string relation_text(const boost::json::object& relation, bool colours) {
  SqlCells rows;
  for (const boost::json::value& column : array_member(relation, "columns"))
    rows.push_back({{text_member(column.as_object(), "name")}, {text_member(column.as_object(), "type")}});
  std::string text = fmt::format("{} {}\n{}", text_member(relation, "kind"), text_member(relation, "name"),
                                 sql_table_text({{"column"}, {"type"}}, rows, colours));
  for (const auto& option : relation.at("options").as_object())
    text += fmt::format("\nOption: {} = {}", printable(option.key()), printable(option.value().as_string()));
  if (const std::string definition = exact_text_member(relation, "definition"); !definition.empty())
    text += "\nDefinition: " + printable_paragraph(definition);
  return text;
}

std::string views_text(const boost::json::array& views, bool colours) {
  if (views.empty()) return "There are no materialized views. asterism sql --help shows how to create one.";
  SqlCells rows;
  std::string problems;
  for (const boost::json::value& each : views) {
    const boost::json::object& view = each.as_object();
    std::vector<TableCell>& cells = rows.emplace_back();
    cells.push_back({text_member(view, "name")});
    cells.push_back({text_member(view, "state")});
    for (const char* count : {"rows", "lag", "errors", "late_rows"}) cells.push_back({counted_member(view, count)});
    cells.push_back({size_text(static_cast<uint64_t>(integer_member(view, "disk_bytes")))});
    cells.push_back({text_member(view, "node")});
    if (const std::string problem = text_member(view, "problem"); !problem.empty())
      problems += fmt::format("\n{}: {}", text_member(view, "name"), problem);
  }
  std::vector<TableText::Column> columns{{"view"},         {"state"},           {"rows", true}, {"lag", true},
                                         {"errors", true}, {"late rows", true}, {"disk", true}, {"node"}};
  return sql_table_text(std::move(columns), rows, colours) + problems;
}

std::string view_progress_text(const boost::json::object& view) {
  const std::string name = text_member(view, "name");
  if (const std::string problem = text_member(view, "problem"); !problem.empty())
    return fmt::format("waiting for {}: {}", name, problem);
  return fmt::format("filling {}: {} read, {}", name, plural(counted_member(view, "records"), "record"),
                     plural(counted_member(view, "rows"), "row"));
}

}  // namespace asterism
