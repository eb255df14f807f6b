#include "services/streams/cli/worker/duckdb.h"

#include <fmt/ranges.h>

#include "front/command/installation_prefix.h"

namespace asterism::streams::parquet {

DuckApi duck;

namespace {

/// In this order: the last two forbid further changes.
constexpr const char* duckdb_settings[] = {"async_threads = 0",
                                           "memory_limit = '512MiB'",
                                           "temp_directory = ''",
                                           "enable_external_file_cache = false",  // all files have the same path
                                           "enable_geoparquet_conversion = false",
                                           "preserve_insertion_order = false",  // ROW_GROUP_SIZE_BYTES needs it
                                           "enable_caching_operators = false",  // they would reorder a scan's rows
                                           "TimeZone = 'UTC'",
                                           "enable_external_access = false",
                                           "lock_configuration = true"};

std::string library_path() {
  if (const std::string prefix = installation_prefix(); !prefix.empty()) return prefix + "/lib/asterism/libduckdb.so";
  const std::string program = own_program();
  return program.substr(0, program.rfind('/')) + "/libduckdb.so";
}

std::unexpected<Error> unusable_library(std::string_view reason) {
  return fail(ErrorCode::unsupported,
              "Parquet needs DuckDB's library ({}); `./asterism duckdb` in the source tree fetches it, and it belongs "
              "at {}",
              reason, library_path());
}

Status find_functions(const LoadedLibrary& library) {
  std::string missing;
  const auto find = [&]<class Pointer>(Pointer& function, const char* name) {
    function = reinterpret_cast<Pointer>(library.function(name));
    if (function == nullptr) missing = name;
  };
#define FIND(name) find(duck.name, "duckdb_" #name)
  FIND(create_config);
  FIND(set_config);
  FIND(open_ext);
  FIND(connect);
  FIND(prepare);
  FIND(prepare_error);
  FIND(destroy_prepare);
  FIND(execute_prepared_streaming);
  FIND(result_error);
  FIND(destroy_result);
  FIND(column_logical_type);
  FIND(destroy_logical_type);
  FIND(fetch_chunk);
  FIND(destroy_data_chunk);
  FIND(data_chunk_get_size);
  FIND(data_chunk_set_size);
  FIND(data_chunk_get_vector);
  FIND(vector_get_data);
  FIND(vector_get_validity);
  FIND(vector_ensure_validity_writable);
  FIND(vector_assign_string_element_len);
  FIND(list_vector_get_child);
  FIND(list_vector_get_size);
  FIND(list_vector_set_size);
  FIND(list_vector_reserve);
  FIND(create_table_function);
  FIND(table_function_set_name);
  FIND(table_function_set_bind);
  FIND(table_function_set_init);
  FIND(table_function_set_function);
  FIND(register_table_function);
  FIND(bind_add_result_column);
  FIND(function_set_error);
  FIND(create_logical_type);
  FIND(create_scalar_function);
  FIND(scalar_function_set_name);
  FIND(scalar_function_add_parameter);
  FIND(scalar_function_set_return_type);
  FIND(scalar_function_set_function);
  FIND(register_scalar_function);
#undef FIND
  if (!missing.empty()) return unusable_library("this one lacks " + missing);
  return {};
}

std::unexpected<SqlError> duckdb_error(std::string_view message) {
  constexpr size_t shown_bytes_max = 300;
  const bool is_of_memory = message.contains("Out of Memory") || message.contains("bad_alloc");
  // Further lines quote the statement, or advise on settings.
  return sql_error(is_of_memory ? sqlstate::out_of_memory : sqlstate::data_corrupted, "{}",
                   message.substr(0, std::min(message.find('\n'), shown_bytes_max)));
}

}  // namespace

DuckResult::~DuckResult() {
  duck.destroy_data_chunk(&chunk_);
  duck.destroy_result(&raw);
  duck.destroy_prepare(&statement);
}

SqlResult<Handle> DuckResult::next_chunk() {
  duck.destroy_data_chunk(&chunk_);
  chunk_ = duck.fetch_chunk(raw);
  if (const char* error = duck.result_error(&raw)) return duckdb_error(error);
  return chunk_;
}

Result<DuckDb> DuckDb::open(const std::vector<std::string>& paths) {
  const Result<LoadedLibrary> library = LoadedLibrary::load(library_path());
  if (!library) return unusable_library(library.error().message);
  DuckDb opened{.library = *library};
  TRY_STATUS(find_functions(opened.library));

  Handle config = nullptr, database = nullptr;
  duck.create_config(&config);
  for (const char* name : {"autoinstall_known_extensions", "autoload_known_extensions", "allow_community_extensions",
                           "allow_persistent_secrets"})
    if (duck.set_config(config, name, "false") != 0) return unusable_library(fmt::format("this one lacks {}", name));
  duck.set_config(config, "threads", "1");
  duck.set_config(config, "disable_database_invalidation", "true");  // a scan goes on after an error
  char* error = nullptr;
  if (duck.open_ext(nullptr, &database, config, &error) != 0) return unusable_library(error);
  if (duck.connect(database, &opened.connection) != 0) return unusable_library("it takes no connection");

  std::vector<std::string> settings{fmt::format("allowed_paths = ['{}']", fmt::join(paths, "', '"))};
  settings.insert(settings.end(), std::begin(duckdb_settings), std::end(duckdb_settings));
  for (const std::string& setting : settings)
    if (const auto set = opened.run("SET " + setting); !set) return unusable_library(set.error().message);
  return opened;
}

SqlResult<std::unique_ptr<DuckResult>> DuckDb::run(const std::string& sql) const {
  auto result = std::make_unique<DuckResult>();
  if (duck.prepare(connection, sql.c_str(), &result->statement) != 0)
    return duckdb_error(duck.prepare_error(result->statement));
  if (duck.execute_prepared_streaming(result->statement, &result->raw) != 0)
    return duckdb_error(duck.result_error(&result->raw));
  return result;
}

}  // namespace asterism::streams::parquet
