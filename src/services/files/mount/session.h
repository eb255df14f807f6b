// A folder of this machine while the kernel has it answered by this process.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "services/files/mount/requests.h"

namespace asterism {

class MountSession {
 public:
  virtual ~MountSession() = default;  // unmounts the folder, also where programs use it still

  /// `ended`: the folder was unmounted by another process. Both must outlive it. Errors: io, saying what to do.
  static Result<std::unique_ptr<MountSession>> begin(RealCore& core, Requests& requests, const std::string& folder,
                                                     std::function<void()> ended);
};

}  // namespace asterism
