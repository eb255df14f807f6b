// Reads a relation in splits, of which other nodes compute several at once.
#pragma once

#include <deque>

#include "services/streams/database/database.h"

namespace asterism::streams {

/// It yields the rows in the order of the splits. The tasks of the splits end with the reader.
class SplitReader : public RowReader {
 public:
  Task<SqlResult<Page>> next() override;

 protected:
  struct Piece {
    Bytes rows;  // a row list of what the part yields
    bool is_last = false;
  };
  /// Called for each piece of one split in turn.
  using NextPiece = std::function<Task<SqlResult<Piece>>()>;

  /// The part is an Input::at_files.
  SplitReader(Executor& executor, const Requester& requester, std::shared_ptr<const Plan> part)
      : part_(std::move(part)), progress_(requester.progress), tasks_(executor) {}

  /// Calls add_split() for some further splits, or returns false if there are none.
  virtual Task<SqlResult<bool>> find_splits() = 0;
  /// An estimate of those that find_splits() is yet to add.
  virtual size_t further_splits() const { return 0; }
  /// How many nodes the splits that are found so far keep busy.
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
  size_t counted_splits_ = 0;  // of SplitProgress::all: those that are not done
  std::deque<Split> splits_;
  size_t started_ = 0;  // the first of splits_
  Bytes taken_;
  BytesView unread_;  // of taken_
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams
