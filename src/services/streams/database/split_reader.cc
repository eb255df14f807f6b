#include "services/streams/database/split_reader.h"

#include "services/streams/dataflow/graph.h"
#include "services/streams/flow/row_list.h"

namespace asterism::streams {

Task<SqlResult<RowReader::Page>> SplitReader::next() {
  constexpr size_t page_rows = 2048;
  if (unread_.empty()) CO_TRY_STATUS(co_await take_rows());
  co_await yield_now();
  CO_TRY(Changes rows, take_changes(unread_, page_rows));
  for (const Change& change : rows)
    if (change.weight <= 0 || !is_of_types(change.row, part_->operators.back().types))
      co_return sql_error(sqlstate::data_corrupted, "a node's scan has yielded a malformed row");
  const bool is_last = rows.empty();
  co_return Page{.rows = std::move(rows), .is_last = is_last};
}

/// Takes none only at the end.
Task<SqlStatus> SplitReader::take_rows() {
  // The query needs all partial groups before it yields a row, and changes its result for each page of them.
  const size_t bytes_wanted = std::holds_alternative<op::Aggregate>(part_->operators.back().does) ? 256 << 10 : 1;
  taken_.clear();
  while (taken_.size() < bytes_wanted) {
    CO_TRY_STATUS(co_await start_splits());
    report_progress(0);
    if (splits_.empty()) break;
    Split& first = splits_.front();
    while (first.rows.empty() && !first.end) co_await changed_.wait();
    taken_ += std::exchange(first.rows, {});
    changed_.wake_all();
    if (!first.end) continue;
    CO_TRY_STATUS(*first.end);
    splits_.pop_front();
    --started_;
    report_progress(1);
  }
  unread_ = taken_;
  co_return SqlStatus();
}

void SplitReader::report_progress(size_t done) {
  if (progress_ == nullptr) return;
  const size_t left = splits_.size() + further_splits();
  progress_->done += done;
  progress_->all += done + left - std::exchange(counted_splits_, left);
}

Task<SqlStatus> SplitReader::start_splits() {
  // A node reads for one split while it computes for the other.
  constexpr size_t splits_per_node = 2, running_max = 32;
  while (started_ < std::clamp(node_count() * splits_per_node, splits_per_node, running_max)) {
    if (started_ < splits_.size()) {
      tasks_.spawn(run_split(splits_[started_++]));
      continue;
    }
    CO_TRY(const bool may_have_more, co_await find_splits());
    if (!may_have_more) break;
  }
  co_return SqlStatus();
}

Task<void> SplitReader::run_split(Split& split) {
  constexpr size_t bytes_ahead_max = 1 << 20;
  while (!split.end) {
    while (split.rows.size() >= bytes_ahead_max) co_await changed_.wait();
    const SqlResult<Piece> piece = co_await split.next_piece();
    if (!piece) split.end = std::unexpected(piece.error());
    if (piece) split.rows += piece->rows;
    if (piece && piece->is_last) split.end.emplace();
    changed_.wake_all();
  }
}

}  // namespace asterism::streams
