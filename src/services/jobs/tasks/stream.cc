#include "services/jobs/tasks/stream.h"

#include <set>

#include "engine/base/utf8.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/programs.h"
#include "engine/runtime/task_group.h"
#include "services/jobs/records/lines.h"

namespace asterism::jobs {
namespace {

Task<void> read_ahead(Source& source, Result<Bytes>& into) { into = co_await source(); }

class ProgramRun {
 public:
  ProgramRun(Executor& executor, Program& program, const ProgramLimits& limits, const Spec& spec, std::string role)
      : executor_(executor), program_(program), limits_(limits), spec_(spec), role_(std::move(role)) {}

  Task<Status> run(Reporter& reporter, Source& source, Sink& sink) {
    TaskGroup tasks(executor_);
    tasks.spawn(take_part(feed(source)));
    tasks.spawn(take_part(drain(sink)));
    tasks.spawn(take_part(await_end(reporter)));
    if (spec_.silence_ms > 0) tasks.spawn(take_part(watch_silence()));
    co_await ended_.wait();
    co_return outcome_;
  }

 private:
  Task<void> take_part(Task<Status> part) {
    const Status done = co_await std::move(part);
    if (!done && outcome_) outcome_ = done;
    if (!done || --parts_left_ == 0) ended_.set();
  }

  /// The time that the program waits for the node does not count as its silence.
  template <class T>
  Task<T> on_our_side(Task<T> task) {
    ++busy_;
    T result = co_await std::move(task);
    --busy_;
    active_ = executor_.now();
    co_return result;
  }

  Task<Status> feed(Source& source) {
    for (bool open = true;;) {
      CO_TRY(Bytes lines, co_await on_our_side(source()));
      if (lines.empty()) break;
      read_bytes_ += lines.size();
      // In small pieces, so that a slow reader shows signs of life.
      for (size_t at = 0; open && at < lines.size(); at += pipe_bytes) {
        open = (co_await write(program_, lines.substr(at, pipe_bytes))).has_value();
        active_ = executor_.now();
      }
    }
    program_.close_input();
    co_return Status();
  }

  Task<Status> drain(Sink& sink) {
    LineCutter cutter;
    for (bool last = false; !last;) {
      Bytes gathered;
      while (!last && gathered.size() < step_bytes / 2) {
        CO_TRY(const Bytes piece, co_await read(program_, ProgramOutput::standard));
        CO_TRY_STATUS(count_output(piece.size()));
        active_ = executor_.now();
        last = piece.empty();
        gathered += piece;
      }
      auto lines = cutter.cut(std::move(gathered), last);
      if (!lines) co_return fail(lines.error().code, "in the {}'s output {}", role_, lines.error().message);
      if (!lines->empty()) CO_TRY_STATUS(co_await on_our_side(sink(std::move(*lines))));
    }
    co_return Status();
  }

  Status count_output(size_t bytes) {
    const uint64_t most =
        spec_.output_bytes != 0 ? spec_.output_bytes : output_bytes_usual + output_factor * read_bytes_;
    written_bytes_ += bytes;
    if (written_bytes_ <= most) return {};
    return fail(ErrorCode::too_large, "the {} wrote more than {} bytes (-D asterism.task.output.bytes)", role_, most);
  }

  Task<Status> await_end(Reporter& reporter) {
    while (true) {
      CO_TRY(const Bytes piece, co_await read(program_, ProgramOutput::error));
      if (piece.empty()) break;
      CO_TRY_STATUS(count_output(piece.size()));
      reporter.take(piece);
      active_ = executor_.now();
    }
    const auto end = co_await wait(program_);
    if (!end && end.error().code != ErrorCode::closed && end.error().code != ErrorCode::overloaded)
      co_return fail(ErrorCode::internal, "the {} did not start: {}", role_, end.error().message);
    CO_TRY_STATUS(end);
    const bool is_tolerated = !spec_.exit_code_fails && end->code && end->exceeded == ProgramLimit::none;
    co_return end->succeeded() || is_tolerated ? Status() : explain(*end);
  }

  Status explain(const ProgramEnd& end) const {
    if (end.exceeded == ProgramLimit::memory)
      return fail(ErrorCode::too_large, "the {} needed more than {} MiB of memory (-D mapreduce.{}.memory.mb)", role_,
                  limits_.memory_bytes >> 20, role_ == "reducer" ? "reduce" : "map");
    if (end.exceeded == ProgramLimit::processes)
      return fail(ErrorCode::too_large, "the {} wanted more than {} processes and threads (-D asterism.task.processes)",
                  role_, limits_.processes);
    if (end.exceeded != ProgramLimit::none)
      return fail(ErrorCode::too_large, "the {} ran for more than {} s (-D asterism.task.seconds)", role_,
                  spec_.run_seconds);
    if (end.code) return fail(ErrorCode::internal, "the {} exited with code {}", role_, *end.code);
    return fail(ErrorCode::internal, "the {} was ended by signal {}", role_, end.signal.value_or(0));
  }

  Task<Status> watch_silence() {
    const std::chrono::milliseconds limit(spec_.silence_ms);
    while (busy_ > 0 || executor_.now() < active_ + limit)
      co_await sleep_until((busy_ > 0 ? executor_.now() : active_) + limit);
    co_return fail(ErrorCode::too_large,
                   "the {} neither read, wrote nor reported anything for {} ms (-D mapreduce.task.timeout)", role_,
                   spec_.silence_ms);
  }

  static constexpr size_t pipe_bytes = 64 << 10;

  Executor& executor_;
  Program& program_;
  const ProgramLimits& limits_;
  const Spec& spec_;
  std::string role_;
  Status outcome_;
  Event ended_;
  int parts_left_ = 3, busy_ = 0;
  Instant active_ = executor_.now();
  uint64_t read_bytes_ = 0, written_bytes_ = 0;
};

}  // namespace

Task<Status> pump(Source source, Sink sink) {
  Result<Bytes> next = co_await source();
  TaskGroup reading(co_await current_executor());
  while (true) {
    CO_TRY(Bytes lines, std::move(next));
    if (lines.empty()) co_return Status();
    next = Bytes();
    reading.spawn(read_ahead(source, next));
    CO_TRY_STATUS(co_await sink(std::move(lines)));
    co_await reading.join();
  }
}

ProgramOptions program_options(const Spec& spec, const Spec::Phase& phase, const Command& command) {
  ProgramOptions options{.arguments = command, .environment = {spec.environment.rbegin(), spec.environment.rend()}};
  for (const char* usual : {"PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8", "HOME=/tmp"})
    options.environment.emplace_back(usual);
  // Of variables with the same name, shells take the last and the C library the first.
  std::set<std::string> names;
  std::erase_if(options.environment,
                [&](const std::string& each) { return !names.insert(each.substr(0, each.find('='))).second; });
  options.limits = {.memory_bytes = phase.memory_mib << 20,
                    .run_time = std::chrono::seconds(spec.run_seconds),
                    .processes = static_cast<uint32_t>(spec.processes),
                    .cores = static_cast<uint32_t>(phase.cores)};
  options.isolated = true;
  return options;
}

Task<Status> run_program(Programs& programs, ProgramOptions options, const Spec& spec, std::string role,
                         Reporter& reporter, Source source, Sink sink) {
  CO_TRY(const auto program, programs.start(options));
  ProgramRun running(co_await current_executor(), *program, options.limits, spec, std::move(role));
  co_return co_await running.run(reporter, source, sink);
}

Task<Result<Bytes>> run_tool(Programs& programs, ProgramOptions options) {
  constexpr size_t shown_bytes = 500;
  Spec spec;
  spec.silence_ms = 0;
  Reporter reporter;
  Bytes output;
  const auto source = [] { return finished(Result<Bytes>()); };
  const auto sink = [&](Bytes lines) {
    if (output.size() < step_bytes) output += lines;
    return finished(Status());
  };
  const Status ran = co_await run_program(programs, std::move(options), spec, "program", reporter, source, sink);
  if (ran) co_return output;
  Bytes log = reporter.log();
  while (log.ends_with('\n')) log.pop_back();
  if (log.empty()) co_return fail(ran.error());
  co_return fail(ran.error().code, "{}", to_utf8(log.substr(log.size() - std::min(log.size(), shown_bytes))));
}

Task<Result<Bytes>> run_tool(Programs& programs, Command command) {
  const Spec spec;
  ProgramOptions options = program_options(spec, spec.map, command);
  options.isolated = false;
  return run_tool(programs, std::move(options));
}

}  // namespace asterism::jobs
