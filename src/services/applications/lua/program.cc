#include "services/applications/lua/program.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/utf8.h"
#include "services/applications/erlang/term_json.h"
#include "services/applications/lua/crypto.h"

namespace asterism::applications::lua {

namespace {

constexpr size_t label_bytes_max = 64;
/// What a process may send while its application's messages pile up, so that only the process that floods is slowed.
constexpr size_t unslowed_bytes_max = 256 << 10;
constexpr int64_t deadline_ms_max = INT64_MAX / 2'000'000;

Sandbox::Reply values(std::vector<Term> terms) { return {Sandbox::Reply::Kind::done, std::move(terms)}; }

Result<Term> as_atom(const Term& name) {
  if (name.is(Term::Kind::atom)) return name;
  if (name.is(Term::Kind::binary) && name.text().size() <= Term::atom_bytes_max && is_utf8(name.text()))
    return Term::atom(name.text());
  return fail(ErrorCode::invalid_argument, "a name must be UTF-8 of at most {} bytes", Term::atom_bytes_max);
}

Result<Term> as_pid(const Term& given) {
  if (given.is(Term::Kind::pid)) return given;
  return fail(ErrorCode::invalid_argument, "a pid is expected");
}

/// {Pid, Tag} if the message is a call, and otherwise the empty list.
Term caller_of(const Term& message) {
  return message.is_tagged("$call", 4) || message.is_tagged("$gen_call", 3) ? message[1] : Term();
}

}  // namespace

class Program::Running final : public Process {
 public:
  Running(std::shared_ptr<Program> program, Sandbox::Coroutine its)
      : coroutine(std::move(its)), program_(std::move(program)) {}
  ~Running() override { program_->sandbox_.release(coroutine); }

  Sandbox::Coroutine coroutine;
  uint64_t parent = 0;
  std::string label;
  uint64_t scanned = 0;  // no message up to this number answers its request
  uint64_t effects = 0;
  std::optional<Result<Term>> outcome;  // of the latest effect
  Term caller;                          // of the request that it has taken and not answered
  bool is_request = false;              // it lives for one call
  bool is_object = false;
  size_t sent_in_backlog = 0;

 private:
  bool run(Processes&) override { return program_->run(*this); }
  void exited(const Term& reason) override {
    if (is_request && program_->host_ != nullptr) {
      const std::string& application = owner().account->application;
      program_->answer_with_error(*this, Term::binary("the request failed: see asterism app logs " + application));
    }
    if (is_object && program_->host_ != nullptr) program_->host_->exited(number(), reason);
    if (number() != program_->main_ || program_->host_ == nullptr) return;
    program_->host_->ended(reason.is(Term::Kind::binary) ? Bytes(reason.text()) : "exit " + to_string(reason));
  }

  const std::shared_ptr<Program> program_;
};

Program::Program(Processes& node, std::shared_ptr<Owner> owner, ProgramHost& host, const Clock& clock,
                 Sandbox::Limits limits, uint64_t seed)
    : node_(node), owner_(std::move(owner)), host_(&host), clock_(clock), sandbox_(limits, clock, seed, functions()) {}

std::vector<Sandbox::Function> Program::functions() {
  static constexpr std::pair<const char*, Call> calls[] = {
      {"self", &Program::self},
      {"now", &Program::now},
      {"describe", &Program::describe},
      {"ready", &Program::ready},
      {"reject", &Program::reject},
      {"parent_of", &Program::parent_of},
      {"print", &Program::print},
      {"atom", &Program::atom},
      {"show", &Program::show},
      {"reference", &Program::reference},
      {"to_json", &Program::to_json},
      {"from_json", &Program::from_json},
      {"spawn", &Program::spawn},
      {"exit", &Program::exit},
      {"signal_exit", &Program::signal_exit},
      {"trap_exits", &Program::trap_exits},
      {"register", &Program::register_name},
      {"link", &Program::link},
      {"unlink", &Program::unlink},
      {"monitor", &Program::monitor},
      {"demonitor", &Program::demonitor},
      {"send", &Program::send},
      {"receive", &Program::receive},
      {"take", &Program::take},
      {"sleep", &Program::sleep},
      {"request", &Program::request},
      {"request_spawn", &Program::request_spawn},
      {"answer", &Program::answer},
      {"reply", &Program::reply},
      {"perform", &Program::perform},
      {"outcome", &Program::outcome},
      {"backlog", &Program::backlog},
      {"troubled", &Program::troubled},
      {"next_request", &Program::next_request},
      {"refuse", &Program::refuse},
      {"spawn_request", &Program::spawn_request},
  };
  std::vector<Sandbox::Function> all = crypto_functions();
  for (const auto& [name, call] : calls)
    all.push_back({name, [this, call](const Term& arguments) { return guard(call, arguments); }});
  return all;
}

Result<Program::Reply> Program::guard(Call call, const Term& arguments) {
  // While the library loads, it makes atoms.
  if (current_ == nullptr) return atom(arguments);
  if (current_->exiting()) return Reply{Reply::Kind::blocked};
  // The node may have been frozen since the turn began. Receiving has no effect outside the process.
  if (call != &Program::receive && node_.now() >= owner_->lease_end) return Reply{Reply::Kind::retry};
  static constexpr Call sending[] = {&Program::send, &Program::request, &Program::request_spawn,
                                     &Program::link, &Program::monitor, &Program::signal_exit};
  if (std::ranges::count(sending, call) > 0) {
    TRY(const bool waits, must_wait_to_send(arguments.weight()));
    if (waits) return Reply{Reply::Kind::blocked};
  }
  return (this->*call)(arguments);
}

Result<bool> Program::must_wait_to_send(size_t bytes) {
  const Backlog backlog = node_.backlog(*owner_->account);
  if (backlog == Backlog::none) {
    current_->sent_in_backlog = 0;
    return false;
  }
  if (current_->sent_in_backlog < unslowed_bytes_max) {
    current_->sent_in_backlog += bytes;
    return false;
  }
  if (backlog == Backlog::stalled)
    return fail(ErrorCode::overloaded,
                "the application has too many waiting messages, links and monitors, for 10 s now");
  node_.wake_at(*current_, node_.now() + Processes::backlog_poll);
  return true;
}

Program::Running& Program::add_process(Sandbox::Coroutine coroutine) {
  return static_cast<Running&>(
      node_.spawn(std::make_unique<Running>(shared_from_this(), std::move(coroutine)), owner_));
}

/// Null if the program has ended.
Program::Running* Program::add_entry_process() {
  const auto coroutine = sandbox_.start();
  if (coroutine) return &add_process(*coroutine);
  host_->ended(sandbox_.failure());
  return nullptr;
}

void Program::start(Naming naming) {
  Running* main = add_entry_process();
  if (main == nullptr) return;
  main_ = main->number();
  if (naming == Naming::application) node_.register_name(*main, owner_->account->application);
}

uint64_t Program::spawn_object() {
  ASSERT(current_ == nullptr);
  Running* object = add_entry_process();
  if (object == nullptr) return 0;
  object->is_object = true;
  return object->number();
}

uint64_t Program::current() const { return current_ != nullptr ? current_->number() : 0; }

void Program::upgrade() {
  if (const Process* main = node_.find(main_))
    node_.deliver({Signal::Kind::message, {}, main->pid(), Term::atom("$upgrade")}, nullptr);
}

void Program::stop(const Term& reason) {
  host_ = nullptr;
  node_.visit(*owner_, [&](Process& process) { node_.exit(process, reason); });
}

Term Program::list_processes(size_t most) const {
  std::vector<Running*> all;
  node_.visit(*owner_, [&](Process& process) { all.push_back(static_cast<Running*>(&process)); });
  const auto end = all.begin() + static_cast<ptrdiff_t>(std::min(most, all.size()));
  std::ranges::partial_sort(all, end, {}, &Running::number);
  std::vector<Term> listed;
  for (Running* process : std::span(all.begin(), end)) {
    const std::string_view name = process->name().empty() ? process->label : process->name();
    listed.push_back(Term::map({{Term::binary("pid"), Term::integer(process->pid().number())},
                                {Term::binary("parent"), Term::integer(static_cast<int64_t>(process->parent))},
                                {Term::binary("name"), Term::binary(Bytes(name))},
                                {Term::binary("mailbox"), Term::integer(std::ssize(process->mailbox().messages()))}}));
  }
  return Term::list(std::move(listed));
}

bool Program::run(Running& process) {
  // A process that waits for a time of its own sets its timer again when it runs.
  if (const auto later = sandbox_.postponement(process.coroutine)) {
    node_.wake_at(process, *later);
    return false;
  }
  current_ = &process;
  const Sandbox::Pause pause = sandbox_.resume(process.coroutine);
  current_ = nullptr;
  if (pause == Sandbox::Pause::ended) {
    const std::string& verdict = process.coroutine.verdict;
    node_.exit(process, Term::binary(verdict.empty() ? "an error in the handling of an error" : verdict));
  }
  check_memory();
  if (!sandbox_.failure().empty() && host_ != nullptr) host_->ended(sandbox_.failure());
  return pause == Sandbox::Pause::interrupted;
}

void Program::check_memory() {
  if (!sandbox_.check_memory()) return;
  // A process that is exiting is not visited, and frees its memory by itself.
  node_.visit(*owner_, [&](Process& process) {
    if (sandbox_.blame_for_memory(static_cast<Running&>(process).coroutine)) node_.wake(process);
  });
}

void Program::answer_with_error(Running& process, Term text) {
  const Term error = Term::tuple({Term::atom("error"), std::move(text)});
  auto signal = reply_signal(process.pid(), std::exchange(process.caller, {}), error);
  if (signal) node_.route(std::move(*signal), owner_->account);
}

Result<Term> Program::address(const Term& given) {
  if (given.is(Term::Kind::pid)) return given;
  if (given.is(Term::Kind::tuple) && given.items().size() == 2) {
    TRY(Term name, as_atom(given[0]));
    TRY(Term node, as_atom(given[1]));
    return host_->admit(Term::tuple({std::move(name), std::move(node)}));
  }
  if (given.is_atom("nil")) return fail(ErrorCode::invalid_argument, "a pid or a name is expected, not nil");
  TRY(const Term name, as_atom(given));
  const Process* own = node_.find(fmt::format("{}.{}", owner_->account->application, name.text()));
  return own != nullptr ? own->pid() : host_->admit(name);
}

/// Anything but an integer means no deadline.
Program::Reply Program::wait_until(const Term& deadline_ms, Reply afterwards) {
  const bool limited = deadline_ms.is(Term::Kind::integer) && deadline_ms.number() < deadline_ms_max;
  const Instant at = limited ? Instant() + std::max<int64_t>(deadline_ms.number(), 0) * 1ms : Instant::never();
  const bool passed = limited && node_.now() >= at;
  node_.wake_at(*current_, passed ? Instant::never() : at);
  return passed ? std::move(afterwards) : Reply{Reply::Kind::blocked};
}

Program::Reply Program::hand_over(size_t index) {
  current_->coroutine.busy = {};
  node_.wake_at(*current_, Instant::never());
  return values({current_->mailbox().take(index).value, Term::integer(0)});
}

Result<Program::Reply> Program::self(const Term&) { return values({current_->pid()}); }
Result<Program::Reply> Program::describe(const Term&) { return values({host_->description()}); }
Result<Program::Reply> Program::reference(const Term&) { return values({node_.make_reference()}); }

/// Milliseconds of the monotonic clock, and since 1970.
Result<Program::Reply> Program::now(const Term&) {
  return values({Term::integer((node_.now() - Instant()) / 1ms), Term::integer(clock_.wall_now().us / 1000)});
}

Result<Program::Reply> Program::ready(const Term& arguments) {
  host_->ready(arguments[0].number());
  return Reply();
}

Result<Program::Reply> Program::reject(const Term& arguments) {
  host_->reject(arguments[0].number(), arguments[1].text());
  return Reply();
}

/// The pid of the process that has spawned the one with this name; nothing unless both run.
Result<Program::Reply> Program::parent_of(const Term& arguments) {
  const std::string name = fmt::format("{}.{}", owner_->account->application, arguments[0].text());
  const Process* parent = nullptr;
  node_.visit(*owner_, [&](Process& process) {
    if (process.name() == name) parent = node_.find(static_cast<Running&>(process).parent);
  });
  return parent != nullptr ? values({parent->pid()}) : Reply();
}

Result<Program::Reply> Program::troubled(const Term& arguments) {
  host_->troubled(arguments[0].text());
  return Reply();
}

Result<Program::Reply> Program::print(const Term& arguments) {
  host_->print(arguments[1].is_atom("true"), arguments[0].text());
  return Reply();
}

/// In a list, so that the atom nil stays one.
Result<Program::Reply> Program::atom(const Term& arguments) {
  TRY(Term name, as_atom(arguments[0]));
  return values({Term::list({std::move(name)})});
}

/// A term's text and its kind.
Result<Program::Reply> Program::show(const Term& arguments) {
  using Kind = Term::Kind;
  const Term& term = arguments[0];
  const char* kind = term.is(Kind::atom)        ? "atom"
                     : term.is(Kind::pid)       ? "pid"
                     : term.is(Kind::reference) ? "reference"
                                                : "term";
  return values({Term::binary(to_string(term)), Term::binary(kind)});
}

Result<Program::Reply> Program::to_json(const Term& arguments) {
  auto written = term_to_exact_json(arguments[0], FloatNotation::plain, string_bytes_max);
  if (!written && written.error().code == ErrorCode::too_large)
    return fail(ErrorCode::too_large, "a string has more than 2 MiB");
  TRY(std::string json, std::move(written));
  return values({Term::binary(std::move(json))});
}

Result<Program::Reply> Program::from_json(const Term& arguments) {
  TRY(Term term, term_from_json(arguments[0].text()));
  return values({std::move(term)});
}

/// The coroutine's handle, whether to link, and a label.
Result<Program::Reply> Program::spawn(const Term& arguments) {
  Running& process = add_process(sandbox_.adopt(arguments[0].number()));
  process.parent = current_->number();
  process.label = arguments[2].text().substr(0, label_bytes_max);
  if (arguments[1].is_atom("true")) node_.link(*current_, process.pid());
  return values({process.pid()});
}

Result<Program::Reply> Program::exit(const Term& arguments) {
  node_.exit(*current_, arguments[0]);
  return Reply{Reply::Kind::blocked};
}

Result<Program::Reply> Program::signal_exit(const Term& arguments) {
  TRY(Term pid, as_pid(arguments[0]));
  node_.route({Signal::Kind::exit, current_->pid(), std::move(pid), arguments[1]}, owner_->account);
  return Reply();
}

Result<Program::Reply> Program::trap_exits(const Term& arguments) {
  current_->traps_exits = !arguments[0].is_atom("false");
  return Reply();
}

Result<Program::Reply> Program::register_name(const Term& arguments) {
  TRY(const Term own, as_atom(arguments[0]));
  std::string name = fmt::format("{}.{}", owner_->account->application, own.text());
  TRY_STATUS(as_atom(Term::binary(name)));
  if (!node_.register_name(*current_, name))
    return fail(ErrorCode::already_exists, "the name {} is taken, or this process has a name", name);
  return values({Term::binary(std::move(name))});
}

Result<Program::Reply> Program::link(const Term& arguments) {
  TRY(const Term pid, as_pid(arguments[0]));
  node_.link(*current_, pid);
  return Reply();
}

Result<Program::Reply> Program::unlink(const Term& arguments) {
  TRY(const Term pid, as_pid(arguments[0]));
  node_.unlink(*current_, pid);
  return Reply();
}

Result<Program::Reply> Program::monitor(const Term& arguments) {
  TRY(const Term to, address(arguments[0]));
  return values({node_.monitor(*current_, to)});
}

/// Also removes the monitor's message.
Result<Program::Reply> Program::demonitor(const Term& arguments) {
  if (node_.demonitor(*current_, arguments[0])) return Reply();
  const auto messages = current_->mailbox().messages();
  const auto found = std::ranges::find_if(messages, [&](const Message& message) {
    return message.value.is_tagged("DOWN", 5) && message.value[1] == arguments[0];
  });
  if (found != messages.end()) current_->mailbox().take(found - messages.begin());
  return Reply();
}

Result<Program::Reply> Program::send(const Term& arguments) {
  TRY(Term to, address(arguments[0]));
  if (arguments.items().size() != 2) return fail(ErrorCode::invalid_argument, "send takes an address and a message");
  node_.send(*current_, std::move(to), arguments[1]);
  return Reply();
}

/// A deadline, and nothing or a message's number. Takes the first message, or shows the one after that number. Returns
/// it and its number, or nothing at the deadline.
Result<Program::Reply> Program::receive(const Term& arguments) {
  const Mailbox& mailbox = current_->mailbox();
  const size_t index = mailbox.index_after(arguments[1].number());
  if (index == mailbox.messages().size()) return wait_until(arguments[0], Reply());
  if (!arguments[1].is(Term::Kind::integer)) return hand_over(0);
  const Message& message = mailbox.messages()[index];
  return values({message.value, Term::integer(static_cast<int64_t>(message.number))});
}

/// Takes the first message, as a server does between its calls.
Result<Program::Reply> Program::next_request(const Term&) {
  sandbox_.settle(current_->coroutine);
  current_->caller = caller_of(current_->mailbox().empty() ? Term() : current_->mailbox().messages()[0].value);
  return current_->mailbox().empty() ? Reply{Reply::Kind::blocked} : hand_over(0);
}

/// Answers the call that next_request() has taken with an error, even if Lua could not hold the message.
Result<Program::Reply> Program::refuse(const Term& arguments) {
  answer_with_error(*current_, arguments[0]);
  return Reply();
}

/// A coroutine's handle. Waits for a call, and moves it to a new process, which answers it with an error if it exits
/// without a reply.
Result<Program::Reply> Program::spawn_request(const Term& arguments) {
  Mailbox& mailbox = current_->mailbox();
  while (!mailbox.empty() && !mailbox.messages()[0].value.is_tagged("$call", 4)) mailbox.take();
  if (mailbox.empty()) return Reply{Reply::Kind::blocked};
  sandbox_.settle(current_->coroutine);
  const Message call = mailbox.take();
  Running& process = add_process(sandbox_.adopt(arguments[0].number()));
  process.parent = current_->number();
  process.label = "request";
  process.is_request = true;
  process.caller = caller_of(call.value);
  sandbox_.mark_as_request(process.coroutine);
  node_.deliver({Signal::Kind::message, {}, process.pid(), call.value}, call.charge.account());
  return Reply();
}

Result<Program::Reply> Program::take(const Term& arguments) {
  const Mailbox& mailbox = current_->mailbox();
  const auto number = static_cast<uint64_t>(arguments[0].number());
  const size_t index = mailbox.index_after(number - 1);
  if (index < mailbox.messages().size() && mailbox.messages()[index].number == number) hand_over(index);
  return Reply();
}

Result<Program::Reply> Program::sleep(const Term& arguments) { return wait_until(arguments[0], Reply()); }

/// An address, a label, and the rest of the request. Returns the reference for answer().
Result<Program::Reply> Program::request(const Term& arguments) {
  TRY(Term to, address(arguments[0]));
  const auto waiting = current_->mailbox().messages();
  current_->scanned = waiting.empty() ? 0 : waiting.back().number;
  Term monitor = node_.monitor(*current_, to);
  const Term tag = Term::improper_list({Term::atom("alias"), monitor});
  std::vector<Term> items{arguments[1], Term::tuple({current_->pid(), tag})};
  for (size_t i = 2; i < arguments.items().size(); ++i) items.push_back(arguments[i]);
  node_.send(*current_, std::move(to), Term::tuple(std::move(items)));
  return values({std::move(monitor)});
}

/// {Module, Node}, and Signal's value. Returns the reference for answer().
Result<Program::Reply> Program::request_spawn(const Term& arguments) {
  TRY(Term to, address(arguments[0]));
  if (!to.is(Term::Kind::tuple) || !arguments[1][1].is(Term::Kind::list))
    return fail(ErrorCode::invalid_argument, "an Erlang node and a list of arguments are expected");
  current_->scanned = 0;
  return values({node_.request_spawn(*current_, std::move(to), arguments[1])});
}

/// A request's reference and a deadline. Returns true and the reply, or false and the reason why there is none.
Result<Program::Reply> Program::answer(const Term& arguments) {
  const Term& monitor = arguments[0];
  Mailbox& mailbox = current_->mailbox();
  for (size_t i = mailbox.index_after(current_->scanned); i < mailbox.messages().size(); ++i) {
    const Term message = mailbox.messages()[i].value;
    current_->scanned = mailbox.messages()[i].number;
    const bool down = message.is_tagged("DOWN", 5) && message[1] == monitor;
    if (!down && message[0] != monitor && message[0][1] != monitor) continue;
    hand_over(i);
    if (!down) TRY_STATUS(demonitor(arguments));
    return values({Term::boolean(!down), message[down ? 4 : 1]});
  }
  Reply waited = wait_until(arguments[1], values({Term::boolean(false), Term::atom("timeout")}));
  if (waited.kind == Reply::Kind::done) node_.demonitor(*current_, monitor);
  return waited;
}

Result<Program::Reply> Program::reply(const Term& arguments) {
  if (arguments[0] == current_->caller) current_->caller = {};
  auto signal = reply_signal(current_->pid(), arguments[0], arguments[1]);
  if (signal) node_.route(std::move(*signal), owner_->account);
  return Reply();
}

Result<Program::Reply> Program::perform(const Term& arguments) {
  current_->outcome.reset();
  host_->perform(arguments, [&node = node_, number = current_->number(), effect = ++current_->effects,
                             charge = Charge(owner_->account, arguments.weight())](Result<Term> result) {
    auto* process = static_cast<Running*>(node.find(number));
    if (process == nullptr || process->effects != effect) return;
    process->outcome = std::move(result);
    node.wake(*process);
  });
  return Reply();
}

Result<Program::Reply> Program::outcome(const Term&) {
  if (!current_->outcome) return Reply{Reply::Kind::blocked};
  TRY(Term value, *std::exchange(current_->outcome, std::nullopt));
  return values({std::move(value)});
}

/// The bytes of the application that wait to be sent to other members.
Result<Program::Reply> Program::backlog(const Term&) {
  return values({Term::integer(static_cast<int64_t>(owner_->account->unsent_bytes))});
}

}  // namespace asterism::applications::lua
