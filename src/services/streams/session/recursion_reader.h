// The RowReader of a query of WITH RECURSIVE.
#pragma once

#include "services/streams/session/context.h"

namespace asterism::streams::session {

/// `inputs` is indexed like the plan's inputs, with null for the recursive one. The reader computes rounds only as its
/// rows are read. The context must outlive it. Errors also: out_of_memory, beyond Context::query_bytes.
std::unique_ptr<RowReader> recursion_reader(Context& context, std::shared_ptr<const Recursion> recursion,
                                            RowReaders inputs);

}  // namespace asterism::streams::session
