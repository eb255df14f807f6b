// One Lua state, from which scripts are compiled into images of the heap, and into which an image is copied for each
// run. Pure.
#pragma once

#include "services/keys/script/heap.h"
#include "services/keys/script/script.h"

struct lua_State;

namespace asterism::keys::script {

/// Fits only the engine that compiled it.
struct Compiled {
  Bytes source;
  Flags flags;
  Heap::Image image;
};

class Engine {
 public:
  /// Compiling is not charged to a run, because a replica that has the script cached does not compile it.
  static constexpr uint64_t compile_instructions_max = 100'000'000;

  Engine();

  /// Errors: as script::check.
  Result<Compiled> compile(BytesView source);
  /// As script::run.
  Status run(const Compiled& compiled, const Run& run, resp::Reply& reply);
  /// The memory that the last compilation or run has left resident.
  size_t arena_bytes() const { return heap_.arena_bytes(); }

 private:
  Heap heap_;
  lua_State* lua_ = nullptr;  // in the heap, at the same place in every image
  Heap::Image libraries_;     // the state without a script
};

}  // namespace asterism::keys::script
