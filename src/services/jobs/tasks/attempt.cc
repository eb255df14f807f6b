#include "services/jobs/tasks/attempt.h"

#include "engine/base/gzip.h"
#include "engine/base/memory_allowance.h"
#include "engine/base/utf8.h"
#include "engine/runtime/io.h"
#include "services/jobs/records/defects.h"
#include "services/jobs/records/job_table.h"
#include "services/jobs/tasks/input.h"
#include "services/jobs/tasks/merged_runs.h"
#include "services/jobs/tasks/task_variables.h"

namespace asterism::jobs {

static constexpr size_t error_bytes_max = 1024;

static proto::Attempt::Outcome outcome_of(const Status& status) {
  if (status) return proto::Attempt::SUCCEEDED;
  switch (status.error().code) {
    case ErrorCode::internal:
      return proto::Attempt::FAILED;
    case ErrorCode::invalid_argument:
    case ErrorCode::too_large:
    case ErrorCode::unauthorized:
    case ErrorCode::unsupported:
      return proto::Attempt::FATAL;
    default:
      return proto::Attempt::INTERRUPTED;
  }
}

std::string hidden_folder(const ServiceContext& context) {
  const auto parent = [](const std::string& path) { return path.substr(0, path.rfind('/')); };
  const ClusterState& cluster = context.member.cluster;
  const NodeInfo* self = cluster.node(context.self);
  // The folder of a further node lies in that of its machine, which holds the keys.
  const bool is_further = self != nullptr && self->place.machine;
  const std::string own = is_further ? parent(parent(context.disk_path)) : parent(context.disk_path);
  const bool among_others = own.ends_with("/" + cluster.name_of(is_further ? self->place.machine : context.self));
  return among_others && !parent(own).empty() ? parent(own) : own;
}

Status check_programs_allowed(const ServiceContext& context) {
  const std::string node = context.member.cluster.name_of(context.self);
  if (context.programs == nullptr) return fail(ErrorCode::unsupported, "{} runs built-in jobs only", node);
  if (context.logins == nullptr || context.programs->isolation().complete()) return {};
  return fail(ErrorCode::unsupported,
              "{} cannot isolate programs, which a cluster with logins requires: run the node as root, with cgroups",
              node);
}

AttemptRun::AttemptRun(ServiceContext& context, WorkFolder& folder, FileCache& cache, proto::Assignment assignment,
                       size_t memory_bytes)
    : context_(context),
      folder_(folder),
      cache_(cache),
      assignment_(std::move(assignment)),
      memory_bytes_(memory_bytes) {}

proto::Attempt AttemptRun::report() const {
  proto::Attempt now = report_;
  if (!ended()) now.set_milliseconds((context_.executor.now() - started_) / 1ms);
  now.set_status(reporter_.status);
  now.set_log(reporter_.log());
  return now;
}

std::string AttemptRun::shipped_path(size_t file) const {
  return fmt::format("{}-{}", WorkFolder::path_of(job().id(), report_.id()), file);
}

Task<void> AttemptRun::run() {
  const Status done = co_await execute();
  collector_ = combined_ = nullptr;
  part_.reset();
  for (int file = 0; file < assignment_.files().contents_size(); ++file)
    (void)co_await remove(context_.disk, shipped_path(file));
  for (const auto& [key, value] : reporter_.counters) add_counter(counters_, key.first, key.second, value);
  store_counters(counters_, *report_.mutable_counters());
  report_.set_milliseconds((context_.executor.now() - started_) / 1ms);
  if (!done) report_.set_error(to_utf8(BytesView(done.error().message).substr(0, error_bytes_max)));
  report_.set_outcome(outcome_of(done));
}

Task<Status> AttemptRun::execute() {
  CO_TRY(Spec spec, spec_of(job()));
  spec_ = std::make_shared<Spec>(std::move(spec));
  if (spec_->buffer_bytes != 0) memory_bytes_ = std::min<size_t>(memory_bytes_, spec_->buffer_bytes);
  if (spec_->has_programs()) CO_TRY_STATUS(check_programs_allowed(context_));
  for (size_t file = 0; const Bytes& content : assignment_.files().contents())
    CO_TRY_STATUS(co_await folder_.append_to(shipped_path(file++), 0, content));
  if (spec_->has_programs() && assignment_.files().stored_versions_size() > 0) {
    reporter_.status = "fetching the job's files";
    CO_TRY(stored_files_, co_await cache_.fetch(assignment_, *spec_));
    reporter_.status.clear();
  }
  if (!is_map() || job().reduces() == 0) {
    // Other users may lack the permission to read the table or topic that the parts are for.
    if (job().cluster_stages())
      CO_TRY_STATUS(co_await context_.neighbours.files->make_private_directory("", job().staging()));
    CO_TRY(part_,
           co_await context_.neighbours.files->create(staging_user(job()), attempt_path(job(), report_.id()), {}));
    // A file without any bytes is no gzip.
    if (spec_->compress) CO_TRY_STATUS(co_await part_->write(gzip("")));
  }
  CO_TRY_STATUS(co_await (is_map() ? map() : reduce()));
  if (part_) CO_TRY_STATUS(co_await part_->close());
  co_return Status();
}

void AttemptRun::count(std::string_view name, uint64_t amount) {
  add_counter(counters_, std::string(task_counters), std::string(name), static_cast<int64_t>(amount));
}

Task<Status> AttemptRun::through(const Command& command, std::string role, Source source, Sink sink) {
  if (command.empty()) return pump(std::move(source), std::move(sink));
  ProgramOptions options = program_options(*spec_, is_map() ? spec_->map : spec_->reduce, command);
  std::ranges::move(task_variables(assignment_, *spec_, piece_), std::back_inserter(options.environment));
  options.hidden = hidden_folder(context_);
  // The nodes' own port, and those that only this machine reaches, ask for no login.
  options.offline = context_.logins != nullptr;
  for (size_t index = 0; index < spec_->files.size(); ++index) {
    const ShippedFile& file = spec_->files[index];
    options.files.push_back(file.stored.empty() ? context_.disk_path + "/" + shipped_path(index)
                                                : fmt::format("{}/{}", stored_files_, index));
    options.files.push_back(file.name);
  }
  return run_program(*context_.programs, std::move(options), *spec_, std::move(role), reporter_, std::move(source),
                     std::move(sink));
}

Task<Status> AttemptRun::map() {
  if (spec_->builtin == Builtin::grep) {
    CO_TRY(filter_, LineFilter::make(spec_->pattern));
  }
  if (job().reduces() > 0) {
    const bool combines = !spec_->combiner.empty();
    const size_t buffer_bytes = std::max(allowed_bytes(memory_bytes_), memory_bytes_ / 4);
    Collector::Options options{job().reduces(), buffer_bytes / (combines ? 2 : 1),
                               std::vector(job().boundaries().begin(), job().boundaries().end())};
    collector_ = std::make_shared<Collector>(spec_, options);
    options.from_combiner = true;
    if (combines) combined_ = std::make_shared<Collector>(spec_, options);
    std::vector<NodeId> holders;
    for (const uint32_t node : assignment_.holders()) holders.push_back({node});
    shuffle_.emplace(context_, job().id(), report_.id(), std::move(holders), job().reduces());
  }
  // Scripts read the file's name from their environment and skip its first line, so each file gets its own process.
  const int pieces = assignment_.split().pieces_size(),
            together = spec_->combine_files && !spec_->mapper.empty() ? pieces : 1;
  for (int from = 0; from < pieces; from += together) {
    piece_ = from;
    CO_TRY_STATUS(co_await (spec_->reads_records() ? map_records(assignment_.split().pieces(from))
                                                   : map_pieces(from, from + together)));
  }
  if (!collector_) co_return Status();
  CO_TRY_STATUS(co_await spill(collector_));
  count("Map output records", collector_->records());
  if (combined_) count("Combine output records", combined_->records());
  for (const Run& run : shuffle_->runs()) count(shuffled_counter, run.bytes);
  co_return co_await shuffle_->finish(report_);
}

Task<Status> AttemptRun::map_pieces(int from, int to) {
  const auto& pieces = assignment_.split().pieces();
  std::optional<InputReader> reader;
  const auto source = [&]() -> Task<Result<Bytes>> {
    for (; from < to; ++from, reader.reset()) {
      if (!reader) reader.emplace(context_.neighbours, context_.compute, job().user(), *spec_, pieces[from]);
      CO_TRY(Bytes lines, co_await reader->next());
      report_.set_progress((from + reader->progress()) / pieces.size());
      if (lines.empty()) continue;
      count("Map input records", count_lines(lines));
      count(read_counter, lines.size());
      if (!spec_->key_value_input) co_return lines;
      co_return co_await compute_step(
          context_.compute, [text = std::move(lines)]() -> Result<Bytes> { return rejoin_lines(text, {}, "\t"); });
    }
    co_return Bytes();
  };
  co_return co_await through(spec_->mapper, "mapper", source,
                             [this](Bytes lines) { return take_map_output(std::move(lines)); });
}

Task<Status> AttemptRun::map_records(const proto::Piece& piece) {
  RecordReader::Origin origin = origin_of(*spec_, assignment_.files(), piece);
  if (spec_->header && !piece.path().empty() && !origin.starts_with_header) {
    CO_TRY(origin.names, co_await first_record_of(context_.neighbours, context_.compute, job().user(), *spec_, piece));
  }
  const auto records = std::make_shared<RecordReader>(spec_, std::move(origin));
  InputReader reader(context_.neighbours, context_.compute, job().user(), *spec_, piece);
  bool is_wrong_record = false;
  const auto take = [&](Bytes lines, bool last) -> Task<Status> {
    report_.set_progress((piece_ + reader.progress()) / assignment_.split().pieces_size());
    count(read_counter, lines.size());
    records->feed(std::move(lines), last);
    for (Result<bool> more = true; *more;) {
      more = co_await compute_step(context_.compute,
                                   [collector = collector_, records] { return collector->take(*records); });
      is_wrong_record = !more;
      CO_TRY_STATUS(more);
      if (collector_->full()) CO_TRY_STATUS(co_await spill(collector_));
    }
    co_return Status();
  };
  Status done =
      co_await pump([&] { return reader.next(); }, [&](Bytes lines) { return take(std::move(lines), false); });
  if (done) done = co_await take({}, true);
  if (is_wrong_record) {
    const std::string place = co_await reader.place_of_line(records->line());
    co_return fail(done.error().code, "{}: {}", place, done.error().message);
  }
  count("Map input records", records->records());
  if (spec_->skip_bad_lines) count(skipped_counter, records->skipped());
  co_return done;
}

Task<Status> AttemptRun::take_map_output(Bytes lines) {
  if (collector_) co_return co_await collect(collector_, std::move(lines));
  if (filter_) {
    auto work = [filter = *filter_, text = std::move(lines)]() -> Result<Bytes> { return filter.filter(text); };
    CO_TRY(lines, co_await compute_step(context_.compute, std::move(work)));
  }
  co_return co_await write_part(std::move(lines), filter_ ? nullptr : &spec_->map_output);
}

Task<Status> AttemptRun::collect(CollectorPtr collector, Bytes lines) {
  const Buffer text = std::move(lines);
  for (BytesView rest = text; !rest.empty();) {
    auto work = [collector, text, rest]() mutable -> Result<BytesView> {
      TRY_STATUS(collector->take(rest));
      return rest;
    };
    CO_TRY(rest, co_await compute_step(context_.compute, std::move(work)));
    if (collector->full()) CO_TRY_STATUS(co_await spill(collector));
  }
  co_return Status();
}

Task<Status> AttemptRun::spill(CollectorPtr collector) {
  if (combined_ && collector == collector_) {
    if (collector->sorted().empty()) co_return Status();
    const auto source = [&] {
      return compute_step(context_.compute, [collector, spec = spec_]() -> Result<Bytes> {
        return collector->sorted().drain_lines(step_bytes, spec->reduce_input_separator);
      });
    };
    CO_TRY_STATUS(co_await through(spec_->combiner, "combiner", source,
                                   [this](Bytes lines) { return collect(combined_, std::move(lines)); }));
    collector = combined_;
  }
  while (true) {
    auto work = [collector]() -> Result<std::vector<RunPiece>> { return collector->sorted().drain_frames(step_bytes); };
    CO_TRY(auto pieces, co_await compute_step(context_.compute, std::move(work)));
    if (pieces.empty()) break;
    CO_TRY_STATUS(co_await shuffle_->push(std::move(pieces)));
  }
  shuffle_->end_runs();
  co_return Status();
}

Task<Status> AttemptRun::reduce() {
  ShuffleReader reader(context_, report_);
  std::vector<Run> runs;
  Status complete;
  for (uint32_t task = 0; const proto::MapOutput& output : assignment_.inputs()) {
    // Goes on after an error, so that all losses are reported at once.
    if (auto found = co_await reader.runs_of(task++, output, report_.task() - job().maps()))
      std::ranges::move(*found, std::back_inserter(runs));
    else if (!context_.defects.has(defect::skip_unreadable_output))
      complete = fail(found.error());
  }
  CO_TRY_STATUS(complete);
  shuffle_.emplace(context_, job().id(), report_.id(), std::vector{context_.self}, 1);
  CO_TRY(runs, co_await MergedRuns::narrow(context_, reader, *shuffle_, std::move(runs), memory_bytes_));
  std::unique_ptr<FileAccess::Writer> totals;
  if (!job().run().totals_folder().empty()) {
    CO_TRY_STATUS(co_await add_earlier_totals(runs));
    CO_TRY_STATUS(co_await context_.neighbours.files->make_private_directory("", job().run().totals_folder()));
    CO_TRY(totals,
           co_await context_.neighbours.files->create("", totals_path(job().run(), job().id(), report_.id()), {}));
  }
  ReducerOptions options{.changes_only = spec_->output.kind != Place::Kind::files && !job().run().new_table()};
  if (assignment_.files().headers_size() > 1) options.right_fields = assignment_.files().headers(1).names_size();
  // A third is left to the output that is on its way to other nodes.
  MergedRuns merged(context_, reader, std::move(runs), memory_bytes_ / 3 * 2);
  merged.reduce_with(*spec_, options, totals.get());
  CO_TRY(Bytes first, co_await merged.next());
  // As in Hadoop, a reducer without records writes nothing: many would print a last key that they have never read.
  const Command& command = first.empty() ? Command() : spec_->reducer;
  const auto source = [&] {
    report_.set_progress(merged.progress());
    return first.empty() ? merged.next() : finished(Result<Bytes>(std::exchange(first, {})));
  };
  const KeySplit* split = spec_->reducer.empty() ? nullptr : &spec_->reduce_output;
  CO_TRY_STATUS(
      co_await through(command, "reducer", source, [&](Bytes lines) { return write_part(std::move(lines), split); }));
  count("Reduce input records", merged.records());
  if (totals) CO_TRY_STATUS(co_await totals->close());
  co_return Status();
}

Task<Status> AttemptRun::add_earlier_totals(std::vector<Run>& runs) {
  const proto::Totals& earlier = job().run().earlier();
  if (earlier.job() == 0) co_return Status();
  const auto partition = static_cast<int>(report_.task() - job().maps());
  const std::string path = totals_path(job().run(), earlier.job(), earlier.attempts(partition));
  auto file = co_await context_.neighbours.files->open("", path);
  if (!file && file.error().code == ErrorCode::not_found)
    co_return fail(ErrorCode::invalid_argument, "the totals in {} were removed: stop the schedule, and start it again",
                   path);
  if (!file) co_return fail(file.error());
  const uint64_t bytes = (*file)->info().bytes;
  if (bytes > 0) runs.push_back({.bytes = bytes, .file = std::move(*file)});
  co_return Status();
}

Task<Status> AttemptRun::write_part(Bytes lines, const KeySplit* split) {
  if (split != nullptr) {
    auto work = [text = std::move(lines), by = *split, spec = spec_]() -> Result<Bytes> {
      return rejoin_lines(text, by, spec->output_separator);
    };
    CO_TRY(lines, co_await compute_step(context_.compute, std::move(work)));
  }
  count(is_map() ? "Map output records" : "Reduce output records", count_lines(lines));
  count("Bytes written", lines.size());
  if (lines.empty()) co_return Status();
  if (spec_->compress) {
    CO_TRY(lines, co_await compute_step(context_.compute,
                                        [text = std::move(lines)]() -> Result<Bytes> { return gzip(text); }));
  }
  co_return co_await part_->write(std::move(lines));
}

}  // namespace asterism::jobs
