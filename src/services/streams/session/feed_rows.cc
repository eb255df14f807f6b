#include "services/streams/session/feed_rows.h"

#include "services/streams/dataflow/step.h"
#include "services/streams/flow/row_list.h"

namespace asterism::streams::session {

namespace {

/// A page of at most so many changes is tried on the core.
constexpr size_t small_page_changes_max = 64;

/// All that a computation touches.
struct FeedWork {
  std::shared_ptr<const statement::Follow> follow;
  uint64_t rows_left = 0;  // of the LIMIT
  ChangeFeed::Page page{};
  size_t next_change = 0;
  Rows results{};

  /// Evaluates changes of the page until the results are a batch. If it is stopped, the next call continues.
  SqlStatus evaluate_some() {
    size_t bytes = 0;
    for (; next_change < page.changes.size() && rows_left > 0 && bytes < batch_bytes; ++next_change) {
      Change& change = page.changes[next_change];
      set_width(*follow->relation, follow->relation->columns.size(), change.row);
      Row row{static_cast<int64_t>(page.step), change.weight};
      row.insert(row.end(), change.row.begin(), change.row.end());
      TRY(const bool is_wanted, all_hold(follow->conditions, row));
      if (!is_wanted) continue;
      TRY(results.emplace_back(), outputs_of(row));
      bytes += memory_of(results.back());
      --rows_left;
    }
    return {};
  }

  SqlResult<Row> outputs_of(const Row& row) const {
    Row outputs;
    size_t bytes = 0;
    for (const Expression& output : follow->outputs) {
      TRY(outputs.emplace_back(), evaluate(output, row));
      bytes += payload_bytes_of(outputs.back());
      if (bytes > feed_row_bytes_max)
        return sql_error(sqlstate::out_of_memory, "a row of the feed has more than {} bytes", feed_row_bytes_max);
    }
    return outputs;
  }
};

class FeedRows final : public RowSource {
 public:
  FeedRows(Context& context, std::unique_ptr<ChangeFeed> feed, FeedWork work)
      : context_(context),
        feed_(std::move(feed)),
        work_(std::make_shared<FeedWork>(std::move(work))),
        ready_(context) {}

  Task<SqlResult<Rows>> next(uint64_t rows_max) override {
    while (ready_.empty() && work_->rows_left > 0) CO_TRY_STATUS(co_await advance());
    if (work_->rows_left == 0) feed_.reset();
    co_return ready_.pop(rows_max);
  }
  bool is_feed() const override { return true; }

 private:
  Task<SqlStatus> advance() {
    if (work_->next_change == work_->page.changes.size()) {
      CO_TRY(work_->page, co_await feed_->next());
      work_->next_change = 0;
    }
    if (work_->page.changes.empty()) co_return SqlStatus();
    const auto job = [work = work_] { return work->evaluate_some(); };
    std::optional<SqlStatus> evaluated;
    if (work_->page.changes.size() <= small_page_changes_max) evaluated = co_await try_on_core(job);
    if (!evaluated) evaluated = co_await compute(context_, job);
    CO_TRY_STATUS(std::move(*evaluated));
    for (Row& row : std::exchange(work_->results, {})) CO_TRY_STATUS(ready_.push(std::move(row)));
    co_return SqlStatus();
  }

  Context& context_;
  std::unique_ptr<ChangeFeed> feed_;  // null once the LIMIT is reached
  std::shared_ptr<FeedWork> work_;
  RowQueue ready_;
};

}  // namespace

Task<SqlResult<std::unique_ptr<RowSource>>> open_feed(Context& context, const Requester& requester,
                                                      std::shared_ptr<const statement::Follow> follow) {
  CO_TRY(auto feed, co_await context.database.follow(requester, follow->relation));
  FeedWork work{.follow = follow, .rows_left = follow->limit.value_or(UINT64_MAX)};
  co_return std::make_unique<FeedRows>(context, std::move(feed), std::move(work));
}

}  // namespace asterism::streams::session
