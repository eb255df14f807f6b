#include "services/log/name_pattern.h"

#include <re2/re2.h>

#include <memory>

namespace asterism::log {

Result<NamePattern> compile_pattern(const std::string& pattern) {
  if (pattern.size() > pattern_bytes_max)
    return fail(ErrorCode::invalid_argument, "it is longer than {} bytes", pattern_bytes_max);
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(1 << 20);
  const auto compiled = std::make_shared<const RE2>(pattern, options);
  if (!compiled->ok()) return fail(ErrorCode::invalid_argument, "{}", compiled->error());
  if (compiled->ProgramSize() > pattern_instructions_max)
    return fail(ErrorCode::invalid_argument, "it compiles to more than {} instructions", pattern_instructions_max);
  return [compiled](const std::string& name) { return RE2::FullMatch(name, *compiled); };
}

}  // namespace asterism::log
