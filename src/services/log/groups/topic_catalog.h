// What a group that the broker assigns must know of the cluster's topics.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "services/log/records/codec.h"

namespace asterism::log {

/// A topic that is deleted and created again has another id, so its partitions are other ones.
struct GroupPartition {
  kafka::Uuid topic;
  int32_t index = 0;
  auto operator<=>(const GroupPartition&) const = default;
  void fields(auto& io) { io(topic, index); }
};

struct TopicShape {
  kafka::Uuid id;
  int32_t partitions = 0;
  bool operator==(const TopicShape&) const = default;
};

/// Whether a client may see the topic of that name.
using TopicVisibility = std::function<bool(std::string_view)>;

class TopicCatalog {
 public:
  virtual ~TopicCatalog() = default;

  /// Changes whenever a topic or a permission may have changed.
  virtual uint64_t version() const = 0;
  virtual std::optional<TopicShape> find(std::string_view name) const = 0;
  virtual std::optional<std::string> name_of(kafka::Uuid id) const = 0;
  /// In the order of the names.
  virtual void for_each_name(const std::function<void(const std::string&)>& visit) const = 0;

  /// The visible topics whose whole name matches a pattern in RE2's syntax, in order. Errors: invalid_argument.
  Result<std::vector<std::string>> match(const std::string& pattern, const TopicVisibility& is_visible) const;
};

}  // namespace asterism::log
