// Topics in memory, for tests of groups.
#pragma once

#include <map>

#include "services/log/groups/topic_catalog.h"

namespace asterism::log {

class TestCatalog final : public TopicCatalog {
 public:
  /// Creates or extends the topic.
  void set(const std::string& name, int32_t partitions) {
    ++version_;
    topics_.try_emplace(name, TopicShape{{1, version_}, 0}).first->second.partitions = partitions;
  }
  void drop(const std::string& name) {
    ++version_;
    topics_.erase(name);
  }
  /// None where there is no such topic.
  std::vector<GroupPartition> partitions(const std::string& name) const {
    std::vector<GroupPartition> all;
    if (const auto shape = find(name))
      for (int32_t index = 0; index < shape->partitions; ++index) all.push_back({shape->id, index});
    return all;
  }

  uint64_t version() const override { return version_; }
  std::optional<TopicShape> find(std::string_view name) const override {
    const auto found = topics_.find(name);
    return found == topics_.end() ? std::nullopt : std::optional(found->second);
  }
  std::optional<std::string> name_of(kafka::Uuid id) const override {
    for (const auto& [name, shape] : topics_)
      if (shape.id == id) return name;
    return std::nullopt;
  }
  void for_each_name(const std::function<void(const std::string&)>& visit) const override {
    for (const auto& [name, shape] : topics_) visit(name);
  }

 private:
  std::map<std::string, TopicShape, std::less<>> topics_;
  uint64_t version_ = 0;
};

}  // namespace asterism::log
