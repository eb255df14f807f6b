// What one service takes from the folder of `asterism up --init`.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "engine/base/result.h"

namespace asterism {

struct InitPart {
  std::string_view name;  // the name of a file or folder in the --init folder
  /// Applies that file or folder to the cluster in `data`. Errors name the file, and the line where it is known.
  Status (*apply)(const std::string& data, const std::string& path);
};

/// Each service adds its part with its commands, and the parts are applied in that order.
std::vector<InitPart>& init_parts();

/// Runs a command of this program, such as {"fs", "put"}, on the cluster in `data`. Prefixes an error message with
/// `place`, unless the message contains it already.
Status run_init_command(const std::string& data, const std::string& place, std::vector<std::string> command,
                        const std::vector<std::string>& arguments, const std::string& input = "/dev/null");

/// Visits the paths in a folder in the order of their names, without hidden ones such as .gitkeep.
Status for_each_init_path(const std::string& folder, const std::function<Status(const std::string&)>& visit);

/// Like for_each_init_path(), but skips README.md. Errors also: invalid_argument for a script or a compressed file.
Status for_each_init_text(const std::string& folder, const std::function<Status(const std::string&)>& visit);

inline std::string last_part_of(const std::string& path) { return path.substr(path.rfind('/') + 1); }

}  // namespace asterism
