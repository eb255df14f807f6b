#include "engine/runtime/channel.h"

namespace asterism {

Task<Status> woken(WaitQueue& queue) {
  co_await queue.wait();
  co_return Status();
}

}  // namespace asterism
