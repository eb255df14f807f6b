// Makes the answers of several replicas one, and finds what each of them lacks.
#pragma once

#include "services/tables/replica/read_result.h"

namespace asterism::tables {

struct MergedResults {
  ReadResult merged;
  /// For each answer, in order: encoded mutations that bring that replica up to date. Each begins with the partition's
  /// head, where it has one.
  std::vector<std::vector<Bytes>> repairs;
};

/// `answers` come from the same command. Each is cut back to what all of them cover. Errors: corrupt.
Result<MergedResults> merge_results(const ReadCommand& command, std::vector<ReadResult>& answers);

}  // namespace asterism::tables
