// The options of an import from a running broker, and of an export to one.
#pragma once

#include <string>

#include "services/queues/cli/moved_definitions.h"

namespace asterism::queues::moving {

struct MoveOptions {
  std::string data, user, password_file;  // of this cluster
  std::string url, management, broker_ca;
  Selection selection;
  std::string only;  // "definitions", "messages", or empty for both
  bool force = false, json = false;
};

}  // namespace asterism::queues::moving
