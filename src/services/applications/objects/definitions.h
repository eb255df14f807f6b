// The code and configuration of applications with objects, as this node has last read them from the registry.
#pragma once

#include "services/applications/registry_group.h"
#include "services/applications/release.h"

namespace asterism::applications::objects {

struct Definition {
  std::string name, user;
  uint64_t id = 0;  // Record::objects_id
  uint64_t version = 0;
  Release release;
};

/// The arguments must outlive it, and it must outlive its tasks.
class Definitions {
 public:
  /// A definition is read again in the background after the first time, and is not used after the second.
  static constexpr Duration refresh_after = 1s, stale_after = 3s;

  Definitions(Executor& executor, RegistryGroup& registry) : registry_(registry), tasks_(executor) {}

  /// The same pointer for as long as the definition is the same. Errors: not_found (the application does not exist,
  /// does not run, or has no objects); unavailable.
  Task<Result<std::shared_ptr<const Definition>>> find(std::string name);
  /// The application has changed: find() reads it again.
  void forget(const std::string& name);

 private:
  using Found = Result<std::shared_ptr<const Definition>>;
  struct Entry {
    Found found{};
    std::optional<Instant> asked{};  // for `found`; none: it is outdated
    uint64_t changes = 0;            // calls of forget()
    bool is_refreshing = false;
    WaitQueue refreshed{};
  };

  Task<void> refresh(std::string name, Entry& entry);
  Task<Found> read(std::string name, std::shared_ptr<const Definition> known);

  RegistryGroup& registry_;
  std::map<std::string, Entry> entries_;
  TaskGroup tasks_;
};

}  // namespace asterism::applications::objects
