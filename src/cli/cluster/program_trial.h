// Finds out whether a program that a service needs could start on this machine, while the nodes are starting.
#pragma once

#include "engine/runtime/real/core.h"
#include "engine/runtime/real/process.h"
#include "front/service/service_descriptor.h"

namespace asterism {

class ProgramTrial {
 public:
  /// Runs NeededProgram::trial. `ended` is called once from the loop, unless has_ended() holds at once.
  ProgramTrial(RealCore& core, const NeededProgram& program, std::function<void()> ended);

  /// Also after some seconds without an outcome, which count as a success.
  bool has_ended() const { return has_ended_; }
  /// Why the program could not start; empty if it could.
  const std::string& failure() const { return failure_; }

 private:
  void end();

  const std::function<void()> ended_;
  bool has_ended_ = false;
  std::string failure_;
  std::unique_ptr<ProcessWatch> watch_;
  std::unique_ptr<LineReader> reader_;
  Timer timer_;
};

}  // namespace asterism
