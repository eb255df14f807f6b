#include "services/streams/spill/merged_runs.h"

#include <algorithm>

#include "services/streams/types/work_meter.h"

namespace asterism::streams {

Bytes value_of_weight(int64_t weight) {
  Bytes value;
  if (weight != 0) ByteWriter(value).varint(to_zigzag(weight));
  return value;
}

int64_t weight_of_value(BytesView value) {
  if (value.empty()) return 0;
  return from_zigzag(ByteReader(value).varint());
}

Status fold_into(Bytes& newer, BytesView older, Fold fold) {
  if (fold == Fold::newest) return {};
  int64_t sum = 0;
  if (__builtin_add_overflow(weight_of_value(newer), weight_of_value(older), &sum) || sum == INT64_MIN)
    return fail(ErrorCode::too_large, "the number of rows is out of range for bigint");
  newer = value_of_weight(sum);
  return {};
}

bool MergedRuns::comes_later(const Source& left, const Source& right) {
  const int order = left.run->key().compare(right.run->key());
  return order != 0 ? order > 0 : left.number < right.number;
}

void MergedRuns::add(Run& run) {
  if (!run.is_valid()) return;
  heap_.push_back({.run = &run, .number = heap_.size()});
  std::ranges::push_heap(heap_, comes_later);
}

Status MergedRuns::advance_first() {
  if (!count_work(row_work)) return fail(ErrorCode::closed, "the computation was stopped");
  std::ranges::pop_heap(heap_, comes_later);
  Run& run = *heap_.back().run;
  TRY_STATUS(run.next());
  if (run.is_valid())
    std::ranges::push_heap(heap_, comes_later);
  else
    heap_.pop_back();
  return {};
}

Status MergedRuns::next() {
  is_valid_ = !heap_.empty();
  if (!is_valid_) return {};
  key_ = heap_.front().run->key();
  value_ = heap_.front().run->value();
  TRY_STATUS(advance_first());
  while (!heap_.empty() && heap_.front().run->key() == key_) {
    TRY_STATUS(fold_into(value_, heap_.front().run->value(), fold_));
    TRY_STATUS(advance_first());
  }
  return {};
}

}  // namespace asterism::streams
