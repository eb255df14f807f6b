// The parts of the port ServerPrograms that need no worker.
#pragma once

#include "engine/ports/server_programs.h"
#include "engine/runtime/real/worker_link.h"

namespace asterism::worker_link {

/// A stream that holds less than ServerProgram::take_log() reads at once. Unlike a pipe, it never mixes other writes
/// into the first KiB of a long write.
Result<Ends> make_log_socket();
std::unique_ptr<ServerProgram> make_server_program(RealCore& core, std::unique_ptr<Program> program, Descriptor log);

}  // namespace asterism::worker_link
