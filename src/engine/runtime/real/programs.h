// Users' programs on the operating system: the node's side, and the worker process that owns them.
#pragma once

#include "engine/ports/programs.h"

namespace asterism {

class RealCore;

/// The first start(), and the first after a worker's death, runs this executable again as `asterism worker`.
/// Destroying the result waits until the worker has killed all programs. The core must outlive it and its programs.
std::unique_ptr<Programs> make_programs(RealCore& core);

/// The body of `asterism worker`; needs a process without other threads or children. Returns when the node has ended,
/// or on SIGTERM. Errors: invalid_argument where the process was not started by a node.
Status run_program_worker();

}  // namespace asterism
