// DuckDB's library, which only a worker loads. These are the parts of its C API that are used.
#pragma once

#include <memory>

#include "engine/runtime/real/loaded_library.h"
#include "services/streams/types/error.h"

namespace asterism::streams::parquet {

/// Any of DuckDB's opaque objects.
using Handle = void*;

/// duckdb_result.
struct RawResult {
  uint64_t fields[6]{};
};

/// Each member NAME points to the function duckdb_NAME. An `int` result is 0 on success.
struct DuckApi {
  using Callback = void (*)(Handle);

  int (*create_config)(Handle*);
  int (*set_config)(Handle, const char*, const char*);
  int (*open_ext)(const char*, Handle*, Handle, char**);
  int (*connect)(Handle, Handle*);
  int (*prepare)(Handle, const char*, Handle*);
  const char* (*prepare_error)(Handle);
  void (*destroy_prepare)(Handle*);
  int (*execute_prepared_streaming)(Handle, RawResult*);
  const char* (*result_error)(RawResult*);
  void (*destroy_result)(RawResult*);
  Handle (*column_logical_type)(RawResult*, uint64_t);
  void (*destroy_logical_type)(Handle*);

  Handle (*fetch_chunk)(RawResult);
  void (*destroy_data_chunk)(Handle*);
  uint64_t (*data_chunk_get_size)(Handle);
  void (*data_chunk_set_size)(Handle, uint64_t);
  Handle (*data_chunk_get_vector)(Handle, uint64_t);
  void* (*vector_get_data)(Handle);
  uint64_t* (*vector_get_validity)(Handle);
  void (*vector_ensure_validity_writable)(Handle);
  void (*vector_assign_string_element_len)(Handle, uint64_t, const char*, uint64_t);
  Handle (*list_vector_get_child)(Handle);
  uint64_t (*list_vector_get_size)(Handle);
  int (*list_vector_set_size)(Handle, uint64_t);
  int (*list_vector_reserve)(Handle, uint64_t);

  Handle (*create_table_function)();
  void (*table_function_set_name)(Handle, const char*);
  void (*table_function_set_bind)(Handle, Callback);
  void (*table_function_set_init)(Handle, Callback);
  void (*table_function_set_function)(Handle, void (*)(Handle, Handle));
  int (*register_table_function)(Handle, Handle);
  void (*bind_add_result_column)(Handle, const char*, Handle);
  void (*function_set_error)(Handle, const char*);

  Handle (*create_logical_type)(int);
  Handle (*create_scalar_function)();
  void (*scalar_function_set_name)(Handle, const char*);
  void (*scalar_function_add_parameter)(Handle, Handle);
  void (*scalar_function_set_return_type)(Handle, Handle);
  void (*scalar_function_set_function)(Handle, void (*)(Handle, Handle, Handle));
  int (*register_scalar_function)(Handle, Handle);
};
/// Set by DuckDb::open().
extern DuckApi duck;

/// The most rows that a DuckDB chunk holds.
inline constexpr size_t chunk_rows_max = 2048;

/// A statement that runs while its chunks are fetched. Only one may exist at a time.
class DuckResult {
 public:
  DuckResult() = default;
  DuckResult(const DuckResult&) = delete;
  ~DuckResult();

  /// Returns the next chunk, which is valid until the next call, or null at the end. Errors: as DuckDb::run().
  SqlResult<Handle> next_chunk();

  Handle statement = nullptr;
  RawResult raw;

 private:
  Handle chunk_ = nullptr;
};

/// The database lasts as long as its process, and computes only on the calling thread.
class DuckDb {
 public:
  /// Loads the library. The database has no extensions, and opens no file but `paths`. Errors: unsupported, with
  /// advice.
  static Result<DuckDb> open(const std::vector<std::string>& paths);

  /// Errors: out_of_memory; else data_corrupted, with DuckDB's message.
  SqlResult<std::unique_ptr<DuckResult>> run(const std::string& sql) const;

  LoadedLibrary library;
  Handle connection = nullptr;
};

}  // namespace asterism::streams::parquet
