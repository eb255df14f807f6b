#include "computing/planner.h"

#include <ranges>

#include "base/hash.h"
#include "computing/publisher.h"
#include "computing/records/collector.h"
#include "computing/tasks/input.h"
#include "computing/tasks/methods.h"

namespace asterism::computing {
namespace {

constexpr uint64_t hadoop_split_bytes = 128 << 20, builtin_split_bytes_min = 8 << 20;
/// What opening a file costs, and starting a program for it, as if it were so many bytes.
constexpr uint64_t file_cost_bytes = 4 << 10, program_cost_bytes = 2 << 20;
/// A topic's size is estimated from its offsets.
constexpr uint64_t record_cost_bytes = 128;
constexpr uint64_t sorted_part_bytes = 256 << 20;

class Planner {
 public:
  Planner(ServiceContext& context, const JobRequest& request, Spec spec)
      : context_(context), files_(*context.neighbours.files), request_(request), spec_(std::move(spec)) {}

  /// Finds the whole files, partitions and tables of all inputs.
  Task<Status> find_inputs() {
    for (input_ = 0; input_ < spec_.inputs.size(); ++input_) {
      const Place& place = spec_.inputs[input_];
      const Status found = co_await (place.kind == Place::Kind::files   ? find_files(place)
                                     : place.kind == Place::Kind::topic ? find_partitions(place)
                                                                        : find_table(place));
      if (!found) co_return fail(found.error().code, "the input {}: {}", place.text(), found.error().message);
    }
    co_return Status();
  }

  Task<Result<std::vector<std::pair<std::string, Bytes>>>> sample(size_t count) {
    std::vector<std::pair<std::string, Bytes>> samples(spec_.inputs.size());
    size_t bytes = 0;
    for (const proto::Piece& piece : wholes_) {
      auto& [name, lines] = samples[piece.input()];
      if (!lines.empty() || bytes > line_bytes_max) continue;
      name = piece.path().empty() ? spec_.inputs[piece.input()].text() : piece.path();
      CO_TRY(lines, co_await first_lines(piece, count));
      bytes += lines.size();
    }
    co_return samples;
  }

  Task<Result<Submitted>> submit(JobGroup& group, const std::vector<proto::Job>& earlier) {
    if (spec_.builtin == Builtin::grep) CO_TRY_STATUS(LineFilter::make(spec_.pattern));
    CO_TRY(const Bytes programs, needed_programs());
    CO_TRY_STATUS(co_await find_inputs());
    proto::Change change;
    proto::Submission& submission = *change.mutable_submission();
    proto::Job& job = *submission.mutable_job();
    describe(job);
    CO_TRY(const bool current, co_await check_output(job, earlier));
    Submitted submitted;
    if (current) co_return submitted;
    if (spec_.has_programs()) CO_TRY_STATUS(co_await check_nodes(programs, submitted));
    CO_TRY_STATUS(co_await divide(submission));
    if (spec_.builtin == Builtin::sort && job.reduces() > 1) CO_TRY_STATUS(co_await sample_boundaries(job));
    for (const JobRequest::File& file : request_.files) submission.mutable_files()->add_contents(file.content);
    CO_TRY(submitted.id, co_await group.change(proto::Change::SUBMIT, 0, std::move(change)));
    co_return submitted;
  }

 private:
  using Found = std::vector<std::pair<std::string, FileAccess::Info>>;

  static std::unexpected<Error> too_many_names() {
    return fail(ErrorCode::too_large, "a job looks at no more than {} files", input_names_max);
  }

  Task<Status> list_matches(std::string directory, std::string pattern, Found& into) {
    for (std::optional<std::string> after = ""; after;) {
      CO_TRY(const auto page, co_await files_.list(request_.user, directory.empty() ? "/" : directory, *after));
      names_seen_ += page.entries.size();
      if (names_seen_ > input_names_max) co_return too_many_names();
      for (const auto& [name, info] : page.entries)
        if (!name.starts_with('_') && !name.starts_with('.') && matches_wildcards(pattern, name))
          into.emplace_back(directory + "/" + name, info);
      after = page.next;
    }
    co_return Status();
  }

  Task<Result<Found>> match(const std::string& pattern) {
    if (++names_seen_ > input_names_max) co_return too_many_names();
    const auto exact = co_await files_.find(request_.user, pattern);
    if (exact) co_return Found{{pattern == "/" ? "" : pattern, *exact}};
    if (exact.error().code != ErrorCode::not_found) co_return fail(exact.error());
    Found found{{"", {.directory = true}}};
    for (const auto range : std::views::split(pattern.substr(1), '/')) {
      const std::string part(range.begin(), range.end());
      for (const auto& [path, info] : std::exchange(found, {})) {
        if (!info.directory) continue;
        if (part.find_first_of("*?[") != std::string::npos)
          CO_TRY_STATUS(co_await list_matches(path, part, found));
        else if (const auto child = co_await files_.find(request_.user, path + "/" + part))
          found.emplace_back(path + "/" + part, *child);
        else if (child.error().code != ErrorCode::not_found)
          co_return fail(child.error());
      }
    }
    co_return found;
  }

  Task<Status> find_files(const Place& place) {
    CO_TRY(const auto patterns, brace_alternatives(place.name));
    Found found;
    for (const std::string& pattern : patterns) {
      CO_TRY(const Found some, co_await match(pattern));
      found.insert(found.end(), some.begin(), some.end());
    }
    if (found.empty()) co_return fail(ErrorCode::invalid_argument, "no such file: asterism fs put copies one there");
    for (size_t i = 0; i < found.size(); ++i) {
      const auto [path, info] = found[i];
      if (info.directory) CO_TRY_STATUS(co_await list_matches(path, "*", found));
      if (info.directory || info.bytes == 0) continue;
      proto::Piece& piece = add_whole(0, info.bytes);
      piece.set_path(path);
      piece.set_file_id(info.id);
      piece.set_file_bytes(info.bytes);
      fingerprint_ = hash_combine(hash_combine(xxh3(path, fingerprint_), info.id), info.version);
    }
    co_return Status();
  }

  Task<Status> find_partitions(const Place& place) {
    CO_TRY(const auto partitions, co_await context_.neighbours.topics->offsets(request_.user, place.name));
    for (int32_t partition = 0; const auto [start, end] : partitions) {
      if (end > start) add_whole(start, end - start).set_partition(partition);
      ++partition;
    }
    co_return Status();
  }

  /// A table has no version, so it always counts as changed.
  Task<Status> find_table(const Place& place) {
    CO_TRY_STATUS(co_await context_.neighbours.tables->execute(request_.user, {select_statement(place) + " LIMIT 1"}));
    add_whole(0, 0);
    fingerprint_ = xxh3(request_.request, fingerprint_);
    co_return Status();
  }

  proto::Piece& add_whole(uint64_t offset, uint64_t size) {
    proto::Piece& piece = wholes_.emplace_back();
    piece.set_input(input_);
    piece.set_offset(offset);
    piece.set_size(size);
    total_bytes_ += size * unit_bytes(piece);
    fingerprint_ = hash_combine(hash_combine(fingerprint_, offset), size);
    return piece;
  }

  uint64_t unit_bytes(const proto::Piece& piece) const {
    return spec_.inputs[piece.input()].kind == Place::Kind::topic ? record_cost_bytes : 1;
  }

  void describe(proto::Job& job) {
    job.set_request(request_.request);
    job.set_user(request_.user);
    job.set_owner(request_.owner);
    job.mutable_arguments()->Add(request_.arguments.begin(), request_.arguments.end());
    job.set_name(spec_.name);
    job.set_output(spec_.output.text());
    const std::string& output = job.output();
    job.set_staging(fmt::format("{}/_temporary-job-{:08x}-",
                                output[0] == '/' ? output.substr(0, output.rfind('/')) : "",
                                static_cast<uint32_t>(context_.random.next())));
    const uint64_t parts = spec_.builtin == Builtin::sort ? 1 + total_bytes_ / sorted_part_bytes : 1;
    job.set_reduces(spec_.reduces.value_or(static_cast<uint32_t>(std::min<uint64_t>(parts, reduces_max))));
    job.set_map_attempts(static_cast<uint32_t>(spec_.map.attempts));
    job.set_reduce_attempts(static_cast<uint32_t>(spec_.reduce.attempts));
    for (const std::string& argument : request_.arguments) fingerprint_ = xxh3(argument, fingerprint_);
    for (const JobRequest::File& file : request_.files) fingerprint_ = xxh3(file.content, fingerprint_);
    if (spec_.update) job.set_fingerprint(fmt::format("{:016x}\n", fingerprint_));
  }

  /// Whether the last job that has written into the table or topic had the same inputs.
  bool repeats_last_load(const proto::Job& job, const std::vector<proto::Job>& earlier) const {
    for (const proto::Job& other : earlier | std::views::reverse) {
      if (other.output() != job.output()) continue;
      if (other.state() == proto::Job::SUCCEEDED) return spec_.update && other.fingerprint() == job.fingerprint();
      // A job that has not finished its load may have overwritten rows.
      const bool began_load = other.maps_done() == other.maps() && other.reduces_done() == other.reduces();
      if (began_load && spec_.output.kind == Place::Kind::table) return false;
    }
    return false;
  }

  /// Returns whether the output is up to date.
  Task<Result<bool>> check_output(proto::Job& job, const std::vector<proto::Job>& earlier) {
    const Place& output = spec_.output;
    if (output.kind == Place::Kind::table) {
      const auto table =
          co_await context_.neighbours.tables->execute(job.user(), {select_statement(output) + " LIMIT 1"});
      if (!table) co_return fail(table.error().code, "the output {}: {}", output.text(), table.error().message);
      if (std::ranges::count(table->columns, "counter", &TableAccess::Column::type) > 0) {
        co_return fail(ErrorCode::invalid_argument,
                       "the output {} has counters, to which a job would add twice after a failure: "
                       "write files, and load them with asterism import",
                       output.text());
      }
      const bool is_empty = table->rows.empty() && !table->next;
      co_return !is_empty && repeats_last_load(job, earlier);
    }
    if (output.kind == Place::Kind::topic) {
      if (!repeats_last_load(job, earlier)) co_return false;
      const auto topic = co_await context_.neighbours.topics->offsets(job.user(), output.name);
      if (!topic && is_transient(topic.error())) co_return fail(topic.error());
      // The user may lack the permission to read it.
      co_return topic || topic.error().code != ErrorCode::not_found;
    }
    const auto found = co_await files_.find(job.user(), output.name);
    if (!found && found.error().code == ErrorCode::not_found) co_return false;
    CO_TRY_STATUS(found);
    const auto mark = co_await files_.open(job.user(), fmt::format("{}/{}", output.name, fingerprint_file));
    if (!mark && is_transient(mark.error())) co_return fail(mark.error());
    if (!mark || !spec_.update)
      co_return fail(ErrorCode::already_exists,
                     "the output {} exists: choose another, or remove it with asterism fs rm -r", output.name);
    CO_TRY(const Bytes before, co_await (*mark)->read(0, job.fingerprint().size()));
    job.set_replaces(found->id);
    co_return before == job.fingerprint();
  }

  Result<Bytes> needed_programs() const {
    if (request_.files.size() != spec_.files.size())
      return fail(ErrorCode::invalid_argument, "the request lacks the content of the job's files");
    std::map<std::string, ShippedContent> shipped;
    for (size_t i = 0; i < spec_.files.size(); ++i)
      shipped[spec_.files[i].name] = {request_.files[i].content, request_.files[i].executable};
    // With its own PATH a job may find more than the nodes' check.
    const bool own_path = std::ranges::any_of(spec_.environment, [](auto& each) { return each.starts_with("PATH="); });
    std::set<std::string> names;
    for (const Command* command : {&spec_.mapper, &spec_.combiner, &spec_.reducer}) {
      if (command->empty()) continue;
      TRY(std::string name, needed_program(*command, shipped));
      if (!name.empty() && (!own_path || name.contains('/'))) names.insert(std::move(name));
    }
    Bytes encoded;
    for (const std::string& name : names) ByteWriter(encoded).sized(name);
    return encoded;
  }

  Task<Status> check_nodes(const Bytes& programs, Submitted& submitted) {
    std::map<NodeId, Result<Bytes>> answers;
    const auto ask = [&](NodeId node) -> Task<void> {
      auto answer = co_await context_.member.rpc.call(node, method::check, programs, context_.executor.now() + 10s);
      answers[node] = std::move(answer);
    };
    TaskGroup asking(context_.executor);
    for (const auto& [node, info] : context_.member.cluster.nodes())
      if (context_.member.liveness.up(node)) asking.spawn(ask(node));
    co_await asking.join();
    std::map<Bytes, std::string> lacking;
    for (const auto& [node, answer] : answers) {
      if (!answer && !is_transient(answer.error())) co_return fail(answer.error());
      if (answer && !answer->empty()) lacking[*answer] += " " + context_.member.cluster.name_of(node);
    }
    for (const auto& [what, nodes] : lacking)
      submitted.warnings.push_back(fmt::format("on{} a program runs without {}", nodes, what));
    co_return Status();
  }

  /// Programs get Hadoop's splits, since many treat their first line as a file's header.
  uint64_t split_bytes() const {
    uint64_t bytes = hadoop_split_bytes;
    if (spec_.builtin != Builtin::none)
      bytes =
          std::clamp(total_bytes_ / (4 * context_.member.cluster.nodes().size()) + 1, builtin_split_bytes_min, bytes);
    if (spec_.maps != 0) bytes = std::min(bytes, total_bytes_ / spec_.maps + 1);
    return std::max(spec_.split_bytes != 0 ? spec_.split_bytes : bytes, total_bytes_ / (maps_max / 2));
  }

  Task<Status> divide(proto::Submission& submission) {
    const uint64_t most = split_bytes();
    const uint64_t least_cost = spec_.mapper.empty() || spec_.combine_files ? file_cost_bytes : program_cost_bytes;
    uint64_t filled = most;
    for (const proto::Piece& whole : wholes_) {
      std::vector<FileAccess::Block> blocks;
      if (whole.file_bytes() >= step_bytes) {
        CO_TRY(const auto reader, co_await files_.open(request_.user, whole.path()));
        blocks = reader->blocks();
      }
      const uint64_t unit = unit_bytes(whole), step = std::max<uint64_t>(most / unit, 1);
      uint64_t at = whole.offset(), left = whole.size();
      do {
        const uint64_t size = TextDecoder::is_compressed(whole.path()) || left <= step + step / 10 ? left : step;
        const uint64_t cost = size == 0 ? most : std::max(size * unit, least_cost);
        if (filled + cost > most) {
          proto::Split& split = *submission.add_splits();
          filled = 0;
          for (const FileAccess::Block& block : blocks)
            if (block.offset <= at && at < block.offset + block.bytes)
              for (const NodeId node : block.nodes) split.add_nodes(node.value);
        }
        filled += cost;
        proto::Piece& piece = *submission.mutable_splits()->rbegin()->add_pieces() = whole;
        piece.set_offset(at);
        piece.set_size(size);
        at += size;
        left -= size;
        if (static_cast<size_t>(submission.splits_size()) > maps_max)
          co_return fail(ErrorCode::too_large, "a job has at most {} map tasks: use larger splits", maps_max);
      } while (left > 0);
    }
    if (submission.ByteSizeLong() > splits_bytes_max)
      co_return fail(ErrorCode::too_large, "the names of the input files take more than {} bytes", splits_bytes_max);
    co_return Status();
  }

  Task<Result<Bytes>> first_lines(const proto::Piece& piece, size_t count) {
    InputReader reader(context_.neighbours, context_.compute, request_.user, spec_, piece);
    CO_TRY(Bytes lines, co_await reader.next());
    BytesView rest = lines;
    while (count-- > 0 && !rest.empty()) take_line(rest);
    lines.resize(lines.size() - rest.size());
    co_return lines;
  }

  /// Reads a few lines at places that are spread evenly over the input's bytes.
  Task<Status> sample_boundaries(proto::Job& job) {
    constexpr uint64_t places = 64, lines_at_each = 64, bytes_at_each = 16 << 10;
    const uint64_t stride = total_bytes_ / places + 1;
    Bytes lines;
    uint64_t next = 0;
    for (const proto::Piece& whole : wholes_) {
      const uint64_t unit = unit_bytes(whole), bytes = std::max<uint64_t>(whole.size() * unit, 1);
      for (; next < bytes; next += stride) {
        proto::Piece piece = whole;
        if (!TextDecoder::is_compressed(whole.path())) {
          piece.set_offset(whole.offset() + next / unit);
          piece.set_size(std::min(bytes_at_each, whole.size() - next / unit));
        }
        CO_TRY(const Bytes some, co_await first_lines(piece, lines_at_each));
        lines.append(some, 0, bytes_at_each);
        if (!some.empty() && !lines.ends_with('\n')) lines += '\n';
        if (whole.size() == 0) break;
      }
      next -= std::min(next, bytes);
    }
    for (Bytes& boundary : choose_boundaries(spec_, lines, job.reduces())) job.add_boundaries(std::move(boundary));
    co_return Status();
  }

  ServiceContext& context_;
  FileAccess& files_;
  const JobRequest& request_;
  const Spec spec_;
  std::vector<proto::Piece> wholes_;
  uint32_t input_ = 0;
  size_t names_seen_ = 0;
  uint64_t total_bytes_ = 0, fingerprint_ = 0;
};

}  // namespace

Task<Result<Submitted>> submit_job(ServiceContext& context, JobGroup& group, JobRequest request) {
  CO_TRY(Spec spec, parse_spec(request.arguments, request.owner));
  const auto find_request = [&](const std::vector<proto::Job>& jobs) {
    return std::ranges::find_if(
        jobs, [&](const proto::Job& job) { return job.request() == request.request && job.user() == request.user; });
  };
  CO_TRY(const auto earlier, co_await group.jobs());
  if (const auto same = find_request(earlier); same != earlier.end()) co_return Submitted{same->id()};
  Planner planner(context, request, std::move(spec));
  auto submitted = co_await planner.submit(group, earlier);
  if (submitted || submitted.error().code != ErrorCode::already_exists) co_return submitted;
  // The output may be that of this request's first try, which was still under way.
  CO_TRY(const auto later, co_await group.jobs());
  if (const auto same = find_request(later); same != later.end()) co_return Submitted{same->id()};
  co_return submitted;
}

Task<Result<std::vector<std::pair<std::string, Bytes>>>> sample_inputs(ServiceContext& context, JobRequest request,
                                                                       size_t lines) {
  CO_TRY(Spec spec, parse_spec(request.arguments, request.owner));
  Planner planner(context, request, std::move(spec));
  CO_TRY_STATUS(co_await planner.find_inputs());
  co_return co_await planner.sample(lines);
}

}  // namespace asterism::computing
