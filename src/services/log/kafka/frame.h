// Cuts the bytes of a connection into requests, each of which has its length in front.
#pragma once

#include "engine/base/receive_buffer.h"
#include "engine/base/result.h"

namespace asterism::kafka {

/// The next request without its length, or nothing until more is received.
/// Errors: too_large beyond `bytes_max`, as soon as the length is known.
Result<std::optional<Bytes>> receive_request(ReceiveBuffer& in, size_t bytes_max);

}  // namespace asterism::kafka
