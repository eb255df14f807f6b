// Reads a relation in splits, several of which are computed on other nodes at once.
#pragma once

#include <deque>

#include "services/streams/database/database.h"

namespace asterism::streams {

/// The reader returns the rows in the order of the splits. Destroying it ends the splits' tasks.
class SplitReader : public RowReader {
 public:
  Task<SqlResult<Page>> next() override;

 protected:
  struct Piece {
    Bytes rows;  // the rows that `part_` yields, as a row list
    bool is_last = false;
  };
  /// Returns the next piece of one split with each call.
  using NextPiece = std::function<Task<SqlResult<Piece>>()>;

  /// `part` is the plan that runs on each split: an Input::at_files.
  SplitReader(Executor& executor, const Requester& requester, std::shared_ptr<const Plan> part)
      : part_(std::move(part)), progress_(requester.progress), tasks_(executor) {}

  /// Calls add_split() for some further splits, or returns false if there are none.
  virtual Task<SqlResult<bool>> find_splits() = 0;
  /// Estimates how many more splits find_splits() will add.
  virtual size_t further_splits() const { return 0; }
  /// Returns the number of nodes that the splits found so far can keep busy.
  virtual size_t node_count() const = 0;

  void add_split(NextPiece next_piece) { splits_.push_back({.next_piece = std::move(next_piece)}); }
  bool has_running_splits() const { return tasks_.size() > 0; }

  const std::shared_ptr<const Plan> part_;

 private:
  struct Split {
    NextPiece next_piece;
    Bytes rows{};                    // a row list that the query has not taken
    std::optional<SqlStatus> end{};  // set when no more rows come
  };

  Task<SqlStatus> take_rows();
  Task<SqlStatus> start_splits();
  Task<void> run_split(Split& split);
  void report_progress(size_t done);

  const std::shared_ptr<SplitProgress> progress_;
  size_t counted_splits_ = 0;  // the unfinished splits that SplitProgress::all includes
  std::deque<Split> splits_;
  size_t started_ = 0;  // how many splits at the front of splits_ are started
  Bytes taken_;
  BytesView unread_;  // the unread rest of taken_
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams
