// The processes of one node: their scheduler, and Erlang's rules for messages, links, monitors and exits.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <unordered_map>

#include "engine/runtime/executor.h"
#include "services/applications/erlang/signal.h"
#include "services/applications/process/mailbox.h"

namespace asterism::applications {

class Processes;

/// Processes that share limits and a lease: those of one instance of an application, or the node's own. Owners take
/// turns, so one with many busy processes gets no more time than another.
struct Owner {
  /// Beyond the first, senders are slowed.
  static constexpr size_t crowded_bytes = 64 << 20, mailbox_bytes_max = 256 << 20;

  /// Charged for what its processes send. Null for the node's own.
  std::shared_ptr<Account> account{};
  /// Its processes do not run from this instant on: see Processes::extend.
  Instant lease_end = Instant::never();
  /// Called for a message that is dropped because the mailboxes hold mailbox_bytes_max. Without it there is no limit.
  std::function<void()> on_overflow{};

  // Kept by Processes.
  size_t processes = 0, mailbox_bytes = 0;
  std::deque<uint64_t> ready{};
  bool scheduled = false;
};

class Process {
 public:
  virtual ~Process() = default;
  /// Works for a fraction of a millisecond. True asks for another turn; otherwise the next one follows a message,
  /// Processes::wake or its timer.
  virtual bool run(Processes& node) = 0;
  /// Called once when it has exited, outside of any turn.
  virtual void exited(const Term& /*reason*/) {}

  const Term& pid() const { return pid_; }
  uint64_t number() const { return pid_.number(); }
  Owner& owner() const { return *owner_; }
  Mailbox& mailbox() { return mailbox_; }
  bool exiting() const { return exiting_; }
  /// Empty unless it is registered.
  std::string_view name() const { return ties_ ? std::string_view(ties_->name) : std::string_view(); }

  /// Exit signals arrive as messages {'EXIT', Pid, Reason}.
  bool traps_exits = false;

 private:
  friend class Processes;
  struct Tie {
    Term other{}, as{};
    Charge charge{};
  };
  struct Ties {
    std::map<Term, Charge> links;
    std::map<Term, Tie> monitors;  // by reference: the process that this one monitors
    std::map<Term, Tie> watchers;  // by reference: the process that monitors this one `as` a pid or a name
    std::string name;
  };
  Ties& ties() { return *(ties_ ? ties_ : ties_ = std::make_unique<Ties>()); }

  bool queued_ = false, exiting_ = false;
  Term pid_;
  std::shared_ptr<Owner> owner_;
  Mailbox mailbox_;
  std::unique_ptr<Ties> ties_;
  Instant timer_ = Instant::never();
};

/// Used by one core. No call runs or destroys a process: both happen in turns of the executor.
class Processes final : Ready {
 public:
  using From = std::shared_ptr<Account>;
  /// A sender that is slowed asks again this often. A backlog is stalled after `stall_time` without progress.
  static constexpr Duration backlog_poll = 2ms, stall_time = 10s;
  /// What a sender may have on its way to other members, and in crowded mailboxes.
  static constexpr size_t window_bytes = 1 << 20;
  struct Surroundings {
    /// Takes a signal for another node. If it cannot be delivered, node_down() must follow, but not within this call.
    std::function<void(const Signal&, const From&)> forward{};
    /// The process that stands for a name which is not registered here, or null. It may `create` one.
    std::function<Process*(std::string_view name, bool create)> stand_in{};
    /// Serves a spawn request: see Processes::answer_spawn.
    std::function<void(const Signal&, const From&)> spawn{};
  };

  /// `node`: name@host. `creation` differs between the starts of a node.
  Processes(Executor& executor, std::string_view node, uint32_t creation, Surroundings surroundings);
  ~Processes() = default;

  std::string_view node() const { return first_pid_.text(); }
  uint32_t creation() const { return first_pid_.creation(); }
  Instant now() const { return executor_.now(); }
  size_t size() const { return processes_.size(); }
  uint64_t delivered() const { return delivered_; }
  const std::shared_ptr<Owner>& own() const { return own_; }
  Term make_reference();

  /// Its first turn follows.
  Process& spawn(std::unique_ptr<Process> process, std::shared_ptr<Owner> owner);
  /// Null if it has exited.
  Process* find(uint64_t number) const;
  Process* find(std::string_view name) const;
  /// False if the name is taken or the process has one.
  bool register_name(Process& process, std::string name);
  /// In no order.
  void visit(const Owner& owner, const std::function<void(Process&)>& visitor) const;

  void wake(Process& process);
  /// Replaces its timer. Instant::never() cancels it.
  void wake_at(Process& process, Instant at);
  /// The first reason counts.
  void exit(Process& process, Term reason);
  /// Lets the owner's processes run until then.
  void extend(const std::shared_ptr<Owner>& owner, Instant lease_end);
  /// The sender of this account must wait, and ask again, while too many of its messages wait here or on other members.
  Backlog backlog(Account& account) const;
  /// Closes the account, and removes its messages from all mailboxes.
  void discard(Account& account);

  // `to` is an address as in Signal.

  void send(const Process& from, Term to, Term value);
  void link(Process& from, const Term& pid);
  void unlink(Process& from, const Term& pid);
  /// The reference is also an alias of the process, until the monitor ends.
  Term monitor(Process& from, const Term& to);
  /// False if the monitor had ended.
  bool demonitor(Process& from, const Term& reference);
  /// Asks another node for a process, with Signal's `to` and `value`. The answer is {Reference, Pid or an error's
  /// atom}, or a 'DOWN' message with the returned reference, which the caller demonitors.
  Term request_spawn(Process& from, Term to, Term value);
  /// Answers a spawn request, and makes the link and the monitor that it asks for. Null: there are too many processes.
  void answer_spawn(const Signal& request, Process* process, const From& account);

  /// Delivers a signal here, or forwards it to the node of its address.
  void route(Signal signal, const From& account);
  /// Delivers a signal that came from another node. It is never forwarded.
  void deliver(Signal signal, const From& account);
  /// Ends all links and monitors with that node, with the reason `noconnection`.
  void node_down(std::string_view node);

 private:
  void run() override;
  void schedule();
  void enlist(const std::shared_ptr<Owner>& owner);
  void take_turn();
  void reap(uint64_t number, const Term& reason);
  void fire_timers();
  Process* resolve(const Term& address, bool create) const;
  void put(Process& process, Term value, const From& account);
  void bounce(const Signal& signal);
  void take_exit(Process& process, const Signal& signal, const From& account);
  void take_down(Process& process, const Signal& signal, const From& account);
  void take_spawned(Process& process, const Signal& signal, const From& account);
  Term watch(Process& from, const Term& to);

  Executor& executor_;
  const Term first_pid_;
  const Surroundings surroundings_;
  const std::shared_ptr<Owner> own_ = std::make_shared<Owner>();
  uint64_t spawned_ = 0, references_ = 0, delivered_ = 0;
  std::unordered_map<uint64_t, std::unique_ptr<Process>> processes_;
  std::map<std::string, Process*, std::less<>> names_;
  std::map<Term, Process*> aliases_;
  std::deque<std::shared_ptr<Owner>> turns_;
  std::deque<std::pair<uint64_t, Term>> exits_;
  std::set<std::pair<Instant, uint64_t>> timers_;
  Timer timer_;
};

}  // namespace asterism::applications
