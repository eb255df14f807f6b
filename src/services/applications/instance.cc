#include "services/applications/instance.h"

#include "services/applications/defects.h"
#include "services/applications/effects.h"
#include "services/applications/settings.h"

namespace asterism::applications {

namespace {

constexpr size_t listed_processes_max = 200;
constexpr Duration state_limit = 10s;

}  // namespace

Instance::Instance(const InstanceParts& parts, const Record& record, Release release, WaitQueue& news)
    : parts_(parts),
      name_(record.name),
      user_(record.user),
      epoch_(record.epoch),
      version_(record.version()),
      release_(std::move(release)),
      news_(news),
      owner_(std::make_shared<Owner>(parts.links.account_of(name_, epoch_), Instant())),
      tasks_(parts.context.executor) {
  owner_->on_overflow = [this] { ended("its mailboxes hold more than 256 MiB of messages"); };
  program_ = std::make_shared<lua::Program>(parts.processes, owner_, static_cast<ProgramHost&>(*this),
                                            parts.context.clock, limits_of(release_), parts.context.random.next());
  if (const Status open = release_.port == 0 ? Status() : parts.fronts.keep_open(release_.port, name_); !open) {
    ended(fmt::format("its port {} cannot be served: {}", release_.port, open.error().message));
    return;
  }
  if (release_.port != 0) tasks_.spawn(announce_port());
  // The name of an application with objects is that of its routers.
  program_->start(release_.objects ? lua::Program::Naming::none : lua::Program::Naming::application);
}

Instance::~Instance() {
  program_->stop(Term::atom("shutdown"));
  owner_->on_overflow = nullptr;
}

void Instance::extend_lease(Instant end) {
  parts_.processes.extend(owner_, parts_.context.defects.has(defect::run_without_lease) ? end + 1h : end);
  extended_.wake_all();
}

bool Instance::upgrade(const Record& record, Release release) {
  if (record.user != user_ || !release_.can_upgrade_to(release)) return false;
  version_ = record.version();
  release_ = std::move(release);
  program_->upgrade();
  return true;
}

void Instance::ended(std::string why) {
  if (end_) return;
  program_->stop(Term::atom("shutdown"));
  end_ = End{to_utf8(why.substr(0, Journal::line_bytes_max))};
  news_.wake_all();
}

Term Instance::inspect() const {
  Term rejected = Term::nil();
  if (rejection_)
    rejected = named({{"version", Term::integer(static_cast<int64_t>(rejection_->version))},
                      {"error", Term::binary(rejection_->why)}});
  return named({{"processes", Term::integer(static_cast<int64_t>(owner_->processes))},
                {"memory_bytes", Term::integer(static_cast<int64_t>(program_->memory_bytes()))},
                {"mailbox_bytes", Term::integer(static_cast<int64_t>(owner_->mailbox_bytes))},
                {"rejected", rejected},
                {"tree", program_->list_processes(listed_processes_max)}});
}

Term Instance::description() const {
  return describe_program(parts_, {.name = name_, .version = version_, .epoch = epoch_, .release = release_});
}

void Instance::ready(uint64_t version) {
  ready_ = version;
  rejection_.reset();
  print(false, fmt::format("version {} runs", version));
  news_.wake_all();
}

void Instance::reject(uint64_t version, std::string_view why) {
  // The target of a rollback is not dropped in turn: it gets a fresh start.
  if (version < ready_) return ended(std::string(why));
  Random& random = parts_.context.random;
  rejection_ = Rejection{version, to_utf8(why.substr(0, Journal::line_bytes_max)), {random.next(), random.next()}};
  print(true, fmt::format("version {} is rejected: {}", version, rejection_->why));
  news_.wake_all();
}

void Instance::print(bool error, std::string_view text) {
  parts_.journal.add(name_, parts_.context.clock.wall_now(), error, text);
}

/// The holder looks for it after each renewal, which bounds the number of its reports.
void Instance::troubled(std::string_view why) { trouble_ = to_utf8(why.substr(0, Journal::line_bytes_max)); }

Result<Term> Instance::admit(const Term& address) { return admit_address(parts_, user_, name_, address); }

void Instance::perform(Term request, Callback<Term> done) {
  const bool of_state = request[0].text().starts_with("state.");
  if (request[0].text() == "state.write" && parts_.context.defects.has(defect::save_in_background))
    std::exchange(done, [](const Result<Term>&) {})(Term::nil());
  std::deque<Job>& jobs = of_state ? state_jobs_ : other_jobs_;
  size_t& workers = of_state ? state_workers_ : other_workers_;
  jobs.push_back({std::move(request), std::move(done)});
  if (workers == (of_state ? 1 : effects_at_once_max)) return;
  ++workers;
  tasks_.spawn(work(jobs, workers));
}

Task<void> Instance::work(std::deque<Job>& jobs, size_t& workers) {
  while (!jobs.empty() && !end_) {
    if (parts_.processes.now() >= lease_end()) {
      co_await extended_.wait();
      continue;
    }
    Job job = std::move(jobs.front());
    jobs.pop_front();
    job.done(co_await execute(std::move(job.request)));
  }
  --workers;
}

Task<Result<Term>> Instance::execute(Term request) {
  const BytesView name = request[0].text();
  const bool is_of_object = name.starts_with("timer.") || (name.starts_with("state.") && release_.objects);
  if (is_of_object) co_return fail(ErrorCode::invalid_argument, "only an object's own process has state and timers");
  if (name.starts_with("state.")) co_return co_await use_state(std::move(request));
  if (name == "whereis") co_return co_await find_process(parts_, user_, name_, Bytes(request[1].text()));
  const Fence fence{.writer = name_, .epoch = epoch_, .confirm = [this] { return confirm_epoch(); }};
  co_return co_await perform_effect(parts_.context, user_, fence, std::move(request));
}

Task<Status> Instance::confirm_epoch() {
  CO_TRY(const Record record, co_await parts_.registry.ask(query::Find{name_}, parts_.processes.now() + state_limit));
  if (record.epoch != epoch_)
    co_return fail(ErrorCode::wrong_epoch, "the lease of this instance of {} has ended", name_);
  co_return Status();
}

/// `request`: {Name, Arguments…}, as lua/application.lua makes it.
Task<Result<Term>> Instance::use_state(Term request) {
  const BytesView operation = request[0].text();
  const Term& argument = request[1];
  if (operation == "state.write") co_return co_await write_state(argument);
  if (operation == "state.swap") {
    // One change, and the encoded value that its key must have. The write is what checks the epoch.
    CO_TRY(const auto stored, co_await read_state(Bytes(argument[0].text()), true));
    if (stored.value_or("") != request[2].text()) co_return Term::boolean(false);
    CO_TRY_STATUS(co_await write_state(argument));
    co_return Term::boolean(true);
  }
  if (operation == "state.keys") {
    const query::Keys keys{.name = name_, .epoch = epoch_, .prefix = Bytes(argument.text()), .after = request[2]};
    const auto listed = co_await parts_.registry.ask(keys, parts_.processes.now() + state_limit);
    if (!listed) co_return fail_state_request(listed.error());
    co_return listed->to_term();
  }
  const bool for_swap = operation == "state.recall";
  CO_TRY(const auto stored, co_await read_state(Bytes(argument.text()), for_swap));
  CO_TRY(Term value, stored ? decode_term(*stored) : Term::nil());
  if (!for_swap) co_return value;
  co_return Term::list({std::move(value), Term::binary(stored.value_or(""))});
}

Task<Result<Term>> Instance::write_state(Term changes) {
  command::Write write{.name = name_, .epoch = epoch_};
  CO_TRY(write.changes, encoded_changes(changes));
  recalled_.reset();
  const Status written = co_await parts_.registry.propose(write, parts_.processes.now() + state_limit);
  if (!written) co_return fail_state_request(written.error());
  if (!write.changes.empty()) recalled_ = std::move(write.changes.back());
  co_return Term();
}

/// Updates of one key by many processes each read it many times, so they `may_recall` it.
Task<Result<std::optional<Bytes>>> Instance::read_state(Bytes key, bool may_recall) {
  if (may_recall && recalled_ && recalled_->key == key) co_return recalled_->value;
  const query::Read read{.name = name_, .epoch = epoch_, .key = key};
  const auto value = co_await parts_.registry.ask(read, parts_.processes.now() + state_limit);
  if (!value) co_return fail_state_request(value.error());
  if (may_recall) recalled_ = {.key = std::move(key), .value = value->encoded};
  co_return value->encoded;
}

/// Returns the error, and ends the instance unless the request was only too large. A write without an outcome may still
/// be applied: only a new epoch keeps it from taking effect after later writes.
std::unexpected<Error> Instance::fail_state_request(Error error) {
  if (error.code != ErrorCode::too_large) {
    ended("its state cannot be reached: " + error.message);
    end_->own_fault = false;
  }
  return fail(std::move(error));
}

Task<void> Instance::announce_port() {
  Member& member = parts_.context.member;
  const Bytes announcement = Fronts::announcement(release_.port, name_);
  for (; !end_; co_await sleep_for(Fronts::announce_every)) {
    if (parts_.processes.now() >= lease_end()) continue;
    for (const auto& [id, node] : member.cluster.nodes())
      if (id != parts_.context.self) member.rpc.send(id, method::front, announcement);
    (void)parts_.fronts.keep_open(release_.port, name_);
  }
}

}  // namespace asterism::applications
