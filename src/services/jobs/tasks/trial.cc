#include "services/jobs/tasks/trial.h"

#include "services/jobs/records/collector.h"
#include "services/jobs/records/reducer.h"
#include "services/jobs/tasks/input.h"
#include "services/jobs/tasks/task_variables.h"

namespace asterism::jobs {
namespace {

std::unexpected<Error> trial_too_large() {
  return fail(ErrorCode::too_large, "a trial may write {} bytes", trial_bytes_max);
}

class Trial {
 public:
  Trial(Programs& programs, Spec spec, const std::string& user, Reporter& reporter)
      : programs_(programs), spec_(std::make_shared<Spec>(std::move(spec))), reporter_(reporter) {
    proto::Job& job = *assignment_.mutable_job();
    job.set_name(spec_->name);
    job.set_owner(user);
    job.set_output(spec_->output.text());
    job.set_reduces(spec_->reduces.value_or(1));
  }

  Task<Result<Bytes>> run(Samples samples) {
    *assignment_.mutable_files() = std::move(samples.files);
    if (spec_->combine_files && !spec_->mapper.empty() && !samples.pieces.empty()) {
      for (size_t i = 1; i < samples.pieces.size(); ++i) samples.pieces[0].second += samples.pieces[i].second;
      samples.pieces.resize(1);
    }
    assignment_.mutable_job()->set_maps(static_cast<uint32_t>(samples.pieces.size()));
    for (auto& [piece, lines] : samples.pieces) {
      *assignment_.mutable_split()->add_pieces() = piece;
      CO_TRY_STATUS(spec_->reads_records() ? map_records(piece, std::move(lines)) : co_await map(std::move(lines)));
      if (collector_.full() || unreduced_.size() > trial_bytes_max) co_return trial_too_large();
      assignment_.clear_split();
      assignment_.mutable_attempt()->set_task(assignment_.attempt().task() + 1);
    }
    if (spec_->reduces == 0) co_return unreduced_;
    CO_TRY(Bytes sorted, merge());
    if (spec_->reducer.empty() || sorted.empty()) co_return sorted;
    CO_TRY(const Bytes reduced, co_await through(spec_->reducer, "reducer", std::move(sorted)));
    co_return rejoin_lines(reduced, spec_->reduce_output, spec_->output_separator);
  }

 private:
  Task<Result<Bytes>> through(const Command& command, std::string role, Bytes input) {
    if (command.empty()) co_return input;
    ProgramOptions options = program_options(*spec_, role == "reducer" ? spec_->reduce : spec_->map, command);
    std::ranges::move(task_variables(assignment_, *spec_, 0), std::back_inserter(options.environment));
    for (const ShippedFile& file : spec_->files) options.files.insert(options.files.end(), {file.path, file.name});
    Bytes output;
    const auto source = [&] { return finished(Result<Bytes>(std::exchange(input, {}))); };
    const auto sink = [&](Bytes lines) {
      output += lines;
      return finished(output.size() <= trial_bytes_max ? Status() : trial_too_large());
    };
    CO_TRY_STATUS(co_await run_program(programs_, std::move(options), *spec_, role, reporter_, source, sink));
    co_return output;
  }

  Status map_records(const proto::Piece& piece, Bytes lines) {
    RecordReader reader(spec_, origin_of(*spec_, assignment_.files(), piece));
    // The sample may end within a record.
    reader.feed(std::move(lines), false);
    const auto taken = collector_.take(reader);
    if (taken) return {};
    const std::string name = piece.path().empty() ? spec_->inputs[piece.input()].text() : piece.path();
    return fail(taken.error().code, "{}, line {}: {}", name, reader.line(), taken.error().message);
  }

  Task<Status> map(Bytes lines) {
    if (spec_->key_value_input) lines = rejoin_lines(lines, {}, "\t");
    CO_TRY(Bytes mapped, co_await through(spec_->mapper, "mapper", std::move(lines)));
    if (spec_->builtin == Builtin::grep) {
      CO_TRY(const LineFilter filter, LineFilter::make(spec_->pattern));
      unreduced_ += filter.filter(mapped);
      co_return Status();
    }
    if (spec_->reduces == 0) {
      unreduced_ += rejoin_lines(mapped, spec_->map_output, spec_->output_separator);
      co_return Status();
    }
    if (!spec_->combiner.empty() && !mapped.empty()) {
      CO_TRY(mapped, co_await combine(mapped));
    }
    BytesView rest = mapped;
    co_return collector_.take(rest);
  }

  Task<Result<Bytes>> combine(BytesView mapped) {
    Collector sorter(spec_, {.buffer_bytes = 4 * trial_bytes_max});
    CO_TRY_STATUS(sorter.take(mapped));
    if (sorter.full()) co_return trial_too_large();
    co_return co_await through(spec_->combiner, "combiner",
                               sorter.sorted().drain_lines(SIZE_MAX, spec_->reduce_input_separator));
  }

  Result<Bytes> merge() {
    std::vector<RunPiece> pieces = collector_.sorted().drain_frames(SIZE_MAX);
    Merger merger(1);
    merger.feed(0, pieces.empty() ? Bytes() : std::move(pieces[0].frames), true);
    ReducerOptions options;
    if (assignment_.files().headers_size() > 1) options.right_fields = assignment_.files().headers(1).names_size();
    const auto reducer = make_reducer(*spec_, options);
    Bytes lines;
    Status added;
    TRY_STATUS(merger.merge([&](const Record& record) {
      added = reducer->add(record, lines);
      return added && lines.size() <= trial_bytes_max;
    }));
    TRY_STATUS(added);
    if (!merger.ended()) return trial_too_large();
    reducer->finish(lines);
    return lines;
  }

  Programs& programs_;
  const std::shared_ptr<const Spec> spec_;
  Reporter& reporter_;
  proto::Assignment assignment_;
  Collector collector_{spec_, {.buffer_bytes = 4 * trial_bytes_max, .from_combiner = !spec_->combiner.empty()}};
  Bytes unreduced_;
};

}  // namespace

Task<Result<Bytes>> try_job(Programs& programs, Spec spec, std::string user, Samples samples, Reporter& reporter) {
  Trial trial(programs, std::move(spec), user, reporter);
  co_return co_await trial.run(std::move(samples));
}

}  // namespace asterism::jobs
