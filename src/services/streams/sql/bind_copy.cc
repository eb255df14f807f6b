// Binds COPY and its options.
#include "engine/base/ascii.h"
#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

SqlResult<RelationOptions> copy_options(const Node& list) {
  static constexpr std::string_view known[] = {"format", "delimiter", "null",     "header",
                                               "quote",  "escape",    "encoding", "freeze"};
  RelationOptions options;
  for (const Node& option : list.items()) {
    const std::string_view name = option["defname"].text();
    if (name.starts_with("force_")) return unsupported(option, fmt::format("COPY option {}", name));
    if (std::ranges::count(known, name) == 0)
      return error_at(option, sql_error(sqlstate::syntax_error, "option \"{}\" not recognized", name));
    const bool is_flag = name == "header" || name == "freeze";
    if (!is_flag && !option["arg"])
      return error_at(option, sql_error(sqlstate::syntax_error, "{} requires a parameter", name));
    TRY(std::string value, option_text(option));
    if (!options.emplace(name, std::move(value)).second)
      return error_at(option, sql_error(sqlstate::syntax_error, "conflicting or redundant options"));
  }
  return options;
}

SqlResult<CopyFormat> format_named(std::string_view name) {
  if (name == "text") return CopyFormat();
  if (name == "csv") return CopyFormat{{.kind = CopyFormat::Kind::csv, .delimiter = ',', .null = ""}};
  if (name == "binary") return CopyFormat{{.kind = CopyFormat::Kind::binary}};
  if (name == "parquet") return unsupported({}, "Parquet with STDIN or STDOUT", "Name a file: TO '/x.parquet'.");
  return sql_error(sqlstate::invalid_parameter_value, "COPY format \"{}\" not recognized", name);
}

SqlStatus apply_copy_option(CopyFormat& format, const std::string& name, const std::string& value) {
  if (name == "format" || name == "freeze") return {};
  const std::string word = folded(value);
  if (name == "encoding") {
    if (word == "utf8" || word == "utf-8") return {};
    return unsupported({}, "an encoding other than UTF8");
  }
  if (name == "header") {
    if (word == "match") return unsupported({}, "HEADER MATCH");
    format.has_header = word == "true" || word == "on" || word == "1";
    if (!format.has_header && word != "false" && word != "off" && word != "0")
      return sql_error(sqlstate::syntax_error, "header requires a Boolean value");
    if (!format.has_header) return {};
  }
  if (format.kind == CopyFormat::Kind::binary)
    return sql_error(sqlstate::syntax_error, "cannot specify {} in BINARY mode", name);
  if (name == "null") format.null = value;
  if (name == "null" || name == "header") return {};

  if (name != "delimiter" && format.kind != CopyFormat::Kind::csv)
    return sql_error(sqlstate::feature_not_supported, "COPY {} available only in CSV mode", name);
  if (value.size() != 1)
    return sql_error(sqlstate::feature_not_supported, "COPY {} must be a single one-byte character", name);
  if (name == "delimiter") format.delimiter = value[0];
  if (name == "quote") format.quote = value[0];
  if (name == "escape") format.escape = value[0];
  return {};
}

/// Rejects the choices with which lines could not be read back.
SqlStatus check_unambiguous(const CopyFormat& format) {
  const bool is_csv = format.kind == CopyFormat::Kind::csv;
  const std::string_view reserved = is_csv ? "\r\n" : "\r\n\\.abcdefghijklmnopqrstuvwxyz0123456789";
  if (reserved.contains(format.delimiter))
    return sql_error(sqlstate::invalid_parameter_value, "COPY delimiter cannot be \"{}\"", format.delimiter);
  if (format.null.find_first_of("\r\n") != std::string::npos)
    return sql_error(sqlstate::invalid_parameter_value,
                     "COPY null representation cannot use newline or carriage return");
  if (is_csv && format.delimiter == format.quote)
    return sql_error(sqlstate::invalid_parameter_value, "COPY delimiter and quote must be different");
  if (format.null.contains(format.delimiter) || (is_csv && format.null.contains(format.quote)))
    return sql_error(sqlstate::feature_not_supported,
                     "COPY delimiter and quote must not appear in the NULL specification");
  return {};
}

SqlResult<CopyFormat> copy_format(const Node& list) {
  TRY(RelationOptions options, copy_options(list));
  TRY(CopyFormat format, format_named(options.contains("format") ? options["format"] : "text"));
  for (const auto& [name, value] : options) TRY_STATUS(apply_copy_option(format, name, value));
  if (!options.contains("escape")) format.escape = format.quote;
  TRY_STATUS(check_unambiguous(format));
  return format;
}

SqlResult<Statement> bind_copy_in(Context& context, const Node& copy, CopyFormat format) {
  TRY(const auto table, writable_table(context, copy["relation"], "copy to"));
  TRY(const std::vector<uint32_t> columns, target_columns(*table, copy["attlist"]));
  Row defaults(table->columns.size());
  for (uint32_t place = 0; place < defaults.size(); ++place) {
    if (std::ranges::count(columns, place) > 0) continue;
    TRY(Expression value, default_of(context, *table, place));
    TRY(defaults[place], constant_value(context, std::move(value), "DEFAULT"));
  }
  return statement::CopyIn{
      .table = table, .columns = columns, .defaults = std::move(defaults), .format = std::move(format)};
}

SqlResult<Statement> bind_whole_relation(Context& context, const Node& copy) {
  TRY(const auto relation, context.find(copy["relation"]));
  TRY(const std::vector<uint32_t> places, target_columns(*relation, copy["attlist"]));
  Query query{.plan = {}, .columns = {}, .uses = {relation}};
  for (const uint32_t place : places) query.columns.push_back(relation->columns[place]);
  TRY(query.plan, context.take_plan(context.graph.select(context.rows_of(relation), places)));
  return statement::Select{.query = std::move(query)};
}

SqlResult<Statement> bind_copied_rows(Context& context, const Node& copy) {
  const Node query = copy["query"];
  if (query && query.kind() != "SelectStmt") return unsupported(copy, "COPY of a statement other than SELECT");
  return query ? bind_reading(context, query) : bind_whole_relation(context, copy);
}

/// The file is one of the cluster's, never one of a node's machine.
SqlResult<Statement> bind_copy_to_file(Context& context, const Node& copy) {
  const std::string path(copy["filename"].text());
  TRY(RelationOptions options, copy_options(copy["options"]));
  const bool is_parquet = options.contains("format") ? options["format"] == "parquet" : path.ends_with(".parquet");
  if (!is_parquet || copy["is_program"])
    return unsupported(copy, "COPY with a file or a program of the server",
                       "Use STDIN and STDOUT, psql's \\copy, or COPY ... TO '/x.parquet' (FORMAT parquet).");
  if (copy["is_from"])
    return unsupported(copy, "COPY FROM a Parquet file", "Select from a table WITH (file = '/x.parquet').");
  TRY_STATUS(expect_only(copy, {"relation", "query", "attlist", "filename", "options"}));
  options.erase("format");
  if (!options.empty())
    return sql_error(sqlstate::syntax_error, "cannot specify {} for Parquet", options.begin()->first);
  if (!path.starts_with('/'))
    return sql_error(sqlstate::invalid_name, "COPY needs an absolute path among the cluster's files");
  TRY(Statement result, bind_copied_rows(context, copy));
  auto* select = std::get_if<statement::Select>(&result);
  if (select == nullptr) return unsupported(copy, "COPY of changes() to a file");
  if (select->query.columns.empty()) return unsupported(copy, "a Parquet file without columns");
  select->parquet_path = path;
  return result;
}

}  // namespace

SqlResult<Statement> bind_copy(Context& context, const Node& copy) {
  if (copy["filename"] || copy["is_program"]) return bind_copy_to_file(context, copy);
  TRY_STATUS(expect_only(copy, {"relation", "query", "attlist", "is_from", "options"}));
  TRY(CopyFormat format, copy_format(copy["options"]));
  format.zone = context.session.zone();
  if (copy["is_from"]) return bind_copy_in(context, copy, std::move(format));

  TRY(Statement result, bind_copied_rows(context, copy));
  if (auto* select = std::get_if<statement::Select>(&result))
    select->copy = std::move(format);
  else
    std::get<statement::Follow>(result).copy = std::move(format);
  return result;
}

}  // namespace asterism::streams::sql
