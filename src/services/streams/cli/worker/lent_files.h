// The only two files that DuckDB may open. Both are in memory, and stand in for a cluster file that the node has open.
#pragma once

#include "engine/runtime/real/loaded_library.h"

namespace asterism::streams::parquet {

/// Creates both files. Call it once, before the other functions. Errors: io.
Status make_lent_files();

/// Redirects the library's reads of the input to the node; the input file itself has only a size. DuckDB's C API
/// accepts no custom file system. Errors: unsupported, io.
Status lend_input_to(const LoadedLibrary& library);
std::string input_path();
/// Makes the input stand for another file, of `bytes` bytes. Errors: io.
Status begin_input(uint64_t bytes);

std::string output_path();
/// Empties the output. Errors: io.
Status begin_output();
/// Gives the node what DuckDB has appended to the output since the last call, and frees it. Errors: io.
Status pass_output_on();

}  // namespace asterism::streams::parquet
