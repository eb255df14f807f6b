// What the options of `add` mean together. Pure.
#pragma once

#include "services/content/rpc/options.h"
#include "services/content/unixfs/import_options.h"
#include "services/content/unixfs/unixfs_node.h"

namespace asterism::content::rpc {

/// Of all commands that import files.
inline constexpr OptionSyntax import_syntax{
    .flags = "raw-leaves inline",
    .numbers = "cid-version inline-limit max-file-links max-directory-links max-hamt-fanout",
    .texts = "profile hash chunker,s",
    .unsupported = "trickle,t nocopy"};

/// Starts from the profile, and lets options imply others as Kubo does. Errors: invalid_argument, unsupported.
Result<ImportOptions> import_options_of(const Options& options);

/// Which mode and mtime are stored with an uploaded file.
struct AttributeChoice {
  FileAttributes given{};
  bool preserves_mode = false, preserves_mtime = false;

  /// Errors: invalid_argument.
  static Result<AttributeChoice> of(const Options& options);
  FileAttributes for_part(const FileAttributes& sent) const;
};

/// Errors: invalid_argument; unsupported for a function that blocks cannot be hashed with here.
Result<uint64_t> hash_function_named(std::string_view name);

}  // namespace asterism::content::rpc
