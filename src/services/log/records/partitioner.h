// Which partition a key belongs to.
#pragma once

#include "engine/base/bytes.h"

namespace asterism::kafka {

/// As Kafka's Java clients choose it, so that all producers send a key to the same partition. Pure.
size_t partition_of(BytesView key, size_t partitions);

}  // namespace asterism::kafka
