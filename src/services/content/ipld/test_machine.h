// For tests: runs tasks on one simulated machine.
#pragma once

#include "engine/runtime/sim/machine.h"
#include "services/content/ipld/piece_stream.h"

namespace asterism::content {

class TestMachine {
 public:
  TestMachine() { machine_.start(); }

  Compute& compute() { return machine_.compute(); }

  template <class T>
  T run(Task<T> task) {
    struct Ignored final : Ready {
      void run() override {}
    } at_end;
    task.start(machine_.executor(), at_end);
    const bool has_ended = task.done() || simulation_.run_until([&] { return task.done(); }, 1h);
    ASSERT(has_ended);
    return task.take();
  }

  /// All pieces, joined.
  Result<Bytes> read_all(PieceStream&& stream) {
    Bytes all;
    while (true) {
      TRY(const Bytes piece, run(stream.next()));
      if (piece.empty()) return all;
      all += piece;
    }
  }

 private:
  sim::Simulation simulation_{1};
  sim::Machine& machine_ = simulation_.add_machine({});
};

}  // namespace asterism::content
