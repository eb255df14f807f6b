// The worker process. It has one thread, so its children may run any code between fork and exec.
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <fstream>
#include <set>

#include "engine/runtime/one_shot.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/programs.h"
#include "engine/runtime/real/unix_socket.h"
#include "engine/runtime/real/worker_isolation.h"
#include "engine/runtime/real/worker_link.h"
#include "engine/runtime/task_group.h"

namespace asterism::worker_link {
namespace {

auto readable(LoopDescriptor& from) {
  return async<void>([&](auto done) { from.wait_readable(std::move(done)); });
}
auto next_message(LoopDescriptor& from) {
  return async<Bytes>([&](auto done) { from.read(std::move(done)); });
}
auto send_message(LoopDescriptor& to, Bytes bytes) {
  return async<void>([&](auto done) { to.write(std::move(bytes), std::move(done)); });
}

void lower_limit(int resource, rlim_t soft, rlim_t hard) {
  rlimit limit{};
  ::getrlimit(resource, &limit);
  limit = {std::min(soft, limit.rlim_max), std::min(hard, limit.rlim_max)};
  ::setrlimit(resource, &limit);
}

std::vector<char*> pointers_to(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

/// Not an Error, because the child may be unable to allocate under its memory limit.
struct StartFailure {
  int number = 0;
  enum class Step : uint8_t { start, directory, isolation } step = Step::start;
};

/// Runs in the forked child, and returns only on an error.
StartFailure become_program(const ProgramOptions& options, std::array<int, 3> standard, int lifeline,
                            Enclosure* enclosure) {
  for (int signal = 1; signal < NSIG; ++signal) std::signal(signal, SIG_DFL);
  ::setsid();
  // Orphans stay below their program while it runs, and pass to the worker when it ends.
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  // The kernel kills the process group when the worker's end of the lifeline closes (fcntl(2), O_ASYNC), and the
  // program itself even where it has closed its own end.
  constexpr int lifeline_number_min = 100;  // above the descriptors that scripts use
  ::fcntl(lifeline, F_SETOWN, -::getpid());
  ::fcntl(lifeline, F_SETSIG, SIGKILL);
  ::fcntl(lifeline, F_SETFL, O_ASYNC);
  if (::fcntl(lifeline, F_DUPFD, lifeline_number_min) < 0) return {errno};
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);

  for (int number = 0; number < 3; ++number) ::dup2(standard[number], number);
  if (enclosure != nullptr) {
    if (!enclosure->enter()) return {errno, StartFailure::Step::isolation};
  } else if (::chdir(options.directory.c_str()) != 0) {
    return {errno, StartFailure::Step::directory};
  }
  auto arguments = pointers_to(options.arguments), variables = pointers_to(options.environment);
  environ = variables.data();
  lower_limit(RLIMIT_CORE, 0, 0);
  if (const rlim_t seconds = std::chrono::ceil<std::chrono::seconds>(options.limits.processor_time).count())
    lower_limit(RLIMIT_CPU, seconds, seconds + 1);  // SIGXCPU, then SIGKILL
  if (const rlim_t bytes = options.limits.memory_bytes; bytes > 0 && !(enclosure && machine_isolation().memory))
    lower_limit(RLIMIT_DATA, bytes, bytes);
  ::execvp(arguments[0], arguments.data());
  return {errno};
}

/// Kills and reaps the worker's other children, and then theirs, which it inherits.
void kill_children_except(const std::set<int>& spared) {
  while (true) {
    std::vector<int> killed;
    std::ifstream children("/proc/thread-self/children");
    for (int pid = 0; children >> pid;)
      if (!spared.contains(pid) && ::kill(pid, SIGKILL) == 0) killed.push_back(pid);
    if (killed.empty()) return;
    for (const int pid : killed) TEMP_FAILURE_RETRY(::waitpid(pid, nullptr, 0));
  }
}

/// Its children die first, and never see it dead. Those of PostgreSQL would then end their waits for the group, and a
/// subscription would confirm commits that a failover drops.
void kill_program(int pid) {
  ::kill(-pid, SIGSTOP);
  std::ifstream children(fmt::format("/proc/{0}/task/{0}/children", pid));
  for (int child = 0; children >> child;) ::kill(child, SIGKILL);
  ::kill(-pid, SIGKILL);
}

/// One program, from the node's request until its output is forwarded.
class Supervision {
 public:
  /// `running` holds the process ids of all programs.
  Supervision(RealCore& core, std::set<int>& running) : core_(core), running_(running) {}
  ~Supervision() { kill(ProgramLimit::none); }

  /// Takes the descriptors of a program: control, input, output and errors.
  Task<void> run(std::vector<Descriptor> ends) {
    LoopDescriptor control(core_, std::move(ends[0]));
    const Result<Bytes> request = co_await next_message(control);
    if (!request) co_return;
    options_ = decode_options(*request);
    const Status started = launch(std::move(ends[1]));
    TaskGroup forwarders(core_.executor());
    for (const int i : {0, 1}) forwarders.spawn(forward(pipes_[i], std::move(ends[2 + i])));
    control.read([this](Result<Bytes>) { kill(ProgramLimit::none); });
    Result<ProgramEnd> end;
    if (started)
      end = co_await wait_for_exit();
    else
      end = fail(started.error());
    running_.erase(std::exchange(pid_, 0));
    kill_children_except(running_);
    // Also after exit code 0: a shell reports only the last command of a pipeline.
    if (end && enclosure_ && end->exceeded == ProgramLimit::none) end->exceeded = enclosure_->exceeded();
    enclosure_.reset();
    if (end && end->exceeded == ProgramLimit::none && unread_bytes() > output_left())
      end->exceeded = ProgramLimit::output;
    (void)co_await send_message(control, encode_end(end));
    co_await forwarders.join();
  }

 private:
  Status launch(Descriptor input) {
    TRY(Ends output, make_pipe());
    TRY(Ends errors, make_pipe());
    TRY(Ends lifeline, make_pipe());
    TRY(Ends report, make_pipe());  // closed by a successful exec
    StartFailure cause;
    if (options_.isolated) TRY_STATUS(enclosure_.emplace(options_).prepare());
    const int pid = enclosure_ ? enclosure_->fork() : ::fork();
    if (pid < 0) return fail(error_from_errno(errno, "fork"));
    if (pid == 0) {
      const std::array standard{input.get(), output.writing.get(), errors.writing.get()};
      cause = become_program(options_, standard, lifeline.reading.get(), enclosure_ ? &*enclosure_ : nullptr);
      (void)::write(report.writing.get(), &cause, sizeof cause);
      ::_exit(127);
    }
    report.writing = Descriptor();
    if (TEMP_FAILURE_RETRY(::read(report.reading.get(), &cause, sizeof cause)) > 0) {
      const std::string steps[] = {"start " + options_.arguments[0], "enter " + options_.directory,
                                   "isolate " + options_.arguments[0]};
      return fail(error_from_errno(cause.number, steps[std::to_underlying(cause.step)]));
    }
    pid_ = pid;
    running_.insert(pid);
    lifeline_ = std::move(lifeline.writing);
    pipes_[0].emplace(core_, std::move(output.reading));
    pipes_[1].emplace(core_, std::move(errors.reading));
    for (auto& pipe : pipes_) ::fcntl(pipe->number(), F_SETFL, O_NONBLOCK);
    return {};
  }

  Task<Result<ProgramEnd>> wait_for_exit() {
    Descriptor pidfd(static_cast<int>(::syscall(SYS_pidfd_open, pid_, 0)));
    if (pidfd.get() < 0) co_return fail(error_from_errno(errno, "watch the program"));
    LoopDescriptor process(core_, std::move(pidfd));
    const ProgramLimits& limits = options_.limits;
    Timer deadline(core_.executor());
    if (const Instant now = core_.clock().now(); limits.run_time > 0s && limits.run_time < Instant::never() - now)
      deadline.arm(now + limits.run_time, [this] { kill(ProgramLimit::run_time); });
    int status = 0;
    rusage usage{};
    while (::wait4(pid_, &status, WNOHANG, &usage) == 0) (void)co_await readable(process);
    lifeline_ = Descriptor();
    if (enclosure_) status = enclosure_->program_status().value_or(status);
    if (WIFEXITED(status))
      co_return ProgramEnd{.code = WEXITSTATUS(status), .exceeded = killed_for_.value_or(ProgramLimit::none)};
    const int signal = WTERMSIG(status);
    const auto used = std::chrono::seconds(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                      std::chrono::microseconds(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
    const bool spent =
        limits.processor_time > 0s && (signal == SIGXCPU || (signal == SIGKILL && used >= limits.processor_time));
    co_return ProgramEnd{.signal = signal,
                         .exceeded = killed_for_.value_or(spent ? ProgramLimit::processor_time : ProgramLimit::none)};
  }

  /// Holds one piece at a time, so a slow node blocks the program. A program that failed to start has no pipe.
  Task<void> forward(std::optional<LoopDescriptor>& pipe, Descriptor socket) {
    LoopDescriptor node(core_, std::move(socket));
    char* buffer = core_.impl().scratch.get();
    while (pipe) {
      (void)co_await readable(*pipe);
      const ssize_t size = ::read(pipe->number(), buffer, piece_bytes_max);
      if (size < 0 && errno == EAGAIN) continue;
      if (size <= 0) break;
      const uint64_t allowed = std::min<uint64_t>(size, output_left());
      forwarded_bytes_ += allowed;
      if (allowed < static_cast<uint64_t>(size)) kill(ProgramLimit::output);
      if (allowed == 0) break;
      if (!co_await send_message(node, Bytes(buffer, allowed) + piece_mark)) co_return;
    }
    (void)co_await send_message(node, Bytes{piece_mark});
  }

  uint64_t output_left() const {
    return options_.limits.output_bytes == 0 ? UINT64_MAX : options_.limits.output_bytes - forwarded_bytes_;
  }
  uint64_t unread_bytes() {
    uint64_t sum = 0;
    for (auto& pipe : pipes_)
      if (int bytes = 0; ::ioctl(pipe->number(), FIONREAD, &bytes) == 0) sum += bytes;
    return sum;
  }
  void kill(ProgramLimit reason) {
    if (!killed_for_ || killed_for_ == ProgramLimit::none) killed_for_ = reason;
    if (pid_ == 0) return;
    // Another program may have died unnoticed. Its orphans die first, because they can depend on this program: those of
    // PostgreSQL wait for the group only while its shield runs.
    kill_children_except(running_);
    kill_program(pid_);
  }

  RealCore& core_;
  std::set<int>& running_;
  ProgramOptions options_;
  std::optional<Enclosure> enclosure_;
  int pid_ = 0;  // 0 unless the program runs
  Descriptor lifeline_;
  std::optional<LoopDescriptor> pipes_[2];  // standard output and error
  uint64_t forwarded_bytes_ = 0;
  std::optional<ProgramLimit> killed_for_;
};

Task<void> supervise(RealCore& core, std::set<int>& running, std::vector<Descriptor> ends) {
  Supervision supervision(core, running);
  co_await supervision.run(std::move(ends));
}

Task<void> serve_node(RealCore& core) {
  std::set<int> running;
  TaskGroup programs(core.executor());
  // Closes before the programs' sockets, so that a node which has seen their errors starts a new worker.
  LoopDescriptor node(core, Descriptor(STDIN_FILENO));
  const auto receive_ends = [&](auto done) { receive_descriptors(node, std::move(done)); };
  while (auto ends = co_await async<std::vector<Descriptor>>(receive_ends)) {
    // At the limit of open descriptors only some arrive; closing them fails the program.
    if (ends->size() == sent_descriptors_max) programs.spawn(supervise(core, running, std::move(*ends)));
  }
  core.stop();
}

}  // namespace
}  // namespace asterism::worker_link

asterism::Status asterism::run_program_worker() {
  int type = 0;
  socklen_t size = sizeof type;
  if (::getsockopt(STDIN_FILENO, SOL_SOCKET, SO_TYPE, &type, &size) != 0 || type != SOCK_SEQPACKET)
    return fail(ErrorCode::invalid_argument, "this command is internal: a node starts its own worker");
  ::prctl(PR_SET_NAME, "asterism-worker");
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  raise_descriptor_limit();
  RealCore core;
  core.on_signals({SIGTERM, SIGINT, SIGHUP}, [&core](int) { core.stop(); });
  TaskGroup tasks(core.executor());
  tasks.spawn(worker_link::serve_node(core));
  core.run();
  tasks.cancel();
  worker_link::kill_children_except({});
  worker_link::remove_abandoned_cgroups();
  return {};
}
