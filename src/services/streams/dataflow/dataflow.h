// Runs a plan incrementally: changes of its inputs in, changes of its result out. Pure; any one thread may use it.
#pragma once

#include <functional>
#include <map>

#include "services/streams/dataflow/plan.h"
#include "services/streams/dataflow/spread_part.h"
#include "services/streams/spill/spilling_map.h"

namespace asterism::streams {

struct Change {
  Row row;
  int64_t weight = 1;  // how many copies are added; negative: retracted
};
using Changes = std::vector<Change>;

/// Merges the changes of rows that print alike into the first of them, and removes those that cancel out. Changes whose
/// sum would overflow stay apart.
void consolidate(Changes& changes);

/// A row for which an expression fails is left out of the result, and yields an error in its place. The error is
/// retracted with the row. It is a row of these columns: the SQLSTATE, the message, and the failing row as text.
const Columns& error_columns();
inline SqlError error_of_row(const Row& row) { return {std::get<std::string>(row[0]), std::get<std::string>(row[1])}; }

/// What an exit of a SpreadPart has yielded elsewhere: its rows, or partial groups.
struct SpreadChanges {
  uint32_t place = 0;
  std::span<const Change> changes{};
};

struct StepInput {
  std::span<const Change> changes{};
  /// This input changes in no later step, so joins need not keep the rows of their other side. Once true, it must
  /// be true in all later steps.
  bool has_ended = false;
  /// For further rows of the input, which are only added. Not with StepLimits::waves.
  std::span<const SpreadChanges> spread{};
};

class ChangeStore;

/// Not consolidated: a row may come several times, and its retraction before its addition.
struct StepOutput {
  Changes rows, errors;
  /// Where one is set, it has them all instead. Only with StepLimits::waves.
  std::shared_ptr<ChangeStore> spilled_rows{}, spilled_errors{};
};

struct StepLimits {
  /// Of the rows that the operators yield and hold in one step, by memory_of().
  uint64_t bytes_max = 256 << 20;
  /// Of the rows that they read or try to join, so that a step also ends where little comes of them.
  uint64_t work_max = 50'000'000;
  /// What an operator yields beyond this goes to a file, and its readers take it in waves of this size.
  Spill waves{};
  /// An operator none of whose sources has spilled may hold so much more.
  uint64_t spare_bytes = 0;
  /// A get costs the state as much as the start of a scan, so operators read neighbouring keys by one scan.
  bool reads_ahead = false;
  /// From so many changes on, a side of a join that only appends may store them unread, with a tag (README.md).
  size_t tagged_changes_min = SIZE_MAX;
  /// Only the sum of all steps matters, and every input will end. So window functions and ordered aggregates yield
  /// nothing until their source has ended. It must be the same in all steps.
  bool yields_at_end = false;
};

/// What a step of a view knows of time, and finds out.
struct StepTime {
  std::optional<int64_t> now{};  // a timestamp; it may go back
  /// Of Plan::closings by their places, and after this step's changes of the inputs. Any may be missing.
  std::map<uint32_t, int64_t> bounds{};
  /// How many stored rows each operator may yield or free because their time has come.
  size_t rows_max = 0;

  bool has_more = false;         // something below the bounds is left
  bool is_held_up = false;       // rows are among it, so the bounds of later operators do not hold yet
  std::optional<int64_t> due{};  // the earliest `now` at which a row enters or leaves
  std::vector<Row> late{};       // with late_columns(); a row may come several times
};

struct Observation {
  uint32_t place = 0;
  std::span<const Change> changes{};
  bool has_spilled = false;  // some output went to a file, and is missing from `changes`
  bool has_ended = false;
};
/// Sees what each operator of a step yields.
using Observer = std::function<void(const Observation&)>;

/// Takes one step. `inputs` go by Plan::inputs, and no row's weight may ever sum to less than 0. `state` is the plan's
/// alone, is empty before the first step, and is all that is kept between steps. The first step also yields what does
/// not depend on an input. Errors: program_limit_exceeded, those of a WorkMeter, and the state's own; the state's
/// changes must then be dropped, and a step with fewer changes may succeed. Without `time`, all windows close when
/// their inputs have ended.
SqlResult<StepOutput> run_step(const Plan& plan, std::span<const StepInput> inputs, bool is_first, OrderedMap& state,
                               const StepLimits& limits = {}, StepTime* time = nullptr, const Observer& observer = {});

struct SpreadOutput {
  std::vector<Changes> exits;  // by SpreadPart::exits
  Changes errors;
  std::vector<Row> late;  // as in StepTime
};

/// Passes additions of the part's input through it. Errors: as run_step().
SqlResult<SpreadOutput> run_spread_part(const Plan& plan, const SpreadPart& part, std::span<const Change> rows,
                                        const StepLimits& limits);

/// Replaces additions to the source of the aggregate at `place` by one **partial group** for each key, which has the
/// same effect on it. That is a row of the source with only the keys, followed by the accumulators' bytes. Some of the
/// changes may be partial groups already. Errors: as run_step().
SqlResult<Changes> partial_groups(const Plan& plan, uint32_t place, std::span<const Change> changes,
                                  const StepLimits& limits);

}  // namespace asterism::streams
