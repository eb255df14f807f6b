// `queue import URL` and `queue export URL`: docs/services/queues/moving.md.
#pragma once

#include "engine/base/result.h"
#include "services/queues/cli/move_options.h"

namespace asterism::queues::moving {

enum class Direction : uint8_t { in, out };

Status move_queues(MoveOptions options, Direction direction);

}  // namespace asterism::queues::moving
