#include "services/streams/database/readers.h"

#include "engine/runtime/compute.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/source/files.h"
#include "services/streams/source/record_decoder.h"
#include "services/streams/source/topics.h"

namespace asterism::streams {

namespace {

Task<SqlResult<Changes>> next_rows(RangeReader& range, std::vector<bool> needed = {}) {
  CO_TRY(const Bytes list, co_await range.next());
  co_return read_stored_rows(list, needed);
}

class StoredReader final : public RowReader {
 public:
  StoredReader(std::deque<RangeReader> ranges, std::vector<bool> needed)
      : ranges_(std::move(ranges)), needed_(std::move(needed)) {}
  Task<SqlResult<Page>> next() override {
    CO_TRY(Changes rows, co_await next_rows(ranges_.front(), needed_));
    if (ranges_.front().has_ended()) ranges_.pop_front();
    co_return Page{.rows = std::move(rows), .is_last = ranges_.empty()};
  }

 private:
  std::deque<RangeReader> ranges_;
  const std::vector<bool> needed_;
};

class StoredFeed final : public ChangeFeed {
 public:
  StoredFeed(RangeReader range, std::shared_ptr<FlowClient::Cursor> cursor, uint64_t version)
      : range_(std::move(range)), cursor_(std::move(cursor)), first_version_(version) {}

  Task<SqlResult<Page>> next() override {
    if (!range_.has_ended()) {
      CO_TRY(Changes rows, co_await next_rows(range_));
      co_return Page{.step = first_version_, .changes = std::move(rows)};
    }
    CO_TRY(const proto::Reply reply, co_await cursor_->follow());
    BytesView list = reply.changes();
    CO_TRY(Changes changes, take_changes(list));
    co_return Page{.step = reply.version(), .changes = std::move(changes)};
  }

 private:
  RangeReader range_;
  const std::shared_ptr<FlowClient::Cursor> cursor_;
  const uint64_t first_version_;
};

/// Reads the partitions, or the files, one after the other.
class ScanOfSource final : public RowReader {
 public:
  ScanOfSource(const ServiceContext& context, const Requester& requester, std::shared_ptr<const Entry> source,
               const Input& input)
      : context_(context),
        requester_(requester),
        source_(std::move(source)),
        yields_errors_(input.part == Input::Part::errors),
        needed_(yields_errors_ ? std::vector(source_->relation->columns.size(), false) : input.needed) {}

  Task<SqlResult<Page>> next() override {
    if (!std::exchange(has_begun_, true)) CO_TRY_STATUS(co_await find_parts());
    while (part_ < parts_.size() && parts_[part_].start >= parts_[part_].end) {
      ++part_;
      latest_event_us_.reset();
    }
    if (part_ == parts_.size()) {
      if (!doubt_.empty()) requester_.notify(SqlError(sqlstate::warning, doubt_));
      left_out_.tell(requester_, source_->relation->name);
      co_return Page{.rows = {}, .is_last = true};
    }
    CO_TRY(RecordPage page, co_await read_part());
    const Duration cost = std::ssize(page.records) * 2us;
    auto decode = [source = source_, needed = needed_, latest_us = latest_event_us_,
                   owned = std::move(page)]() -> Result<SourceRows> {
      SourceRows decoded{.latest_event_us = latest_us};
      decoded.add(*source, needed, owned, owned.records);
      return decoded;
    };
    CO_TRY(SourceRows decoded, co_await run_computation(context_.compute, cost, std::move(decode)));
    if (yields_errors_) co_return Page{.rows = std::move(decoded.errors)};
    latest_event_us_ = decoded.latest_event_us;
    left_out_.bad_records += decoded.errors.size();
    left_out_.late_rows += decoded.late_rows;
    co_return Page{.rows = std::move(decoded.rows)};
  }

 private:
  Task<Status> find_parts() {
    if (source_->reads_files()) {
      CO_TRY(listing_, co_await list_files(*context_.neighbours.files, *source_));
      for (const FileListing::File& file : listing_.files)
        parts_.push_back({.start = 0, .end = file.info.bytes == 0 ? 0 : UINT64_MAX});
      co_return Status();
    }
    const std::string &topic = source_->definition.source().topic(), &user = source_->relation->owner;
    CO_TRY(const auto described, co_await context_.neighbours.topics->describe(user, topic, Permission::read));
    topic_id_ = described.id;
    CO_TRY(parts_, co_await context_.neighbours.topics->offsets(user, topic));
    co_return Status();
  }

  Task<Result<RecordPage>> read_part() {
    TopicAccess::Offsets& left = parts_[part_];
    RecordPage page;
    if (source_->reads_files()) {
      CO_TRY(page, co_await read_file(*context_.neighbours.files, *source_, listing_, part_, left.start));
    } else {
      CO_TRY(page, co_await read_partition(context_.neighbours, *source_, topic_id_, static_cast<int32_t>(part_),
                                           left.start));
    }
    std::erase_if(page.records, [&](const TopicAccess::Record& record) { return record.offset >= left.end; });
    left.start = page.ends_file ? left.end : page.next;
    if (!page.doubt.empty()) doubt_ = page.doubt;
    co_return page;
  }

  const ServiceContext& context_;
  const Requester& requester_;
  const std::shared_ptr<const Entry> source_;
  const bool yields_errors_;
  const std::vector<bool> needed_;
  bool has_begun_ = false;
  FileListing listing_;
  std::string doubt_;
  Bytes topic_id_;
  std::vector<TopicAccess::Offsets> parts_;  // what is left of each
  size_t part_ = 0;
  std::optional<int64_t> latest_event_us_;
  LeftOutRecords left_out_;
};

}  // namespace

void LeftOutRecords::tell(const Requester& requester, std::string_view table) const {
  if (late_rows > 0)
    requester.notify(
        SqlError(sqlstate::notice, fmt::format("late rows of {} that are left out: {}", table, late_rows)));
  if (bad_records == 0) return;
  SqlError warning(sqlstate::warning,
                   fmt::format("records that do not fit table {} and are left out: {}", table, bad_records));
  warning.hint = fmt::format("SELECT * FROM errors({}) shows them.", table);
  requester.notify(warning);
}

std::unique_ptr<RowReader> stored_reader(std::deque<RangeReader> ranges, const Input& input) {
  return std::make_unique<StoredReader>(std::move(ranges),
                                        input.part == Input::Part::rows ? input.needed : std::vector<bool>());
}

std::unique_ptr<ChangeFeed> change_feed(RangeReader range, std::shared_ptr<FlowClient::Cursor> cursor,
                                        uint64_t version) {
  return std::make_unique<StoredFeed>(std::move(range), std::move(cursor), version);
}

std::unique_ptr<RowReader> source_reader(const ServiceContext& context, const Requester& requester,
                                         std::shared_ptr<const Entry> source, const Input& input) {
  return std::make_unique<ScanOfSource>(context, requester, std::move(source), input);
}

}  // namespace asterism::streams
