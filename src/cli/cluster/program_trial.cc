#include "cli/cluster/program_trial.h"

namespace asterism {

ProgramTrial::ProgramTrial(RealCore& core, const NeededProgram& program, std::function<void()> ended)
    : ended_(std::move(ended)), timer_(core.executor()) {
  constexpr Duration trial_limit = 5s;
  constexpr const char* tell_failure = R"sh(said=$(/bin/sh "$@" 2>&1 3>&-) || echo "${said:-it has failed}" >&3)sh";
  static_assert(child_pipe == 3);
  SpawnOptions options{
      .program = "/bin/sh", .arguments = {"-c", tell_failure, "sh"}, .output_path = "/dev/null", .with_pipe = true};
  std::ranges::copy(program.trial, std::back_inserter(options.arguments));
  const Result<Child> child = spawn(options);
  if (!child) {
    failure_ = child.error().message;
    has_ended_ = true;
    return;
  }
  // The watch only reaps the child.
  watch_ = watch_process(core, child->process, [](ExitStatus) {}).value_or(nullptr);
  reader_ = read_lines(core, child->pipe, [this](std::optional<std::string> line) {
    if (!line) return end();
    failure_ += (failure_.empty() ? "" : " ") + *line;
  });
  timer_.arm(core.clock().now() + trial_limit, [this] { end(); });
}

void ProgramTrial::end() {
  if (!std::exchange(has_ended_, true)) ended_();
}

}  // namespace asterism
