// Runs the applications that the registry has given to this node, for as long as the node's lease is renewed.
#pragma once

#include "services/applications/instance.h"

namespace asterism::applications {

/// Used by one core. `parts` must outlive it.
class Holder {
 public:
  explicit Holder(const InstanceParts& parts) : parts_(parts), tasks_(parts.context.executor) {}

  /// Renews the lease now, and keeps renewing it while the node holds an application.
  void wake();
  /// Null unless the application runs on this node.
  Instance* instance(std::string_view name) const;
  /// Whether the node gives its applications up and takes no more: it is drained, steps aside, or leaves the cluster.
  bool is_departing() const;
  void drain();
  size_t size() const { return tenancies_.size(); }
  uint64_t failures() const { return failures_; }

 private:
  /// One application that this node holds.
  struct Tenancy {
    // What the registry said in the latest renewal or claim.
    bool held = true, must_leave = false;
    uint64_t epoch = 0, version = 0;

    uint64_t told_ready = 0;  // the version that the registry knows to have started
    /// The ends of `crashed_version` since it last ran steadily, and when its next instance may start.
    size_t crashes = 0;
    uint64_t crashed_version = 0;
    Instant paused_until{};
    /// What the registry is still to be told; and when it was last told of an error that is not cleared yet.
    std::optional<command::Trouble> trouble{};
    std::optional<Instant> troubled_at{};
    Instant started{};  // of the instance
    WaitQueue news{};   // woken by renewals and by the instance
    std::unique_ptr<Instance> instance{};
  };

  Task<void> keep_renewing();
  Task<void> renew();
  void take_renewal(const Renewal& renewal, Instant sent);
  Task<void> hold(std::string name, Tenancy& tenancy);
  Task<Status> step(const std::string& name, Tenancy& tenancy);
  Task<Status> begin(const std::string& name, Tenancy& tenancy);
  Task<Status> give_up(const std::string& name, Tenancy& tenancy);
  Task<Status> upgrade(const std::string& name, Tenancy& tenancy);
  Task<Status> drop_rejected(const std::string& name, Tenancy& tenancy);
  Task<Result<Release>> fetch(const Record& record);
  Task<Status> report_trouble(Tenancy& tenancy);
  void note_trouble(const std::string& name, Tenancy& tenancy);
  void note_end(const std::string& name, Tenancy& tenancy);
  Instant deadline() const;

  const InstanceParts& parts_;
  std::map<std::string, Tenancy, std::less<>> tenancies_;
  bool renewing_ = false, is_drained_ = false;
  Instant last_sent_;          // of a renewal
  uint64_t latest_index_ = 0;  // the log index of the latest renewal
  uint64_t failures_ = 0;
  TaskGroup tasks_;
};

}  // namespace asterism::applications
