// The RowReader of a query of WITH RECURSIVE.
#pragma once

#include "services/streams/session/context.h"

namespace asterism::streams::session {

/// `inputs` go by the inputs of the recursion's plan, with null for its own. It computes rounds only as far as its rows
/// are read. The context must outlive it. Errors also: out_of_memory, beyond Context::query_bytes.
std::unique_ptr<RowReader> recursion_reader(Context& context, std::shared_ptr<const Recursion> recursion,
                                            RowReaders inputs);

}  // namespace asterism::streams::session
