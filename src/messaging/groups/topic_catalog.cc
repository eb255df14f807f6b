#include "messaging/groups/topic_catalog.h"

#include "messaging/name_pattern.h"

namespace asterism::messaging {

Result<std::vector<std::string>> TopicCatalog::match(const std::string& pattern,
                                                     const TopicVisibility& is_visible) const {
  TRY(const NamePattern matches, compile_pattern(pattern));
  std::vector<std::string> names;
  for_each_name([&](const std::string& name) {
    if (matches(name) && is_visible(name)) names.push_back(name);
  });
  return names;
}

}  // namespace asterism::messaging
