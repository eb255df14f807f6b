// A client of logical replication, which reads the inserts of the workload through one slot after another.
#pragma once

#include "services/databases/server/link.h"
#include "services/databases/simulation/row_checker.h"

namespace asterism::databases {

/// Each call takes a replication connection, and its task may be destroyed before it completes.
class SlotReader {
 public:
  SlotReader(simulation::Verdict& verdict, Random& random, RowChecker& checker)
      : verdict_(verdict), random_(random), checker_(checker) {}

  bool has_slot() const { return !slots_.empty(); }
  /// Creates the next slot, and drops the one before.
  Task<Status> change_slot(Link& link);
  /// Reads the latest slot from its confirmed position until row `number` arrives. The connection is then of no further
  /// use.
  Task<Status> read_until(Link& link, uint64_t number);
  /// Checks that the last slot whose drop was acknowledged is gone.
  Task<Status> check_dropped(Link& link);
  /// Checks the rows that the slots have sent. The checker must have read the whole table after the last read_until().
  void check_changes() const;

 private:
  struct ReadSlot {
    std::string name;
    uint64_t last_earlier_number = 0;  // all later inserts began after the slot was acknowledged
    uint64_t position = 0;             // the position of the last commit that the slot has sent
    std::string rows{};
    bool is_dropped = false;
  };

  simulation::Verdict& verdict_;
  Random& random_;
  RowChecker& checker_;
  uint64_t names_ = 0;
  std::vector<ReadSlot> slots_;  // the slots whose creation was acknowledged
};

}  // namespace asterism::databases
