// The Programs port as coroutines use it.
#pragma once

#include "engine/ports/programs.h"
#include "engine/runtime/one_shot.h"

namespace asterism {

inline auto write(Program& program, Bytes bytes) {
  return async<void>([&](auto done) { program.write(std::move(bytes), std::move(done)); });
}
inline auto read(Program& program, ProgramOutput output) {
  return async<Bytes>([&](auto done) { program.read(output, std::move(done)); });
}
inline auto wait(Program& program) {
  return async<ProgramEnd>([&](auto done) { program.wait(std::move(done)); });
}

}  // namespace asterism
