// Turns the entries of a directory into blocks.
#pragma once

#include "services/content/unixfs/file_importer.h"

namespace asterism::content {

/// Takes the entries in any order. The directory is one block, or a HAMT by the rule of Kubo 0.40; a large one is
/// encoded on a compute thread.
/// Errors: those of the sink, ImportOptions and check_file_name(); already_exists for a repeated name; overloaded;
/// too_large if a block would be, or if two names have the same hash.
Task<Result<Imported>> import_directory(ImportTarget target, std::vector<UnixfsEntry> entries,
                                        FileAttributes attributes = {});

}  // namespace asterism::content
