// Native scalar functions. Each overload is one ScalarFunction.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/base/hash.h"
#include "engine/ports/random.h"
#include "services/tables/cql/functions/values.h"
#include "services/tables/language/timeuuid.h"
#include "services/tables/protocol/answer.h"
#include "services/tables/replica/partition.h"
#include "services/tables/schema/schema.h"

namespace asterism::cql {

/// The longest value that a function or an operator may return.
inline constexpr size_t computed_value_bytes_max = 64 << 20;
/// Bounds the time and memory that expressions take in one write request, or for one page that a SELECT reads.
inline constexpr size_t work_bytes_max = 256 << 20;

/// What functions may ask for beside their arguments.
struct FunctionContext {
  int64_t now_us = 0;  // one value for a whole statement
  Random* random = nullptr;
  mutable uint32_t timeuuids = 0;  // made so far: the next one is later
  mutable size_t work_bytes = 0;   // the sizes of the values that were computed so far

  /// Counts one step on a value of this size. Errors: invalid, beyond work_bytes_max.
  Answer<void> charge(size_t bytes) const;
};

using Values = std::span<const MaybeView>;
using FunctionBody = std::function<Answer<MaybeBytes>(const FunctionContext&, Values)>;

struct ScalarFunction {
  std::string name;  // as written, without keyspace
  std::vector<DataType> arguments;
  DataType result;
  FunctionBody body;

  /// Runs the body within the limits above. A FunctionFailure gets the function's name and argument types.
  Answer<MaybeBytes> call(const FunctionContext& context, Values values) const;
};
using FunctionPtr = std::shared_ptr<const ScalarFunction>;
using Overloads = std::vector<FunctionPtr>;

FunctionPtr make_function(std::string_view name, std::vector<DataType> arguments, DataType result, FunctionBody body);
/// As make_function(), but the result is null where an argument is missing (see is_missing), and `body` is not run.
FunctionPtr make_strict_function(std::string_view name, std::vector<DataType> arguments, DataType result,
                                 FunctionBody body);

/// FunctionFailure (0x1400), for a function's body to return.
std::unexpected<wire::ErrorResponse> function_failure(std::string message);
/// Errors: invalid, beyond computed_value_bytes_max.
Answer<void> check_computed_size(size_t bytes);

/// The overloads of a name (folded to lower case, underscores optional). `table` gives token() its arguments and may be
/// null. Empty where no such function is known.
std::vector<FunctionPtr> find_functions(std::string_view name, const tables::Table* table);

/// cast(x as type), also the function castas<type>. Null where the conversion is not offered.
FunctionPtr find_cast(const DataType& from, const DataType& to);

using tables::make_partition_key;
using tables::split_partition_key;

using tables::make_timeuuid;
using tables::timeuuid_ticks;
/// A fresh UUID of version 1. Later calls with one context give greater ones.
Bytes next_timeuuid(const FunctionContext& context);
Bytes random_uuid(Random& random);

}  // namespace asterism::cql
