// The reduce side: sorted records become lines, for a program or as the result of a built-in job.
#pragma once

#include <memory>

#include "services/jobs/records/runs.h"
#include "services/jobs/records/spec.h"

namespace asterism::jobs {

/// What a reducer keeps of one key: the first input's lines of a join, or the values of UniqValueCount.
inline constexpr size_t group_bytes_max = 8 << 20;

class Reducer {
 public:
  virtual ~Reducer() = default;
  /// Errors: invalid_argument, too_large.
  virtual Status add(const Record& record, Bytes& lines) = 0;
  /// After the last record.
  virtual void finish(Bytes& /*lines*/) {}
};

struct ReducerOptions {
  /// Of a join's second input: so many empty fields follow a record of a left join that has no partner.
  size_t right_fields = 1;
  /// In a schedule: gets the total of each key, as a record for the next run. It must outlive the reducer.
  FrameWriter* totals = nullptr;
  /// Keys without new records get no line.
  bool changes_only = false;
};

std::unique_ptr<Reducer> make_reducer(const Spec& spec, const ReducerOptions& options = {});

}  // namespace asterism::jobs
