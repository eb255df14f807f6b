#include "front/command/history_path.h"

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"

namespace asterism {

std::string history_path(const std::string& name) {
  std::string folder;
  if (const auto state = environment("XDG_STATE_HOME"); state && state->starts_with('/'))
    folder = *state;
  else if (const auto home = environment("HOME"); home && home->starts_with('/'))
    folder = *home + "/.local/state";
  if (folder.empty()) return {};
  folder += "/asterism";
  return make_folders(folder) ? folder + "/" + name : std::string();
}

}  // namespace asterism
