#include "services/applications/process/servers.h"

#include "engine/runtime/one_shot.h"
#include "engine/runtime/timeout.h"

namespace asterism::applications {

namespace {

constexpr size_t messages_of_a_turn = 64;

class NetKernel final : public Process {
  bool run(Processes& node) override {
    if (mailbox().empty()) return false;
    const Term request = mailbox().take().value;
    if (request.is_tagged("$gen_call", 3)) {
      const Term answer = request[2].is_tagged("is_auth", 2) ? Term::atom("yes")
                                                             : Term::tuple({Term::atom("error"), Term::atom("notsup")});
      if (auto reply = reply_signal(pid(), request[1], answer)) node.route(std::move(*reply), nullptr);
    }
    return !mailbox().empty();
  }
};

/// Makes one call, and exits with the reason that `done` makes of its outcome.
class Caller final : public Process {
 public:
  using Done = std::move_only_function<Term(Result<Term>)>;
  Caller(Term name, Term function, Term arguments, Processes::From account, Done done)
      : name_(std::move(name)),
        function_(std::move(function)),
        arguments_(std::move(arguments)),
        charge_(std::move(account), arguments_.weight()),
        done_(std::move(done)) {}

 private:
  bool run(Processes& node) override {
    if (reference_ == Term()) {
      reference_ = node.monitor(*this, name_);
      const Term request = Term::tuple(
          {Term::atom("$call"), Term::tuple({pid(), reference_}), function_, std::exchange(arguments_, {})});
      node.route({Signal::Kind::message, pid(), name_, request}, std::exchange(charge_, {}).account());
    }
    while (!mailbox().empty() && !exiting()) {
      const Term message = mailbox().take().value;
      if (message[0] == reference_) node.exit(*this, done_(outcome(message[1])));
      if (message[0].is_atom("DOWN") && message[1] == reference_) node.exit(*this, done_(loss(message[4])));
    }
    return false;
  }
  static Result<Term> outcome(const Term& reply) {
    if (reply.is_tagged("ok", 2)) return reply[1];
    const ErrorCode code = reply[2].is_atom("not_found")     ? ErrorCode::not_found
                           : reply[2].is_atom("unavailable") ? ErrorCode::unavailable
                           : reply[2].is_atom("closed")      ? ErrorCode::closed
                                                             : ErrorCode::invalid_argument;
    return fail(code, "{}", reply[1].text());
  }
  Result<Term> loss(const Term& reason) const {
    if (reason.is_atom("noproc")) return fail(ErrorCode::not_found, "{} does not run", name_.text());
    return fail(ErrorCode::closed, "{} exited during the call, which may have taken effect: {}", name_.text(),
                to_string(reason));
  }

  const Term name_, function_;
  Term arguments_, reference_;
  Charge charge_;
  Done done_;
};

/// Exits at once.
class Finished final : public Process {
 public:
  explicit Finished(Term reason) : reason_(std::move(reason)) {}

 private:
  bool run(Processes& node) override {
    node.exit(*this, reason_);
    return false;
  }
  const Term reason_;
};

/// Stands for a process that an Erlang node has spawned, whose pid must be of the node that was asked.
class SpawnStandIn final : public Process {
 public:
  SpawnStandIn(const Signal& request, const Processes::From& account)
      : name_(request.to),
        function_(request.value[0]),
        arguments_(request.value[1]),
        charge_(account, arguments_.weight()) {
    traps_exits = true;
  }

 private:
  bool run(Processes& node) override {
    if (reference_ == Term()) {
      reference_ = node.monitor(*this, name_);
      const Term request = Term::tuple({Term::atom("$spawn"), pid(), function_, std::exchange(arguments_, {})});
      node.route({Signal::Kind::message, pid(), name_, request}, std::exchange(charge_, {}).account());
    }
    if (target_ == Term()) wait_for_target(node);
    for (size_t i = 0; i < messages_of_a_turn && target_ != Term() && !mailbox().empty(); ++i) {
      Message message = mailbox().take();
      const Term& value = message.value;
      if (!value.is_tagged("EXIT", 3) || !value[1].is(Term::Kind::pid))
        node.route({Signal::Kind::message, pid(), target_, value}, message.charge.account());
      else if (value[1] == target_)
        node.exit(*this, value[2]);
      else
        node.route({Signal::Kind::exit, pid(), target_, value[2]}, message.charge.account());
    }
    return target_ != Term() && !mailbox().empty();
  }
  void wait_for_target(Processes& node) {
    for (size_t i = mailbox().index_after(seen_); i < mailbox().messages().size(); ++i) {
      const Message& message = mailbox().messages()[i];
      seen_ = message.number;
      if (message.value[0].is_atom("DOWN") && message.value[1] == reference_) return node.exit(*this, message.value[4]);
      if (!message.value.is_tagged("$spawned", 2) || !message.value[1].is(Term::Kind::pid)) continue;
      target_ = mailbox().take(i).value[1];
      node.demonitor(*this, reference_);
      return;
    }
  }

  const Term name_, function_;
  Term arguments_, reference_, target_;
  Charge charge_;
  uint64_t seen_ = 0;
};

/// The exit reason by which erpc:execute_call/4 tells its outcome.
Term erpc_reason(const Term& call, const Result<Term>& outcome) {
  if (outcome) return Term::tuple({call[0], Term::atom("return"), *outcome});
  const Error& error = outcome.error();
  const Term reason = error.code == ErrorCode::not_found ? Term::atom("undef") : Term::binary(error.message);
  const Term frame = Term::tuple({call[1], call[2], Term::integer(std::ssize(call[3].items())), Term()});
  return Term::tuple({call[0], Term::atom("error"), reason, Term::list({frame})});
}

std::unique_ptr<Process> requested_process(const Signal& request, const Processes::From& account,
                                           std::string_view node) {
  const Term &function = request.value[0], &given = request.value[1];
  const bool by_erpc = request.to.is_atom("erpc");
  if (by_erpc && function.is_atom("execute_cast") && given[0].is(Term::Kind::atom))
    return std::make_unique<Caller>(given[0], given[1], given[2], account,
                                    [](const Result<Term>&) { return Term::atom("normal"); });
  if (!by_erpc || !function.is_atom("execute_call") || !given[0].is(Term::Kind::reference) ||
      !given[1].is(Term::Kind::atom) || !given[2].is(Term::Kind::atom))
    return std::make_unique<SpawnStandIn>(request, account);
  const Term call = Term::tuple({given[0], given[1], given[2], Term()});
  if (given[1].is_atom("erlang") && given[2].is_atom("node"))
    return std::make_unique<Finished>(erpc_reason(call, Term::atom(node)));
  return std::make_unique<Caller>(given[1], given[2], given[3], account,
                                  [call](const Result<Term>& outcome) { return erpc_reason(call, outcome); });
}

}  // namespace

/// Replies to calls pass through it too, so the caller needs no connection to the node of the application.
class Servers::NameStandIn final : public Process {
 public:
  NameStandIn(Servers& servers, std::string name) : servers_(servers), name_(std::move(name)) {}
  void aim_at(Processes& node, Term target) {
    target_ = std::move(target);
    reference_ = node.monitor(*this, target_);
    node.wake(*this);
  }

 private:
  bool run(Processes& node) override {
    for (size_t i = 0; i < messages_of_a_turn && target_ != Term() && !mailbox().empty() && !exiting(); ++i)
      pass_on(node, mailbox().take());
    return target_ != Term() && !mailbox().empty();
  }
  void pass_on(Processes& node, Message message) {
    Term& value = message.value;
    if (value.is_tagged("DOWN", 5) && value[1] == reference_) return node.exit(*this, value[4]);
    if (value[0].is(Term::Kind::tuple) && value[0][0] == reference_) {
      if (auto reply = reply_signal(pid(), value[0][1], value[1]))
        node.route(std::move(*reply), message.charge.account());
      return;
    }
    if (value.is_tagged("$gen_call", 3))
      value = Term::tuple({value[0], Term::tuple({pid(), Term::tuple({reference_, value[1]})}), value[2]});
    node.route({Signal::Kind::message, pid(), target_, std::move(value)}, message.charge.account());
  }
  void exited(const Term&) override {
    if (const auto found = servers_.stand_ins_.find(name_);
        found != servers_.stand_ins_.end() && found->second == number())
      servers_.stand_ins_.erase(found);
  }

  Servers& servers_;
  const std::string name_;
  Term target_, reference_;
};

Servers::Servers(Executor& executor, Processes& processes, LookUp look_up)
    : processes_(processes), look_up_(std::move(look_up)), lookups_(executor) {
  processes_.register_name(*start(std::make_unique<NetKernel>()), "net_kernel");
}

Process* Servers::start(std::unique_ptr<Process> process) {
  if (processes_.own()->processes >= processes_max) return nullptr;
  return &processes_.spawn(std::move(process), processes_.own());
}

Process* Servers::stand_in(std::string_view name, bool create) {
  if (const auto found = stand_ins_.find(name); found != stand_ins_.end())
    if (Process* process = processes_.find(found->second)) return process;
  if (!create || lookups_.size() >= lookups_max) return nullptr;
  Process* process = start(std::make_unique<NameStandIn>(*this, std::string(name)));
  if (process == nullptr) return nullptr;
  stand_ins_[std::string(name)] = process->number();
  lookups_.spawn(resolve(std::string(name), process->number()));
  return process;
}

Task<void> Servers::resolve(std::string name, uint64_t number) {
  auto pid = co_await look_up_(std::move(name));
  auto* process = static_cast<NameStandIn*>(processes_.find(number));
  if (process == nullptr) co_return;
  if (pid)
    process->aim_at(processes_, std::move(*pid));
  else
    processes_.exit(*process, Term::atom(pid.error().code == ErrorCode::not_found ? "noproc" : "noconnection"));
}

void Servers::spawn(const Signal& request, const Processes::From& account) {
  processes_.answer_spawn(request, start(requested_process(request, account, processes_.node())), account);
}

Task<Result<Term>> Servers::call(std::string name, std::string function, Term arguments, Instant deadline) {
  OneShot<Term> answer;
  auto done = [sender = answer.sender()](Result<Term> outcome) mutable {
    sender.send(std::move(outcome));
    return Term::atom("normal");
  };
  const Process* caller = start(std::make_unique<Caller>(Term::atom(name), Term::binary(std::move(function)),
                                                         std::move(arguments), nullptr, std::move(done)));
  if (caller == nullptr) co_return fail(ErrorCode::overloaded, "this node serves {} calls already", processes_max);
  // Also when this task is destroyed.
  struct Ending {
    Processes& processes;
    uint64_t number;
    ~Ending() {
      if (Process* waiting = processes.find(number)) processes.exit(*waiting, Term::atom("timeout"));
    }
  };
  const Ending ending{processes_, caller->number()};
  const auto receive = [](OneShot<Term>& from) -> Task<Result<Term>> { co_return co_await from.receive(); };
  auto outcome = co_await with_deadline(deadline, receive(answer));
  if (!outcome && outcome.error().code == ErrorCode::timeout)
    co_return fail(ErrorCode::timeout, "{} did not answer in time; the call may still take effect", name);
  co_return outcome;
}

}  // namespace asterism::applications
