// The Lua processes of one instance of an application, and the calls by which they reach their node.
#pragma once

#include "engine/ports/callback.h"
#include "services/applications/lua/sandbox.h"
#include "services/applications/process/processes.h"

namespace asterism::applications::lua {

/// The instance around a program. No call may destroy the program.
class ProgramHost {
 public:
  /// A map of what Lua's `app` tells, and of `files`: the sources by name.
  virtual Term description() const = 0;
  /// The main process has loaded this version and run its `init` or `upgrade`.
  virtual void ready(uint64_t version) = 0;
  /// This version has failed to load into the running program, which goes on with the version that it had.
  virtual void reject(uint64_t version, std::string_view why) = 0;
  virtual void print(bool error, std::string_view text) = 0;
  /// A supervised process has exited, and is restarted.
  virtual void troubled(std::string_view /*why*/) {}
  /// The main process has exited, or the program as a whole has exceeded a limit.
  virtual void ended(std::string why) = 0;
  /// A process of Program::spawn_object has exited. Called outside of any turn.
  virtual void exited(uint64_t /*process*/, const Term& /*reason*/) {}
  /// Checks the permission for a name or {Name, Node}, and returns the address to use.
  virtual Result<Term> admit(const Term& address) = 0;
  /// {Name, Arguments…}: see services/applications/effects.h.
  virtual void perform(Term request, Callback<Term> done) = 0;

 protected:
  ~ProgramHost() = default;
};

/// Made with std::make_shared: its processes keep it until they are destroyed.
class Program : public std::enable_shared_from_this<Program> {
 public:
  /// The host must outlive it, or call stop() before it ends.
  Program(Processes& node, std::shared_ptr<Owner> owner, ProgramHost& host, const Clock& clock, Sandbox::Limits limits,
          uint64_t seed);

  enum class Naming : uint8_t { application, none };

  /// Starts the main process.
  void start(Naming naming = Naming::application);
  /// Starts a process of lua/objects.lua, once the host is ready, and returns its number; 0 if the program has ended.
  /// Not within a call of the host.
  uint64_t spawn_object();
  /// The number of the process that calls the host.
  uint64_t current() const;
  /// The main process loads the host's present version after the messages that it has already.
  void upgrade();
  /// All its processes exit, and the host is not called again.
  void stop(const Term& reason);

  size_t memory_bytes() const { return sandbox_.memory_bytes(); }
  /// The oldest processes, each a map with pid, parent, name and mailbox.
  Term list_processes(size_t most) const;

 private:
  class Running;
  using Reply = Sandbox::Reply;
  using Call = Result<Reply> (Program::*)(const Term& arguments);

  std::vector<Sandbox::Function> functions();
  Result<Reply> guard(Call call, const Term& arguments);
  Result<bool> must_wait_to_send(size_t bytes);
  void check_memory();
  void answer_with_error(Running& process, Term text);
  Running* add_entry_process();
  Running& add_process(Sandbox::Coroutine coroutine);
  bool run(Running& process);
  Result<Term> address(const Term& given);
  Reply wait_until(const Term& deadline_ms, Reply afterwards);
  Reply hand_over(size_t index);

  // What Lua calls, for the process that runs.
  Result<Reply> self(const Term&), now(const Term&), describe(const Term&), ready(const Term&), print(const Term&);
  Result<Reply> atom(const Term&), show(const Term&), reference(const Term&), to_json(const Term&);
  Result<Reply> from_json(const Term&), spawn(const Term&), exit(const Term&), signal_exit(const Term&);
  Result<Reply> trap_exits(const Term&), register_name(const Term&), link(const Term&), unlink(const Term&);
  Result<Reply> monitor(const Term&), demonitor(const Term&), send(const Term&), receive(const Term&);
  Result<Reply> take(const Term&), sleep(const Term&), request(const Term&), request_spawn(const Term&);
  Result<Reply> answer(const Term&), reply(const Term&), perform(const Term&), outcome(const Term&);
  Result<Reply> backlog(const Term&), reject(const Term&), parent_of(const Term&), troubled(const Term&);
  Result<Reply> next_request(const Term&), refuse(const Term&), spawn_request(const Term&);

  Processes& node_;
  const std::shared_ptr<Owner> owner_;
  ProgramHost* host_;
  const Clock& clock_;
  Running* current_ = nullptr;
  uint64_t main_ = 0;
  Sandbox sandbox_;  // last: it calls the functions while it is made
};

}  // namespace asterism::applications::lua
