// The Lua files of this folder, which the build compiles in as text.
#pragma once

#include <span>
#include <string_view>

namespace asterism::applications::lua {

struct Chunk {
  const char* name;
  std::string_view source;
};
/// In the order in which they run.
std::span<const Chunk> library_chunks();

}  // namespace asterism::applications::lua
