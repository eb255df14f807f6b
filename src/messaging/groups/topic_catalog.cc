#include "messaging/groups/topic_catalog.h"

#include <re2/re2.h>

namespace asterism::messaging {

Result<std::vector<std::string>> TopicCatalog::match(const std::string& pattern,
                                                     const TopicVisibility& is_visible) const {
  if (pattern.size() > pattern_bytes_max)
    return fail(ErrorCode::invalid_argument, "it is longer than {} bytes", pattern_bytes_max);
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(1 << 20);
  const RE2 compiled(pattern, options);
  if (!compiled.ok()) return fail(ErrorCode::invalid_argument, "{}", compiled.error());
  if (compiled.ProgramSize() > pattern_instructions_max)
    return fail(ErrorCode::invalid_argument, "it compiles to more than {} instructions", pattern_instructions_max);
  std::vector<std::string> names;
  for_each_name([&](const std::string& name) {
    if (RE2::FullMatch(name, compiled) && is_visible(name)) names.push_back(name);
  });
  return names;
}

}  // namespace asterism::messaging
