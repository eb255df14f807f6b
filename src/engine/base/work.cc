#include "engine/base/work.h"

namespace asterism {

constinit thread_local ThreadWork thread_work;

}  // namespace asterism
