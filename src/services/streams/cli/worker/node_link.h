// A worker's side of the conversation with its node, over standard input and output.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "services/streams/parquet/parquet.pb.h"

namespace asterism::streams::parquet {

// Errors of all functions: closed, io.
Result<Bytes> receive_from_node();
Status tell_node(const wire::Call& call);
Result<Bytes> ask_node(const wire::Call& call);

}  // namespace asterism::streams::parquet
