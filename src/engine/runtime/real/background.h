// Moves a command into the background once it is ready, as a daemon does.
#pragma once

#include <string>

#include "engine/base/result.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

class Background {
 public:
  /// Forks, so call it before any thread or core exists. Only the child returns, and it keeps the terminal and the
  /// standard streams until enter(). The parent exits with 0 at enter(), or with 1 if the child ends before.
  /// Errors: io.
  static Result<Background> fork();

  /// Leaves the terminal's session, appends standard output and error to the file from now on, and lets the parent
  /// exit. Errors: io.
  Status enter(const std::string& log_path);

 private:
  explicit Background(Descriptor parent) : parent_(std::move(parent)) {}
  Descriptor parent_;  // a pipe that the parent reads
};

}  // namespace asterism
