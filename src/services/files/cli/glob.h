// Paths of the cluster with wildcards, as `hdfs dfs` takes them: *, ?, [a-c] and {one,two}.
#pragma once

#include "services/files/cli/remote_files.h"

namespace asterism {

inline constexpr size_t glob_alternatives_max = 1000;

/// "a{b,c}" is "ab" and "ac". Errors: too_large beyond glob_alternatives_max.
Result<std::vector<std::string>> expand_braces(const std::string& pattern);
/// The absolute paths that match each pattern, in order. A pattern stands for itself where a file has exactly that
/// path, and where nothing matches.
Task<Result<std::vector<std::string>>> expand_globs(RemoteFiles& files, std::vector<std::string> patterns);

}  // namespace asterism
