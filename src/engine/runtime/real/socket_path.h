// A short name for the path of a Unix socket.
#pragma once

#include <fcntl.h>

#include "engine/runtime/real/system_file.h"

namespace asterism {

/// A Unix socket's address has at most 108 bytes. To allow longer paths, `name` refers to the folder by a descriptor.
struct SocketPath {
  explicit SocketPath(const std::string& path)
      : folder(::open(path.substr(0, path.rfind('/') + 1).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)),
        name(fmt::format("/proc/self/fd/{}/{}", folder.get(), path.substr(path.rfind('/') + 1))) {}
  Descriptor folder;
  std::string name;
};

}  // namespace asterism
