// Writes a Parquet file: DuckDB copies from a table function, which asks the node for rows.
#include <set>

#include "engine/base/ascii.h"
#include "services/streams/cli/worker/jobs.h"
#include "services/streams/cli/worker/lent_files.h"
#include "services/streams/cli/worker/node_link.h"
#include "services/streams/cli/worker/vectors.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/parquet/messages.h"
#include "services/streams/types/array.h"

namespace asterism::streams::parquet {

namespace {

/// For a numeric whose limit Parquet lacks.
constexpr TypeLimit usual_decimal{.length = decimal_digits_max, .scale = 18};

/// What the table function's callbacks work on.
struct Writing {
  std::vector<std::string> names;
  std::vector<DuckType> types;
  std::vector<Handle> logical_types;
  Bytes list;        // the node's latest rows
  BytesView unread;  // of these
  SqlStatus status;
} writing;

SqlResult<DuckType> type_to_write(const Column& column) {
  const Type element = element_of(column.type);
  if (element == Type::interval || element == Type::time) {
    SqlError error(sqlstate::feature_not_supported,
                   fmt::format("column \"{}\" has the type {}, which cannot be written as Parquet", column.name,
                               name_of(element)));
    error.hint = "Write extract(epoch FROM ...) or a text instead.";
    return std::unexpected(std::move(error));
  }
  if (element == Type::unknown) return DuckType{.type = Type::text};
  if (element != Type::numeric) return DuckType{.type = column.type};
  const TypeLimit limit = column.limit.value_or(usual_decimal);
  const bool is_decimal = limit.length <= decimal_digits_max && limit.scale >= 0 && limit.scale <= limit.length;
  return DuckType{.type = column.type, .decimal = is_decimal ? limit : usual_decimal};
}

void declare_columns(Handle binding) {
  for (size_t place = 0; place < writing.names.size(); ++place)
    duck.bind_add_result_column(binding, writing.names[place].c_str(), writing.logical_types[place]);
}

/// An empty chunk ends the rows.
SqlStatus fill_chunk(Handle chunk) {
  if (writing.unread.empty()) {
    TRY_STATUS(pass_output_on());
    wire::Call call;
    call.set_wants_rows(true);
    TRY(writing.list, ask_node(call));
    writing.unread = writing.list;
  }
  TRY(const Changes rows, take_changes(writing.unread, chunk_rows_max));
  for (size_t index = 0; index < rows.size(); ++index)
    TRY_STATUS(put_row(chunk, index, writing.types, rows[index].row));
  duck.data_chunk_set_size(chunk, rows.size());
  return {};
}

void yield_chunk(Handle call, Handle chunk) {
  writing.status = fill_chunk(chunk);
  if (!writing.status) duck.function_set_error(call, "the rows cannot be written");
}

SqlStatus take_columns(const DuckDb& database, const wire::Job& job) {
  for (Handle& type : writing.logical_types) duck.destroy_logical_type(&type);
  writing = {};
  std::set<std::string> caseless;
  for (const wire::Column& sent : job.columns()) {
    TRY(const Column column, from_wire(sent));
    // DuckDB would rename the second one.
    if (!caseless.insert(folded(column.name)).second)
      return sql_error(sqlstate::duplicate_column, "column \"{}\" specified more than once", column.name);
    writing.names.push_back(column.name);
    TRY(writing.types.emplace_back(), type_to_write(column));
    TRY(const auto typed, database.run(fmt::format("SELECT CAST(NULL AS {})", writing.types.back().name())));
    writing.logical_types.push_back(duck.column_logical_type(&typed->raw, 0));
  }
  return {};
}

}  // namespace

Status prepare_writing(const DuckDb& database) {
  const Handle function = duck.create_table_function();
  duck.table_function_set_name(function, "rows_of_node");
  duck.table_function_set_bind(function, declare_columns);
  duck.table_function_set_init(function, [](Handle) {});
  duck.table_function_set_function(function, yield_chunk);
  if (duck.register_table_function(database.connection, function) == 0) return {};
  return fail(ErrorCode::unsupported, "this build of DuckDB takes no table function");
}

SqlStatus write_output(const DuckDb& database, const wire::Job& job) {
  TRY_STATUS(take_columns(database, job));
  TRY_STATUS(begin_output());
  const auto copied = database.run(fmt::format(
      "COPY (FROM rows_of_node()) TO '{}' (FORMAT parquet, USE_TMP_FILE false, ROW_GROUP_SIZE_BYTES '32MB')",
      output_path()));
  TRY_STATUS(writing.status);
  if (!copied) return std::unexpected(copied.error());
  TRY_STATUS(pass_output_on());
  return {};
}

}  // namespace asterism::streams::parquet
