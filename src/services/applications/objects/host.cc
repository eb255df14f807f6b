#include "services/applications/objects/host.h"

#include "services/applications/defects.h"

namespace asterism::applications::objects {

ObjectHost::ObjectHost(HostParts& parts, Claim& claim, std::shared_ptr<const Definition> definition, uint64_t epoch,
                       WaitQueue& news)
    : parts_(parts),
      claim_(claim),
      definition_(std::move(definition)),
      epoch_(epoch),
      news_(news),
      owner_(std::make_shared<Owner>(parts.node.links.account_of(writer_name(), epoch), Instant())),
      tasks_(parts.node.context.executor) {
  const ServiceContext& context = parts.node.context;
  owner_->on_overflow = [this] { ended("its mailboxes are full"); };
  program_ = std::make_shared<lua::Program>(parts.node.processes, owner_, static_cast<ProgramHost&>(*this),
                                            context.clock, limits_of(definition_->release), context.random.next());
  program_->start(lua::Program::Naming::none);
}

ObjectHost::~ObjectHost() {
  stop("its node has lost the object's group");
  owner_->on_overflow = nullptr;
}

void ObjectHost::extend_lease(Instant end) {
  const bool is_ignored = parts_.node.context.defects.has(defect::run_without_lease);
  parts_.node.processes.extend(owner_, is_ignored ? end + 1h : end);
}

void ObjectHost::add(Call call, OneShot<Term>::Sender outcome) {
  ASSERT(takes_calls());
  Slot& slot = slots_[call.key];
  slot.key = call.key;
  slot.waiting.push_back({std::move(call), std::move(outcome)});
  advance(slot);
  make_room();
}

/// Begins the next call if the object is free. It may erase the slot.
void ObjectHost::advance(Slot& slot) {
  if (is_stopped_) return;
  if (slot.idle_place) idle_.erase(*std::exchange(slot.idle_place, std::nullopt));
  if (slot.is_busy()) return;
  drop_expired_calls(slot);
  if (!slot.waiting.empty()) {
    if (is_ready_) begin_call(slot);
    return;
  }
  if (slot.process == 0) {
    slots_.erase(Bytes(slot.key));
  } else {
    slot.since = now();
    slot.idle_place = idle_.insert(idle_.end(), &slot);
  }
  if (drain_end_ && idle_.size() == slots_.size()) stop("");
}

/// Those at the front of the queue, up to the first call that its caller still waits for.
void ObjectHost::drop_expired_calls(Slot& slot) {
  for (; !slot.waiting.empty(); slot.waiting.pop_front()) {
    Pending& first = slot.waiting.front();
    if (!first.outcome) continue;  // its caller has given up
    if (now() < first.call.expiry) return;
    first.outcome.send(not_started("the object is busy, or waits for its caller"));
  }
}

void ObjectHost::begin_call(Slot& slot) {
  if (slot.process == 0) {
    slot.process = program_->spawn_object();
    // The program has ended, which has refused the call.
    if (slot.process == 0) return;
    by_process_[slot.process] = &slot;
    ++parts_.loads;
  }
  slot.running = std::move(slot.waiting.front());
  slot.waiting.pop_front();
  slot.serial = ++serial_;
  slot.since = now();
  slot.has_read_timer = false;
  ++(slot.running->call.is_timer() ? parts_.timers : parts_.calls);
  Processes& processes = parts_.node.processes;
  // The process may have exited, of which exited() is told in a moment.
  const Process* process = processes.find(slot.process);
  if (process == nullptr) return;
  const Term message = Term::tuple({Term::atom("$object"), Term::integer(static_cast<int64_t>(slot.serial)),
                                    Term::binary(slot.key), slot.running->call.request});
  processes.deliver({Signal::Kind::message, {}, process->pid(), message}, nullptr);
}

void ObjectHost::end_call(Slot& slot, Result<Term> result) {
  ASSERT(slot.running);
  Pending ended = *std::exchange(slot.running, std::nullopt);
  if (!ended.call.is_timer() || !slot.has_read_timer) return ended.outcome.send(std::move(result));
  begin_effect(&slot);
  tasks_.spawn(settle_timer(slot, std::exchange(slot.due_timer, std::nullopt), !result, std::move(ended.outcome)));
}

/// `request`: {object.busy}, {object.idle}, or {object.done, Serial, Succeeded, Value}.
void ObjectHost::note_progress(Slot& slot, const Term& request) {
  const BytesView name = request[0].text();
  if (name != "object.done") {
    slot.handles_message = name == "object.busy";
    slot.since = now();
  } else if (!slot.running || request[1].number() != static_cast<int64_t>(slot.serial)) {
    return;  // a process has imitated the message of a call
  } else if (request[2].is_atom("true")) {
    end_call(slot, request[3]);
  } else {
    end_call(slot, fail(ErrorCode::invalid_argument, "{}", request[3].text()));
  }
  advance(slot);
}

void ObjectHost::exited(uint64_t process, const Term& reason) {
  const auto found = by_process_.extract(process);
  if (!found) return;
  Slot& slot = *found.mapped();
  slot.process = 0;
  slot.handles_message = false;
  const Bytes why = reason.is(Term::Kind::binary) ? Bytes(reason.text()) : to_string(reason);
  // A timer has no caller who could be told.
  if (slot.running && slot.running->call.is_timer())
    print(true, fmt::format("the object {:.64} has exited during a timer: {}", slot.key, why));
  if (slot.running)
    end_call(slot, fail(ErrorCode::closed, "the object exited during the call, which may have taken effect: {}", why));
  advance(slot);
}

void ObjectHost::unload(Slot& slot) {
  ASSERT(slot.idle_place);
  Processes& processes = parts_.node.processes;
  if (Process* process = processes.find(slot.process)) processes.exit(*process, Term::atom("shutdown"));
  by_process_.erase(std::exchange(slot.process, 0));
  advance(slot);
}

void ObjectHost::make_room() {
  const auto memory_mib = static_cast<size_t>(definition_->release.memory_mib);
  const bool lacks_memory = program_->memory_bytes() > (memory_mib << 20) / 2;
  // Two for each call, so that their number falls although the call loads one.
  for (int i = 0; i < 2 && !is_stopped_ && !idle_.empty(); ++i)
    if (lacks_memory || by_process_.size() > loaded_per_mib * memory_mib) unload(*idle_.front());
}

void ObjectHost::drain(Duration limit) {
  const bool took_calls = takes_calls();
  drain_end_ = std::min(drain_end_.value_or(Instant::never()), now() + limit);
  if (!took_calls) return;
  for (auto& [key, slot] : slots_) {
    for (Pending& pending : slot.waiting) pending.outcome.send(not_started("the object is restarting"));
    slot.waiting.clear();
  }
  std::erase_if(slots_, [](const auto& each) { return each.second.process == 0 && !each.second.is_busy(); });
  if (idle_.size() == slots_.size()) stop("");
}

void ObjectHost::tidy() {
  if (is_stopped_) return;
  if (drain_end_ && now() > *drain_end_) return stop("the object was restarted");
  if (!is_ready_ && now() - made_at_ > start_limit) return ended("its file takes too long to load");
  while (!is_stopped_ && !idle_.empty() && now() - idle_.front()->since > idle_limit) unload(*idle_.front());
  for (const auto& [number, slot] : by_process_) {
    if (slot->is_busy()) drop_expired_calls(*slot);
    const bool is_stuck = (slot->running || slot->handles_message) && now() - slot->since > run_limit;
    Process* process = is_stuck ? parts_.node.processes.find(number) : nullptr;
    if (process == nullptr) continue;
    const std::string why =
        fmt::format("the object {:.64} has taken more than {} s for a call", slot->key, run_limit / 1s);
    print(true, why);
    parts_.node.processes.exit(*process, Term::binary(why));
  }
  if (slots_.empty()) stop("");
}

/// The slots stay, since requests in flight refer to them.
void ObjectHost::stop(std::string_view why) {
  if (std::exchange(is_stopped_, true)) return;
  program_->stop(Term::atom("shutdown"));
  for (auto& [key, slot] : slots_) {
    if (slot.running) slot.running->outcome.send(fail(ErrorCode::closed, "the call may have taken effect: {}", why));
    for (Pending& pending : slot.waiting) pending.outcome.send(not_started(why));
  }
  by_process_.clear();
  news_.wake_all();
}

void ObjectHost::ended(std::string why) {
  if (is_stopped_) return;
  failure_ = to_utf8(why.substr(0, Journal::line_bytes_max));
  failed_at_ = now();
  print(true, fmt::format("the objects of group {} are unloaded: {}", claim_.group(), failure_));
  stop(failure_);
}

Term ObjectHost::description() const {
  return describe_program(parts_.node, {.name = definition_->name,
                                        .version = definition_->version,
                                        .epoch = epoch_,
                                        .release = definition_->release,
                                        .hosts_objects = true});
}

/// No process can be spawned while Lua calls this.
void ObjectHost::ready(uint64_t) { tasks_.spawn(begin_waiting_calls()); }

Task<void> ObjectHost::begin_waiting_calls() {
  is_ready_ = true;
  for (auto next = slots_.begin(); next != slots_.end();) advance(next++->second);
  co_return;
}

void ObjectHost::reject(uint64_t, std::string_view why) { ended(std::string(why)); }

void ObjectHost::print(bool error, std::string_view text) {
  parts_.node.journal.add(definition_->name, parts_.node.context.clock.wall_now(), error, text);
}

Result<Term> ObjectHost::admit(const Term& address) {
  return admit_address(parts_.node, definition_->user, definition_->name, address);
}

void ObjectHost::perform(Term request, Callback<Term> done) {
  const auto found = by_process_.find(program_->current());
  Slot* slot = found != by_process_.end() ? found->second : nullptr;
  if (request[0].text().starts_with("object.")) {
    if (slot != nullptr) note_progress(*slot, request);
    return;
  }
  if (request[0].text() == "state.write" && parts_.node.context.defects.has(defect::save_objects_in_background))
    std::exchange(done, [](const Result<Term>&) {})(Term::nil());
  begin_effect(slot);
  tasks_.spawn(run_effect(slot, std::move(request), std::move(done)));
}

}  // namespace asterism::applications::objects
