// Runs the applications that the registry has given to this node, for as long as the node's lease is renewed.
#pragma once

#include "application/instance.h"

namespace asterism::application {

/// Used by one core. `parts` must outlive it.
class Holder {
 public:
  explicit Holder(const InstanceParts& parts) : parts_(parts), tasks_(parts.context.executor) {}

  /// Renews the lease now, and goes on doing so while the node holds an application.
  void wake();
  /// Null unless it runs here.
  Instance* instance(std::string_view name) const;
  size_t size() const { return tenancies_.size(); }
  uint64_t failures() const { return failures_; }

 private:
  struct Tenancy {
    // As of the latest renewal.
    bool held = true, must_leave = false;
    uint64_t epoch = 0, version = 0;

    uint64_t told_ready = 0;
    std::deque<Instant> crashes{};
    /// Why a version has failed for good, until the registry knows.
    std::string failure{};
    uint64_t failed_version = 0;
    WaitQueue news{};
    std::unique_ptr<Instance> instance{};
  };

  Task<void> keep_renewing();
  Task<void> renew();
  void take_renewal(const Term& held, uint64_t index, Instant sent);
  Task<void> hold(std::string name, Tenancy& tenancy);
  Task<Status> step(const std::string& name, Tenancy& tenancy);
  Task<Status> begin(const std::string& name, Tenancy& tenancy);
  Task<Status> upgrade(const std::string& name, Tenancy& tenancy);
  Task<Status> drop_rejected(const std::string& name, Tenancy& tenancy);
  Task<Result<Release>> fetch(const Record& record);
  void note_end(const std::string& name, Tenancy& tenancy);
  Instant deadline() const;

  const InstanceParts& parts_;
  std::map<std::string, Tenancy, std::less<>> tenancies_;
  bool renewing_ = false;
  Instant last_sent_;
  uint64_t latest_index_ = 0, failures_ = 0;
  TaskGroup tasks_;
};

}  // namespace asterism::application
