// The bounds of a flow's steps.
#pragma once

#include "services/streams/dataflow/dataflow.h"

namespace asterism::streams {

/// Of the changes of one write, by append_row(); and of one row of a table or view.
inline constexpr size_t write_bytes_max = 48 << 20, row_bytes_max = 2 << 20;

/// Records or rows in one wave.
inline constexpr size_t wave_rows_max = 2048;
/// For each view.
inline constexpr StepLimits wave_limits{.bytes_max = 384 << 20, .work_max = 20'000'000, .reads_ahead = true};
/// For StepLimits::tagged_changes_min. The sample of a smaller wave says too little.
inline constexpr size_t tagged_wave_rows_min = 128;
/// A larger step is committed in parts of this size, since replicas apply each on their core.
inline constexpr size_t step_part_bytes = 2 << 20;
/// A larger write is encoded and decoded on another thread.
inline constexpr size_t write_on_core_bytes_max = 1 << 20;
/// Of a page of rows, of a feed, and of an outbox.
inline constexpr size_t page_bytes = 256 << 10;

}  // namespace asterism::streams
