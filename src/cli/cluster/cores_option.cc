#include "cli/cluster/cores_option.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "engine/runtime/real/machine.h"
#include "front/config/node_config.h"

namespace asterism {

uint32_t all_cores(uint32_t memory_mib) {
  // The other half is for the page cache and for users' programs.
  const uint64_t budgets = (usable_memory_bytes() >> 20) / 2 / memory_mib;
  return static_cast<uint32_t>(std::clamp<uint64_t>(budgets, 1, std::min(usable_cores(), cores_max)));
}

void add_cores_option(CLI::App& command, std::optional<uint32_t>& cores, const char* help) {
  const auto count_all = [](const std::string& text) {
    return text == "all" ? std::to_string(all_cores(NodeConfig().memory_mib)) : text;
  };
  command.add_option("--cores", cores, help)->transform(count_all)->check(CLI::Range(uint32_t{1}, cores_max));
}

}  // namespace asterism
