// The parts of a tar as pg_basebackup writes it, as far as PageList reads them.
#pragma once

#include "engine/base/bytes.h"

namespace asterism::databases::model {

/// An empty page with this log sequence number.
Bytes page_at(uint64_t position);
Bytes tar_entry(std::string_view path, BytesView content);
/// Returns a tar of `entries`, with the label of a backup that starts at `start`, and the end marker.
Bytes whole_tar(uint64_t start, BytesView entries);

}  // namespace asterism::databases::model
