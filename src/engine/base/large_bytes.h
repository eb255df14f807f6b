// Makes strings of many MiB in slices, between which a fiber gives way (engine/base/work.h). Pure.
#pragma once

#include "engine/base/bytes.h"

namespace asterism {

inline constexpr size_t slice_bytes = 1 << 20;

/// `bytes` is no part of `out`.
void append_in_slices(Bytes& out, BytesView bytes);
/// With zeros, if it is shorter.
void extend_in_slices(Bytes& out, size_t size);
Bytes copy_in_slices(BytesView bytes);

}  // namespace asterism
