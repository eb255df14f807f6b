#include "services/log/groups/topic_catalog.h"

#include "services/log/name_pattern.h"

namespace asterism::log {

Result<std::vector<std::string>> TopicCatalog::match(const std::string& pattern,
                                                     const TopicVisibility& is_visible) const {
  TRY(const NamePattern matches, compile_pattern(pattern));
  std::vector<std::string> names;
  for_each_name([&](const std::string& name) {
    if (matches(name) && is_visible(name)) names.push_back(name);
  });
  return names;
}

}  // namespace asterism::log
