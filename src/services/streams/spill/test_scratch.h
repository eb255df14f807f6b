// For tests: a folder for temporary files on a simulated disk.
#pragma once

#include "engine/runtime/sim/machine.h"
#include "engine/storage/scratch_folder.h"

namespace asterism::streams {

struct TestScratch {
  explicit TestScratch(uint64_t bytes_max = UINT64_MAX) : folder(disk, "scratch", bytes_max) {}

  size_t files() { return disk.store().list("scratch").value_or(std::vector<DirectoryEntry>()).size(); }

  sim::Simulation simulation{1};
  sim::SimDisk& disk = simulation.add_machine({}).disk();
  ScratchFolder folder;
};

}  // namespace asterism::streams
