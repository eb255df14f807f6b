// The objects of one application in one group: a Lua program with a process for each loaded object.
#pragma once

#include <list>

#include "services/applications/hosting.h"
#include "services/applications/objects/call.h"
#include "services/applications/objects/claim.h"
#include "services/applications/objects/definitions.h"

namespace asterism::applications::objects {

/// They outlive all hosts.
struct HostParts {
  const InstanceParts& node;
  Store& store;
  uint64_t calls = 0, timers = 0, loads = 0;  // for metrics
};

/// An object gets one call at a time, and the next one only when all that the last has asked for has ended.
class ObjectHost final : lua::ProgramHost {
 public:
  static constexpr Duration idle_limit = 30s, drain_limit = 3s, failure_pause = 1s;
  /// For running calls when a new version is deployed. The group's next calls wait meanwhile, and must not expire.
  static constexpr Duration replace_limit = start_limit - 2s;
  /// For each MiB of the application's memory limit. Beyond it, the objects that have been idle longest are unloaded.
  static constexpr size_t loaded_per_mib = 8;

  /// It runs once it has a lease. `epoch` is higher than that of the group's earlier hosts. `news` is woken when it has
  /// finished. The references must outlive it.
  ObjectHost(HostParts& parts, Claim& claim, std::shared_ptr<const Definition> definition, uint64_t epoch,
             WaitQueue& news);
  ~ObjectHost();

  /// Only while it takes calls. The errors of the outcome: not_started(), and those of Call. A timer's call succeeds
  /// once the timer is removed or postponed.
  void add(Call call, OneShot<Term>::Sender outcome);
  void extend_lease(Instant end);
  /// It begins no more calls, and stops when the running ones have ended, or after `limit`. Of several
  /// limits, the one that ends first holds.
  void drain(Duration limit = drain_limit);
  /// Enforces the limits on time; to be called every few tenths of a second. Without objects it stops.
  void tidy();

  const std::shared_ptr<const Definition>& definition() const { return definition_; }
  bool takes_calls() const { return !drain_end_ && !is_stopped_; }
  /// No code runs, and no request of an object is in flight.
  bool has_finished() const { return is_stopped_ && effects_ == 0; }
  bool has_just_failed() const { return !failure_.empty() && now() < failed_at_ + failure_pause; }
  const std::string& failure() const { return failure_; }
  size_t loaded_objects() const { return by_process_.size(); }

 private:
  struct Pending {
    Call call;
    OneShot<Term>::Sender outcome;
  };
  /// An object that is loaded, or has calls or requests in flight.
  struct Slot {
    Bytes key{};
    uint64_t process = 0;  // 0: it is not loaded
    std::list<Pending> waiting{};
    std::optional<Pending> running{};
    uint64_t serial = 0;           // of the running call
    bool handles_message = false;  // that was sent to its pid
    size_t effects = 0;            // requests in flight
    Instant since{};               // when it became busy or idle
    std::optional<std::list<Slot*>::iterator> idle_place{};
    bool has_read_timer = false;              // in the running call
    std::optional<proto::Timer> due_timer{};  // that the running call handles, and has not set or cancelled

    bool is_busy() const { return running || handles_message || effects > 0; }
  };

  // lua::ProgramHost
  Term description() const override;
  void ready(uint64_t version) override;
  void reject(uint64_t version, std::string_view why) override;
  void print(bool error, std::string_view text) override;
  void ended(std::string why) override;
  void exited(uint64_t process, const Term& reason) override;
  Result<Term> admit(const Term& address) override;
  void perform(Term request, Callback<Term> done) override;

  void advance(Slot& slot);
  void drop_expired_calls(Slot& slot);
  void begin_call(Slot& slot);
  void end_call(Slot& slot, Result<Term> result);
  void note_progress(Slot& slot, const Term& request);
  void unload(Slot& slot);
  void make_room();
  void stop(std::string_view why);
  Task<void> begin_waiting_calls();

  // host_effects.cc
  void begin_effect(Slot* slot);
  void end_effect(Slot* slot);
  Task<void> run_effect(Slot* slot, Term request, Callback<Term> done);
  Task<Result<Term>> use_neighbour(Term request);
  Task<Result<Term>> use_state(Slot& slot, Term request);
  Task<Result<Term>> use_timer(Slot& slot, Term request);
  Task<Status> write_timer(Slot& slot, proto::Timer timer);
  Task<void> settle_timer(Slot& slot, std::optional<proto::Timer> timer, bool has_failed,
                          OneShot<Term>::Sender outcome);
  proto::Question question_about(const Slot& slot, proto::Question::Kind kind, BytesView name) const;

  Instant now() const { return parts_.node.processes.now(); }
  std::string writer_name() const { return fmt::format("{}/{}", definition_->name, claim_.group()); }

  HostParts& parts_;
  Claim& claim_;
  const std::shared_ptr<const Definition> definition_;
  const uint64_t epoch_;
  WaitQueue& news_;
  const Instant made_at_ = now();
  const std::shared_ptr<Owner> owner_;
  std::shared_ptr<lua::Program> program_;

  bool is_ready_ = false, is_stopped_ = false;
  std::optional<Instant> drain_end_;
  std::string failure_;
  Instant failed_at_{};
  uint64_t serial_ = 0;
  std::map<Bytes, Slot> slots_;
  std::map<uint64_t, Slot*> by_process_;
  std::list<Slot*> idle_;  // loaded and without work, the longest idle first
  size_t effects_ = 0;
  Semaphore neighbour_turns_{effects_at_once_max};
  TaskGroup tasks_;
};

}  // namespace asterism::applications::objects
