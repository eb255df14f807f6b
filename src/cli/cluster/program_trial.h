// Finds out whether a program that a service needs could start on this machine, while the nodes are starting.
#pragma once

#include "engine/runtime/real/core.h"
#include "engine/runtime/real/process.h"
#include "front/service/service_descriptor.h"

namespace asterism {

class ProgramTrial {
 public:
  /// Runs NeededProgram::trial. The event loop calls `ended` once, unless has_ended() is true from the start.
  ProgramTrial(RealCore& core, const NeededProgram& program, std::function<void()> ended);

  /// Whether the trial is over. A trial without an outcome after some seconds ends as a success.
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
