// Streams of lines between the stages of a task, and a user's program as such a stage.
#pragma once

#include "engine/ports/programs.h"
#include "engine/runtime/compute.h"
#include "services/jobs/records/reporter.h"
#include "services/jobs/records/spec.h"

namespace asterism::jobs {

/// Gives whole lines, and none at the end.
using Source = std::function<Task<Result<Bytes>>()>;
using Sink = std::function<Task<Status>(Bytes lines)>;

/// One bounded step of a task, away from the node's core.
template <class Work>
auto compute_step(Compute& compute, Work work) {
  return run_computation(compute, 2ms, std::move(work));
}

/// Reads the next lines while the sink takes the previous ones.
Task<Status> pump(Source source, Sink sink);

/// Without an explicit limit a program may write this much, and output_factor times what it has read.
inline constexpr uint64_t output_bytes_usual = 1 << 30, output_factor = 16;

/// The limits and the environment that the job asks for.
ProgramOptions program_options(const Spec& spec, const Spec::Phase& phase, const Command& command);

/// Runs a program from `source` to `sink`. `role` names it in errors: "mapper". It need not read all its input.
/// Errors: those of source and sink; internal if it fails; too_large if it passes a limit;
/// those of Programs::start.
Task<Status> run_program(Programs& programs, ProgramOptions options, const Spec& spec, std::string role,
                         Reporter& reporter, Source source, Sink sink);

/// Runs a program that needs no input, and returns its output. Errors: internal with the end of its standard error if
/// it fails; those of run_program().
Task<Result<Bytes>> run_tool(Programs& programs, ProgramOptions options);
/// The same for a command of the machine's own, which is not isolated. Paths must be absolute.
Task<Result<Bytes>> run_tool(Programs& programs, Command command);

}  // namespace asterism::jobs
