#include "services/jobs/tasks/merged_runs.h"

#include "services/jobs/records/lines.h"
#include "services/jobs/tasks/stream.h"

namespace asterism::jobs {

static constexpr uint64_t fetch_bytes_min = 2 * frame_bytes_usual;

/// A run has the frames that are being merged, and the next ones.
static uint64_t memory_of(const Run& run) {
  return 2 * std::min(run.bytes, std::max(fetch_bytes_min, run.largest_frame));
}

/// Whole frames from `offset` on: at least one.
static Task<Result<Bytes>> read_frames(FileAccess::Reader& file, uint64_t offset) {
  for (Bytes bytes;;) {
    CO_TRY(const Bytes more, co_await file.read(offset + bytes.size(), step_bytes));
    if (more.empty()) co_return fail(ErrorCode::invalid_argument, "a file with the schedule's totals is cut off");
    bytes += more;
    const Result<size_t> whole = check_frames(bytes);
    if (!whole) co_return fail(ErrorCode::invalid_argument, "a file with the schedule's totals is damaged");
    if (*whole > 0) co_return bytes.substr(0, *whole);
  }
}

struct MergedRuns::State {
  Merger merger;
  FrameWriter frames{};  // the records, or with a reducer its totals
  std::unique_ptr<Reducer> reducer{};
  uint64_t records = 0;

  Result<Bytes> step() {
    Bytes lines = pooled_room(reducer ? step_bytes + step_bytes / 16 : 0);
    Status added;
    TRY_STATUS(merger.merge([&](const Record& record) {
      ++records;
      if (!reducer)
        frames.add(record);
      else if (Status one = reducer->add(record, lines); !one)
        added = std::move(one);
      return added && lines.size() + frames.size() < step_bytes;
    }));
    TRY_STATUS(added);
    if (!reducer) return frames.take();
    if (merger.ended()) reducer->finish(lines);
    return lines;
  }
};

MergedRuns::MergedRuns(ServiceContext& context, ShuffleReader& reader, std::vector<Run> runs, size_t memory_bytes)
    : context_(context),
      reader_(reader),
      runs_(std::move(runs)),
      fetched_(runs_.size()),
      fetch_bytes_(std::clamp<uint64_t>(memory_bytes / (2 * runs_.size() + 1), fetch_bytes_min, step_bytes)),
      state_(std::make_shared<State>(Merger(runs_.size()))) {
  for (const Run& run : runs_) total_bytes_ += run.bytes;
}

void MergedRuns::reduce_with(const Spec& spec, ReducerOptions options, FileAccess::Writer* totals) {
  totals_ = totals;
  if (totals != nullptr) options.totals = &state_->frames;
  state_->reducer = make_reducer(spec, options);
}

double MergedRuns::progress() const {
  return total_bytes_ == 0 ? 1 : static_cast<double>(fetched_bytes_) / static_cast<double>(total_bytes_);
}

Task<void> MergedRuns::fetch(size_t run, Result<Bytes>& into) {
  const auto permit = co_await fetches_.acquire();
  const Run& from = runs_[run];
  const uint64_t size = std::min(from.bytes - fetched_[run], std::max(fetch_bytes_, from.largest_frame));
  into = co_await (from.file ? read_frames(*from.file, fetched_[run]) : reader_.read(from, fetched_[run], size));
}

Task<Result<Bytes>> MergedRuns::next() {
  Bytes merged;
  while (merged.empty() && !ended_) {
    std::map<size_t, Result<Bytes>> arriving;
    TaskGroup fetching(context_.executor);
    for (size_t run = 0; run < runs_.size(); ++run)
      if (state_->merger.wants(run)) fetching.spawn(fetch(run, arriving[run]));
    if (!state_->merger.starved()) {
      CO_TRY(merged, co_await compute_step(context_.compute, [state = state_] { return state->step(); }));
      ended_ = state_->merger.ended();
      records_ = state_->records;
      if (totals_ != nullptr && state_->frames.size() > 0)
        CO_TRY_STATUS(co_await totals_->write(state_->frames.take()));
    }
    co_await fetching.join();
    for (auto& [run, frames] : arriving) {
      CO_TRY_STATUS(frames);
      fetched_[run] += frames->size();
      fetched_bytes_ += frames->size();
      state_->merger.feed(run, std::move(*frames), fetched_[run] == runs_[run].bytes);
    }
  }
  co_return merged;
}

Task<Result<std::vector<Run>>> MergedRuns::narrow(ServiceContext& context, ShuffleReader& reader, ShuffleWriter& writer,
                                                  std::vector<Run> runs, size_t memory_bytes) {
  uint64_t needed = 0;
  for (const Run& run : runs) needed += memory_of(run);
  for (size_t from = 0; needed > memory_bytes && runs.size() > 2; ++from) {
    if (from + 2 > runs.size()) from = 0;
    size_t to = from;
    uint64_t group = 0;
    while (to < runs.size() && (to < from + 2 || group + memory_of(runs[to]) <= memory_bytes))
      group += memory_of(runs[to++]);
    const auto first = runs.begin() + static_cast<ptrdiff_t>(from), last = runs.begin() + static_cast<ptrdiff_t>(to);
    MergedRuns merged(context, reader, {first, last}, memory_bytes);
    while (true) {
      std::vector<RunPiece> pieces(1);
      CO_TRY(pieces[0].frames, co_await merged.next());
      if (pieces[0].frames.empty()) break;
      pieces[0].largest_frame = merged.state_->frames.largest();
      CO_TRY_STATUS(co_await writer.push(std::move(pieces)));
    }
    writer.end_runs();
    *first = writer.runs().back();
    first->task = UINT32_MAX;
    needed = needed - group + memory_of(*first);
    runs.erase(first + 1, last);
  }
  co_return runs;
}

}  // namespace asterism::jobs
