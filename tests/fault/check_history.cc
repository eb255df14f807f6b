// The simulator's checkers for a history of real clients, on standard input. Prints violations; exit code 1 then.
//
// A line is: KIND KEY START_NS END_NS VALUES, where an END_NS of -1 says that the outcome is unknown.
//   get VALUE | swap EXPECTED VALUE     a register, which holds "None" at first
//   list ELEMENT... | append ELEMENT
//   sum VALUE | increment POWER_OF_4
#include <iostream>
#include <iterator>
#include <sstream>

#include "engine/runtime/sim/growing_history.h"
#include "engine/runtime/sim/linearizability.h"

namespace asterism::sim {

struct History {
  std::vector<RegisterOperation> registers;
  std::vector<GrowingOperation> lists, counters;

  /// False if the line is malformed.
  bool add(std::istringstream line) {
    std::string kind;
    GrowingOperation operation;
    line >> kind >> operation.key >> operation.start.ns >> operation.end.ns;
    if (operation.end.ns < 0) operation.end = Instant::never();
    if (kind == "get" || kind == "swap") {
      registers.push_back(
          {.key = operation.key, .write = kind == "swap", .value = {}, .start = operation.start, .end = operation.end});
      if (kind == "swap") line >> registers.back().expected.emplace();
      return !(line >> registers.back().value).fail();
    }
    const std::vector<int64_t> values(std::istream_iterator<int64_t>(line), {});
    if (!line.eof() || (kind != "list" && values.size() != 1)) return false;
    if (kind == "list" || kind == "sum")
      operation.read = kind == "list" ? values : increments_in(values.front());
    else if (kind == "append" || kind == "increment")
      operation.added = values.front();
    else
      return false;
    (kind == "list" || kind == "append" ? lists : counters).push_back(std::move(operation));
    return true;
  }
};

}  // namespace asterism::sim

int main() {
  asterism::sim::History history;
  for (std::string line; std::getline(std::cin, line);) {
    if (history.add(std::istringstream(line))) continue;
    std::cout << "malformed: " << line << '\n';
    return 2;
  }
  int exit_code = 0;
  for (const auto& violation : {find_violation(history.registers, "None"), find_list_violation(history.lists),
                                find_counter_violation(history.counters)}) {
    if (!violation) continue;
    std::cout << *violation << '\n';
    exit_code = 1;
  }
  return exit_code;
}
