// The commands that fill a group behind `begin_restore` with a copy of an instance.
#pragma once

#include <functional>

#include "engine/runtime/task.h"
#include "services/databases/state/store.h"

namespace asterism::databases {

/// Has the source's group answer, as answer_question() does.
using AskSource = std::function<Task<Result<Bytes>>(proto::Question)>;
using TakeCommand = std::function<Task<Status>(Command)>;

/// With the settings, the newest base backup of `source`, and the WAL behind it. The first command is `configure`.
Task<Status> copy_instance(Instance source, AskSource ask, TakeCommand take);

/// The same with all base backups, and all WAL with its times. The source must not change meanwhile.
Task<Status> copy_history(Instance source, AskSource ask, TakeCommand take);

}  // namespace asterism::databases
