// One run of an application on this node, in one epoch: its processes and their requests.
#pragma once

#include "services/applications/hosting.h"

namespace asterism::applications {

class Instance final : lua::ProgramHost {
 public:
  struct End {
    std::string why;
    bool own_fault = true;  // it lengthens the pause before the next start
  };

  /// A new version that has failed to load, while the running one goes on.
  struct Rejection {
    uint64_t version = 0;
    std::string why;
    group::CommandId roll_back;  // so that retries drop one version only
  };

  /// It runs once it has a lease. `news` is woken when it is ready or has ended, and must outlive it.
  Instance(const InstanceParts& parts, const Record& record, Release release, WaitQueue& news);
  /// Its processes exit with the reason `shutdown`.
  ~Instance();

  void extend_lease(Instant end);
  Instant lease_end() const { return owner_->lease_end; }
  /// False if the release needs a restart.
  bool upgrade(const Record& record, Release release);
  /// Stops its processes. The first reason counts.
  void ended(std::string why) override;

  uint64_t epoch() const { return epoch_; }
  uint64_t version() const { return version_; }
  /// The latest version that has started; 0 if none has.
  uint64_t ready_version() const { return ready_; }
  const std::optional<End>& end() const { return end_; }
  /// The latest rejection, unless a version has started since.
  const std::optional<Rejection>& rejection() const { return rejection_; }
  /// Why a supervisor has restarted a process since the last call; empty if none has.
  std::string take_trouble() { return std::exchange(trouble_, {}); }
  /// A map with its counts, its oldest processes and its rejection.
  Term inspect() const;

 private:
  struct Job {
    Term request;
    Callback<Term> done;
  };

  Term description() const override;
  void ready(uint64_t version) override;
  void reject(uint64_t version, std::string_view why) override;
  void print(bool error, std::string_view text) override;
  void troubled(std::string_view why) override;
  Result<Term> admit(const Term& address) override;
  void perform(Term request, Callback<Term> done) override;

  Task<void> announce_port();
  Task<void> work(std::deque<Job>& jobs, size_t& workers);
  Task<Result<Term>> execute(Term request);
  Task<Status> confirm_epoch();
  Task<Result<Term>> use_state(Term request);
  Task<Result<Term>> write_state(Term changes);
  Task<Result<std::optional<Bytes>>> read_state(Bytes key, bool may_recall);
  std::unexpected<Error> fail_state_request(Error error);

  const InstanceParts& parts_;
  const std::string name_, user_;
  const uint64_t epoch_;
  uint64_t version_, ready_ = 0;
  Release release_;
  WaitQueue& news_;
  std::optional<End> end_;
  std::optional<Rejection> rejection_;
  std::string trouble_;
  /// The key that was last read or written, with its value. No other instance writes in this epoch.
  std::optional<command::Write::Change> recalled_;
  const std::shared_ptr<Owner> owner_;
  std::shared_ptr<lua::Program> program_;
  /// Requests about the state are served one at a time, in order.
  std::deque<Job> state_jobs_, other_jobs_;
  size_t state_workers_ = 0, other_workers_ = 0;
  WaitQueue extended_;  // woken when the lease is extended
  TaskGroup tasks_;
};

}  // namespace asterism::applications
