#include "services/applications/process/processes.h"

#include <algorithm>

namespace asterism::applications {

namespace {

/// The core is given back after this time, or after so many turns, since simulated time stands still meanwhile.
constexpr Duration slice_time = 1ms;
constexpr size_t slice_turns = 4096;
/// The turn of an owner with a lease always begins with a look at the clock.
constexpr size_t turns_between_clock_reads = 8;
constexpr size_t tie_overhead_bytes = 256;

Charge tie_charge(const Processes::From& account, const Term& other) {
  return {account, tie_overhead_bytes + other.weight()};
}

}  // namespace

Processes::Processes(Executor& executor, std::string_view node, uint32_t creation, Surroundings surroundings)
    : executor_(executor),
      first_pid_(Term::pid(node, creation, 0)),
      surroundings_(std::move(surroundings)),
      timer_(executor) {}

Term Processes::make_reference() {
  Bytes words;
  ByteWriter out(words);
  // Erlang's first word has 18 bits.
  out.u32_be(++references_ & 0x3ffff);
  out.u32_be(references_ >> 18);
  out.u32_be(references_ >> 50);
  return Term::reference(node(), creation(), std::move(words));
}

Process& Processes::spawn(std::unique_ptr<Process> process, std::shared_ptr<Owner> owner) {
  Process& made = *processes_.emplace(++spawned_, std::move(process)).first->second;
  made.pid_ = first_pid_.with_number(spawned_);
  made.mailbox_.count_in(owner->mailbox_bytes);
  ++owner->processes;
  made.owner_ = std::move(owner);
  wake(made);
  return made;
}

Process* Processes::find(uint64_t number) const {
  const auto found = processes_.find(number);
  return found == processes_.end() || found->second->exiting_ ? nullptr : found->second.get();
}

Process* Processes::find(std::string_view name) const {
  const auto found = names_.find(name);
  return found == names_.end() ? nullptr : found->second;
}

bool Processes::register_name(Process& process, std::string name) {
  if (process.exiting_ || !process.name().empty() || !names_.emplace(name, &process).second) return false;
  process.ties().name = std::move(name);
  return true;
}

void Processes::visit(const Owner& owner, const std::function<void(Process&)>& visitor) const {
  for (const auto& [number, process] : processes_)
    if (process->owner_.get() == &owner && !process->exiting_) visitor(*process);
}

void Processes::schedule() {
  if (!queued()) executor_.post_long(*this);
}

void Processes::enlist(const std::shared_ptr<Owner>& owner) {
  if (owner->scheduled || owner->ready.empty()) return;
  owner->scheduled = true;
  turns_.push_back(owner);
  schedule();
}

void Processes::wake(Process& process) {
  if (process.exiting_ || std::exchange(process.queued_, true)) return;
  process.owner_->ready.push_back(process.number());
  enlist(process.owner_);
}

void Processes::extend(const std::shared_ptr<Owner>& owner, Instant lease_end) {
  owner->lease_end = std::max(owner->lease_end, lease_end);
  enlist(owner);
}

void Processes::wake_at(Process& process, Instant at) {
  if (process.timer_ == at) return;
  timers_.erase({std::exchange(process.timer_, at), process.number()});
  if (at == Instant::never()) return;
  if (const auto place = timers_.emplace(at, process.number()).first; place == timers_.begin())
    timer_.arm(at, [this] { fire_timers(); });
}

void Processes::fire_timers() {
  for (const Instant until = now(); !timers_.empty() && timers_.begin()->first <= until;) {
    Process& process = *processes_.at(timers_.begin()->second);
    wake_at(process, Instant::never());
    wake(process);
  }
  if (!timers_.empty()) timer_.arm(timers_.begin()->first, [this] { fire_timers(); });
}

void Processes::run() {
  Instant time = now();
  const Instant until = time + slice_time;
  for (size_t turn = 0; !exits_.empty() || !turns_.empty(); ++turn) {
    const bool leased = exits_.empty() && turns_.front()->lease_end != Instant::never();
    if (leased || turn % turns_between_clock_reads == 0) time = now();
    if (turn == slice_turns || (turn > 0 && time >= until)) return schedule();
    if (!exits_.empty()) {
      const auto [number, reason] = std::move(exits_.front());
      exits_.pop_front();
      reap(number, reason);
    } else if (time < turns_.front()->lease_end) {
      take_turn();
    } else {
      turns_.front()->scheduled = false;
      turns_.pop_front();
    }
  }
  unqueue();
}

void Processes::take_turn() {
  const std::shared_ptr<Owner> owner = std::move(turns_.front());
  turns_.pop_front();
  Process* process = find(owner->ready.front());
  owner->ready.pop_front();
  if (process != nullptr) {
    process->queued_ = false;
    if (process->run(*this)) wake(*process);
  }
  owner->scheduled = false;
  enlist(owner);
}

void Processes::exit(Process& process, Term reason) {
  if (std::exchange(process.exiting_, true)) return;
  if (!process.name().empty()) names_.erase(process.ties_->name);
  exits_.emplace_back(process.number(), std::move(reason));
  schedule();
}

void Processes::reap(uint64_t number, const Term& reason) {
  const std::unique_ptr<Process> process = std::move(processes_.extract(number).mapped());
  wake_at(*process, Instant::never());
  --process->owner_->processes;
  process->exited(reason);
  if (!process->ties_) return;
  // A reason is shared by all its copies, so none is charged.
  Process::Ties& ties = *process->ties_;
  while (!ties.monitors.empty()) demonitor(*process, Term(ties.monitors.begin()->first));
  for (const auto& [pid, charge] : ties.links) route({Signal::Kind::link_exit, process->pid_, pid, reason}, nullptr);
  for (const auto& [reference, tie] : ties.watchers)
    route({Signal::Kind::down, tie.as, tie.other, reason, reference}, nullptr);
}

Backlog Processes::backlog(Account& account) const {
  const auto crowded = account.crowded.lock();
  const size_t crowd_bytes = crowded ? crowded->mailbox_bytes : 0;
  const bool is_crowded_out = crowd_bytes > Owner::crowded_bytes && account.bytes > window_bytes;
  Backlog worst = Backlog::none;
  if (account.exceeded() || is_crowded_out || account.unsent_bytes > window_bytes) {
    const size_t progress = account.released_bytes + crowd_bytes + 1;
    if (std::exchange(account.progress, progress) != progress) account.progressed = now();
    worst = now() - account.progressed < stall_time ? Backlog::moving : Backlog::stalled;
  } else {
    account.progress = 0;
  }
  for (const auto& [member, told] : account.elsewhere) worst = std::max(worst, told);
  return worst;
}

void Processes::discard(Account& account) {
  account.closed = true;
  for (const auto& [number, process] : processes_) process->mailbox_.remove_closed_accounts();
}

void Processes::send(const Process& from, Term to, Term value) {
  if (Process* here = to.is(Term::Kind::pid) ? resolve(to, false) : nullptr)
    return put(*here, std::move(value), from.owner_->account);
  route({Signal::Kind::message, from.pid_, std::move(to), std::move(value)}, from.owner_->account);
}

void Processes::link(Process& from, const Term& pid) {
  if (pid == from.pid_ || !from.ties().links.try_emplace(pid, tie_charge(from.owner_->account, pid)).second) return;
  route({Signal::Kind::link, from.pid_, pid}, from.owner_->account);
}

void Processes::unlink(Process& from, const Term& pid) {
  if (from.ties().links.erase(pid) == 0) return;
  route({Signal::Kind::unlink, from.pid_, pid, Term::integer(static_cast<int64_t>(++references_))},
        from.owner_->account);
}

Term Processes::watch(Process& from, const Term& to) {
  Term reference = make_reference();
  from.ties().monitors[reference] = {to, {}, tie_charge(from.owner_->account, to)};
  aliases_[reference] = &from;
  return reference;
}

Term Processes::monitor(Process& from, const Term& to) {
  Term reference = watch(from, to);
  route({Signal::Kind::monitor, from.pid_, to, {}, reference}, from.owner_->account);
  return reference;
}

bool Processes::demonitor(Process& from, const Term& reference) {
  const auto tie = from.ties().monitors.extract(reference);
  if (!tie) return false;
  aliases_.erase(reference);
  route({Signal::Kind::demonitor, from.pid_, tie.mapped().other, {}, reference}, from.owner_->account);
  return true;
}

Term Processes::request_spawn(Process& from, Term to, Term value) {
  Term reference = watch(from, to);
  route({Signal::Kind::spawn, from.pid_, std::move(to), std::move(value), reference}, from.owner_->account);
  return reference;
}

void Processes::answer_spawn(const Signal& request, Process* process, const From& account) {
  int64_t flags = 0;
  for (const Term& option : process != nullptr ? request.value[3].items() : std::span<const Term>()) {
    if (option.is_atom("link")) {
      flags |= Signal::spawned_with_link;
      deliver({Signal::Kind::link, request.from, process->pid_}, account);
    } else if (option.is_atom("monitor") || option.is_tagged("monitor", 2)) {
      flags |= Signal::spawned_with_monitor;
      deliver({Signal::Kind::monitor, request.from, process->pid_, {}, request.reference}, account);
    }
  }
  const Term result = process != nullptr ? process->pid_ : Term::atom("system_limit");
  route({Signal::Kind::spawned, {}, request.from, Term::tuple({Term::integer(flags), result}), request.reference},
        nullptr);
}

void Processes::route(Signal signal, const From& account) {
  const BytesView there = node_of(signal.to);
  if (!signal.to.is(Term::Kind::atom) && there != node()) return surroundings_.forward(signal, account);
  if (signal.to.is(Term::Kind::tuple)) signal.to = Term(signal.to[0]);
  deliver(std::move(signal), account);
}

/// An exiting process is found too, so that late links and monitors get its reason.
Process* Processes::resolve(const Term& address, bool create) const {
  if (address.is(Term::Kind::pid)) {
    const auto found = processes_.find(address.number());
    return found != processes_.end() && found->second->pid_ == address ? found->second.get() : nullptr;
  }
  if (address.is(Term::Kind::reference)) {
    const auto found = aliases_.find(address);
    return found != aliases_.end() ? found->second : nullptr;
  }
  Process* registered = find(address.text());
  if (!surroundings_.stand_in) return registered;
  // A stand-in may still hold earlier messages.
  Process* stand_in = surroundings_.stand_in(address.text(), create && registered == nullptr);
  return stand_in != nullptr ? stand_in : registered;
}

void Processes::put(Process& process, Term value, const From& account) {
  if (process.exiting_ || (account && account->closed)) return;
  Owner& owner = *process.owner_;
  if (owner.on_overflow && owner.mailbox_bytes > Owner::mailbox_bytes_max) return owner.on_overflow();
  if (account && owner.mailbox_bytes > Owner::crowded_bytes) account->crowded = process.owner_;
  process.mailbox_.push(std::move(value), account);
  ++delivered_;
  wake(process);
}

void Processes::bounce(const Signal& signal) {
  if (signal.kind == Signal::Kind::link)
    route({Signal::Kind::link_exit, signal.to, signal.from, Term::atom("noproc")}, nullptr);
  if (signal.kind == Signal::Kind::monitor)
    route({Signal::Kind::down, signal.to, signal.from, Term::atom("noproc"), signal.reference}, nullptr);
}

void Processes::deliver(Signal signal, const From& account) {
  using Kind = Signal::Kind;
  if (signal.kind == Kind::spawn)
    return surroundings_.spawn ? surroundings_.spawn(signal, account) : answer_spawn(signal, nullptr, account);
  if (signal.kind == Kind::unlink) route({Kind::unlink_done, signal.to, signal.from, signal.value}, nullptr);
  Process* process = resolve(signal.to, signal.kind != Kind::demonitor);
  if (process == nullptr) return bounce(signal);
  switch (signal.kind) {
    case Kind::message:
      return put(*process, std::move(signal.value), account);
    case Kind::link:
      process->ties().links.try_emplace(signal.from, tie_charge(account, signal.from));
      break;
    case Kind::unlink:
      process->ties().links.erase(signal.from);
      break;
    case Kind::link_exit:
    case Kind::exit:
      return take_exit(*process, signal, account);
    case Kind::monitor:
      process->ties().watchers[signal.reference] = {signal.from, signal.to, tie_charge(account, signal.from)};
      break;
    case Kind::demonitor:
      process->ties().watchers.erase(signal.reference);
      break;
    case Kind::down:
      return take_down(*process, signal, account);
    case Kind::spawned:
      return take_spawned(*process, signal, account);
    case Kind::unlink_done:
    case Kind::spawn:
      break;
  }
}

void Processes::take_exit(Process& process, const Signal& signal, const From& account) {
  const bool linked = signal.kind == Signal::Kind::link_exit;
  if (linked && process.ties().links.erase(signal.from) == 0) return;
  if (!linked && signal.value.is_atom("kill")) return exit(process, Term::atom("killed"));
  if (process.traps_exits) return put(process, Term::tuple({Term::atom("EXIT"), signal.from, signal.value}), account);
  if (!signal.value.is_atom("normal") || signal.from == process.pid_) exit(process, signal.value);
}

void Processes::take_down(Process& process, const Signal& signal, const From& account) {
  const auto tie = process.ties().monitors.extract(signal.reference);
  if (!tie) return;
  aliases_.erase(signal.reference);
  put(process,
      Term::tuple({Term::atom("DOWN"), signal.reference, Term::atom("process"), tie.mapped().other, signal.value}),
      account);
}

void Processes::take_spawned(Process& process, const Signal& signal, const From& account) {
  if (process.ties().monitors.erase(signal.reference) == 0) return;
  aliases_.erase(signal.reference);
  const Term& result = signal.value[1];
  if (result.is(Term::Kind::pid) && (signal.value[0].number() & Signal::spawned_with_link) != 0)
    process.ties().links.try_emplace(result, tie_charge(account, result));
  put(process, Term::tuple({signal.reference, result}), account);
}

void Processes::node_down(std::string_view node) {
  const Term reason = Term::atom("noconnection");
  std::vector<Signal> signals;
  for (const auto& [number, process] : processes_) {
    if (!process->ties_) continue;
    std::erase_if(process->ties_->watchers, [&](const auto& each) { return node_of(each.second.other) == node; });
    for (const auto& [pid, charge] : process->ties_->links)
      if (node_of(pid) == node) signals.push_back({Signal::Kind::link_exit, pid, process->pid_, reason});
    for (const auto& [reference, tie] : process->ties_->monitors)
      if (node_of(tie.other) == node) signals.push_back({Signal::Kind::down, {}, process->pid_, reason, reference});
  }
  for (Signal& signal : signals) deliver(std::move(signal), nullptr);
}

}  // namespace asterism::applications
