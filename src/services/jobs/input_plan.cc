#include "services/jobs/input_plan.h"

#include <fmt/ranges.h>

#include <charconv>
#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/hash.h"
#include "services/jobs/new_lines.h"
#include "services/jobs/publisher.h"
#include "services/jobs/records/collector.h"
#include "services/jobs/tasks/input.h"
#include "services/jobs/tasks/methods.h"

namespace asterism::jobs {
namespace {

constexpr uint64_t hadoop_split_bytes = 128 << 20, builtin_split_bytes_min = 8 << 20;
/// What opening a file costs, and starting a program for it, as if it were so many bytes.
constexpr uint64_t file_cost_bytes = 4 << 10, program_cost_bytes = 2 << 20;
/// A topic's size is estimated from its offsets.
constexpr uint64_t record_cost_bytes = 128;
constexpr uint64_t rows_for_task = 10'000, table_tasks_for_node = 8;

std::unexpected<Error> too_many_names() {
  return fail(ErrorCode::too_large, "a job looks at no more than {} files", input_names_max);
}

/// As in Hadoop; and a copy has this ending until it is whole.
bool is_hidden_name(std::string_view name) {
  return name.starts_with('_') || name.starts_with('.') || name.ends_with("._COPYING_");
}

/// Tokens in their order, from 0.
uint64_t token_rank(int64_t token) {
  return static_cast<uint64_t>(token) ^ uint64_t { 1 } << 63;
}
int64_t token_of_rank(uint64_t rank) { return static_cast<int64_t>(rank ^ uint64_t{1} << 63); }

}  // namespace

InputPlan::InputPlan(ServiceContext& context, std::string user, const Spec& spec)
    : context_(context),
      files_(*context.neighbours.files),
      user_(std::move(user)),
      spec_(spec),
      columns_(spec.inputs.size()),
      topic_ids_(spec.inputs.size()) {}

Task<Status> InputPlan::find(MayLack may_lack) {
  may_lack_ = may_lack;
  for (input_ = 0; input_ < spec_.inputs.size(); ++input_) {
    const Place& place = spec_.inputs[input_];
    const Status found = co_await (place.kind == Place::Kind::files   ? find_files(place)
                                   : place.kind == Place::Kind::topic ? find_partitions(place)
                                                                      : find_table(place));
    if (!found) co_return fail(found.error().code, "the input {}: {}", place.text(), found.error().message);
  }
  co_return Status();
}

Task<Status> InputPlan::list_matches(std::string directory, std::string pattern, Found& into) {
  for (std::optional<std::string> after = ""; after;) {
    CO_TRY(const auto page, co_await files_.list(user_, directory.empty() ? "/" : directory, *after));
    names_seen_ += page.entries.size();
    if (names_seen_ > input_names_max) co_return too_many_names();
    for (const auto& [name, info] : page.entries)
      if (!is_hidden_name(name) && matches_wildcards(pattern, name)) into.emplace_back(directory + "/" + name, info);
    for (const auto& [name, info] : page.entries)
      if (name == fingerprint_file) replaced_directory_ = directory;
    after = page.next;
  }
  co_return Status();
}

Task<Result<InputPlan::Found>> InputPlan::match(const std::string& pattern) {
  if (++names_seen_ > input_names_max) co_return too_many_names();
  const auto exact = co_await files_.find(user_, pattern);
  if (exact) co_return Found{{pattern == "/" ? "" : pattern, *exact}};
  if (exact.error().code != ErrorCode::not_found) co_return fail(exact.error());
  Found found{{"", {.directory = true}}};
  for (const auto range : std::views::split(pattern.substr(1), '/')) {
    const std::string part(range.begin(), range.end());
    for (const auto& [path, info] : std::exchange(found, {})) {
      if (!info.directory) continue;
      if (part.find_first_of("*?[") != std::string::npos)
        CO_TRY_STATUS(co_await list_matches(path, part, found));
      else if (const auto child = co_await files_.find(user_, path + "/" + part))
        found.emplace_back(path + "/" + part, *child);
      else if (child.error().code != ErrorCode::not_found)
        co_return fail(child.error());
    }
  }
  co_return found;
}

Task<Status> InputPlan::find_files(const Place& place) {
  CO_TRY(const auto patterns, brace_alternatives(place.name));
  Found found;
  for (const std::string& pattern : patterns) {
    CO_TRY(const Found some, co_await match(pattern));
    found.insert(found.end(), some.begin(), some.end());
  }
  const bool is_pattern = place.name.find_first_of("*?[") != std::string::npos;
  if (found.empty() && may_lack_ < (is_pattern ? MayLack::matches : MayLack::anything))
    co_return fail(ErrorCode::invalid_argument, "no such file: asterism fs put copies one there");
  const std::string output = spec_.output.text();
  if (place.name == output || place.name.starts_with(output + "/"))
    co_return fail(ErrorCode::invalid_argument, "it lies in the job's output");
  for (size_t i = 0; i < found.size(); ++i) {
    const auto [path, info] = found[i];
    // The last result of a job with -update.
    if (path == output || path.starts_with(output + "/")) continue;
    if (info.directory) CO_TRY_STATUS(co_await list_matches(path, "*", found));
    if (info.directory || info.bytes == 0) continue;
    proto::Piece& piece = add_whole(0, info.bytes);
    piece.set_path(path);
    piece.set_file_id(info.id);
    piece.set_file_bytes(info.bytes);
    file_versions_.try_emplace(info.id, info.version);
    fingerprint_ = hash_combine(hash_combine(xxh3(path, fingerprint_), info.id), info.version);
  }
  co_return Status();
}

Task<Status> InputPlan::find_partitions(const Place& place) {
  TopicAccess& topics = *context_.neighbours.topics;
  const auto topic = co_await topics.describe(user_, place.name, Permission::read);
  if (!topic && topic.error().code == ErrorCode::not_found && may_lack_ == MayLack::anything) co_return Status();
  CO_TRY_STATUS(topic);
  CO_TRY(const auto partitions, co_await topics.offsets(user_, place.name));
  CO_TRY(const auto afterwards, co_await topics.describe(user_, place.name, Permission::read));
  if (afterwards.id != topic->id) co_return fail(ErrorCode::unavailable, "the topic has just been created again");
  topic_ids_[input_] = topic->id;
  fingerprint_ = xxh3(topic->id, fingerprint_);
  columns_[input_] = place.columns;
  uint64_t deleted = 0;
  for (int32_t partition = 0; const auto [start, end] : partitions) {
    deleted += start;
    proto::Piece& piece = end > start ? add_whole(start, end - start) : empty_partitions_.emplace_back();
    piece.set_input(input_);
    piece.set_offset(start);
    piece.set_partition(partition++);
  }
  if (deleted > 0)
    cut_topics_.push_back(fmt::format("{} has deleted its first {} record{}, which the result lacks", place.text(),
                                      deleted, deleted == 1 ? "" : "s"));
  co_return Status();
}

Task<Status> InputPlan::find_table(const Place& place) {
  CO_TRY(const auto first, co_await context_.neighbours.tables->execute(user_, {select_statement(place) + " LIMIT 1"}));
  for (const TableAccess::Column& column : first.columns) columns_[input_].push_back(column.name);
  CO_TRY(const std::string key, co_await partition_key(place));
  uint64_t tasks = 1;
  if (!key.empty()) {
    CO_TRY(tasks, co_await table_tasks(place, key));
  }
  const uint64_t width = UINT64_MAX / tasks;
  for (uint64_t task = 0; task < tasks; ++task) {
    proto::Piece& piece = add_whole(0, 0);
    if (tasks == 1) break;
    piece.mutable_tokens()->set_partition_key(key);
    piece.mutable_tokens()->set_first(token_of_rank(task * width));
    piece.mutable_tokens()->set_last(task + 1 == tasks ? INT64_MAX : token_of_rank((task + 1) * width - 1));
  }
  co_return Status();
}

/// Its columns with commas between them; empty for the tables of the system, which have no tokens.
Task<Result<std::string>> InputPlan::partition_key(const Place& table) {
  const std::string name = folded(table.name);
  if (name.starts_with("system.") || name.starts_with("system_")) co_return "";
  CO_TRY(const auto columns, co_await context_.neighbours.tables->execute(
                                 "", schema_statement("kind, position, column_name", "columns", table)));
  std::map<int, std::string> key;
  for (const auto& row : columns.rows)
    if (row[0] == "partition_key") key[std::atoi(row[1].value_or("").c_str())] = quoted_column(row[2].value_or(""));
  co_return fmt::to_string(fmt::join(key | std::views::values, ", "));
}

/// Tokens are spread evenly, so the share of them that the first rows take tells the table's size.
Task<Result<uint64_t>> InputPlan::table_tasks(const Place& table, std::string key) {
  if (spec_.maps != 0) co_return spec_.maps;
  const std::string text = fmt::format("SELECT token({}) FROM {}", key, table.name);
  CO_TRY(const auto page, co_await context_.neighbours.tables->execute(user_, {text}));
  if (!page.next || page.rows.empty()) co_return 1;
  const std::string last = page.rows.back()[0].value_or("");
  int64_t token = 0;
  std::from_chars(last.data(), last.data() + last.size(), token);
  const double rows = static_cast<double>(page.rows.size()) * 0x1p64 / (static_cast<double>(token_rank(token)) + 1);
  const auto most = static_cast<double>(table_tasks_for_node * context_.member.cluster.nodes().size());
  co_return static_cast<uint64_t>(std::min(1 + rows / rows_for_task, most));
}

proto::Piece& InputPlan::add_whole(uint64_t offset, uint64_t size) {
  proto::Piece& piece = wholes_.emplace_back();
  piece.set_input(input_);
  piece.set_offset(offset);
  piece.set_size(size);
  fingerprint_ = hash_combine(hash_combine(fingerprint_, offset), size);
  return piece;
}

uint64_t InputPlan::unit_bytes(const proto::Piece& piece) const {
  return spec_.inputs[piece.input()].kind == Place::Kind::topic ? record_cost_bytes : 1;
}

uint64_t InputPlan::bytes() const {
  uint64_t total = 0;
  for (const proto::Piece& whole : wholes_) total += whole.size() * unit_bytes(whole);
  return total;
}

/// Of the record before that offset of a whole partition. 0 if retention or compaction has removed the record, or if
/// the offset before is a transaction's marker. It is stored, so this hash must stay.
Task<Result<uint64_t>> InputPlan::digest_before(const proto::Piece& whole, uint64_t offset) {
  if (offset <= whole.offset()) co_return 0;
  const std::string& topic = spec_.inputs[whole.input()].name;
  CO_TRY(const auto read, co_await context_.neighbours.topics->read(user_, topic, whole.partition(), offset - 1));
  if (read.records.empty() || read.records.front().offset != offset - 1) co_return 0;
  const TopicAccess::Record& record = read.records.front();
  const uint64_t of_key = xxh3(record.key.value_or(""), static_cast<uint64_t>(record.timestamp_ms));
  co_return xxh3(record.value.value_or(""), of_key) | 1;
}

/// Cuts a whole partition to the records behind `read`, which is null for a new one, and adds its position.
Task<Status> InputPlan::keep_new_records(proto::Piece& whole, const proto::Position::Partition* read,
                                         proto::Position& after) {
  const uint64_t start = whole.offset(), end = start + whole.size();
  proto::Position::Partition& partition = *after.add_partitions();
  partition.set_input(whole.input());
  partition.set_partition(whole.partition());
  partition.set_offset(end);
  partition.set_topic_id(topic_ids_[whole.input()]);
  // A topic of another id is read from its start, unless it is the same one, restored.
  if (read != nullptr && read->topic_id() != partition.topic_id()) {
    CO_TRY(const uint64_t found, co_await digest_before(whole, read->offset() <= end ? read->offset() : 0));
    const bool is_restored = found != 0 && found == read->last_digest();
    if (!is_restored && read->offset() > 0)
      add_notice(after, fmt::format("partition {} of {} was created again. What was read stays counted, and it was "
                                    "read from its start",
                                    whole.partition(), spec_.inputs[whole.input()].text()));
    if (!is_restored) read = nullptr;
  }
  // An idle partition is not read. If its records were replaced, its next record shows that.
  if (read != nullptr && read->offset() == end) {
    partition.set_last_digest(read->last_digest());
    whole.set_size(0);
    co_return Status();
  }
  bool has_lost_records = read != nullptr && read->offset() > end;
  if (read != nullptr && !has_lost_records && read->last_digest() != 0) {
    CO_TRY(const uint64_t found, co_await digest_before(whole, read->offset()));
    has_lost_records = found != 0 && found != read->last_digest();
  }
  if (has_lost_records) {
    const std::string loss = fmt::format("partition {} of {} has lost records that were read, before offset {}",
                                         whole.partition(), spec_.inputs[whole.input()].text(), read->offset());
    CO_TRY_STATUS(check_may_count_rewritten(spec_, loss));
    add_notice(after, loss + ". They stay counted, and it was read from its start");
  }
  CO_TRY(const uint64_t last_digest, co_await digest_before(whole, end));
  partition.set_last_digest(last_digest);
  const uint64_t from = read != nullptr && !has_lost_records ? read->offset() : start;
  if (from < start) after.set_missed_records(after.missed_records() + start - from);
  whole.set_offset(std::max(from, start));
  whole.set_size(end - whole.offset());
  co_return Status();
}

Task<Result<proto::Position>> InputPlan::keep_new(const proto::Position& before) {
  if (!replaced_directory_.empty())
    co_return fail(
        ErrorCode::invalid_argument,
        "the input {} is replaced by each run of the job that writes it, so all of it would count again: add -update",
        replaced_directory_);
  std::map<std::pair<uint32_t, int32_t>, const proto::Position::Partition*> known;
  for (const auto& each : before.partitions()) known[{each.input(), each.partition()}] = &each;
  proto::Position after;
  *after.mutable_headers() = before.headers();
  after.set_missed_records(before.missed_records());
  after.set_table_id(before.table_id());
  std::set<uint64_t> unseen;
  for (const auto& [id, version] : file_versions_) unseen.insert(id);
  NewLines lines(context_, user_, spec_, before, unseen, after);
  std::ranges::move(empty_partitions_, std::back_inserter(wholes_));
  for (proto::Piece& whole : wholes_) {
    if (!whole.path().empty()) {
      // Two inputs may name one file.
      if (unseen.erase(whole.file_id()) == 0) {
        whole.set_size(0);
        continue;
      }
      CO_TRY(whole, co_await lines.find_in(whole, file_versions_.at(whole.file_id())));
      continue;
    }
    CO_TRY_STATUS(co_await keep_new_records(whole, known[{whole.input(), whole.partition()}], after));
  }
  lines.finish();
  std::erase_if(wholes_, [](const proto::Piece& whole) { return whole.size() == 0; });
  co_return after;
}

Task<Status> InputPlan::read_headers(proto::Files& into) {
  if (!spec_.reads_records() || spec_.json) co_return Status();
  for (uint32_t input = 0; input < spec_.inputs.size(); ++input) {
    ColumnNames names = columns_[input];
    // Only a join's inputs have columns of their own.
    const auto first = std::ranges::find_if(wholes_, [&](const proto::Piece& whole) {
      return !whole.path().empty() && (spec_.builtin != Builtin::join || whole.input() == input);
    });
    const bool is_file = spec_.inputs[input].kind == Place::Kind::files;
    if (is_file && first != wholes_.end() && (spec_.header || spec_.left_join)) {
      CO_TRY(names, co_await first_record_of(context_.neighbours, context_.compute, user_, spec_, *first));
    }
    // A single column holds a whole record of CSV.
    if (!is_file && spec_.is_csv()) names.clear();
    into.add_headers()->mutable_names()->Add(names.begin(), names.end());
    if (into.headers(static_cast<int>(input)).ByteSizeLong() > header_bytes_max)
      co_return fail(ErrorCode::too_large, "the header of {} has more than {} bytes", spec_.inputs[input].text(),
                     header_bytes_max);
  }
  co_return Status();
}

/// Programs get Hadoop's splits, since many treat their first line as a file's header.
uint64_t InputPlan::split_bytes() const {
  const uint64_t total = this->bytes();
  uint64_t bytes = hadoop_split_bytes;
  if (spec_.builtin != Builtin::none)
    bytes = std::clamp(total / (4 * context_.member.cluster.nodes().size()) + 1, builtin_split_bytes_min, bytes);
  if (spec_.maps != 0) bytes = std::min(bytes, total / spec_.maps + 1);
  return std::max(spec_.split_bytes != 0 ? spec_.split_bytes : bytes, total / (maps_max / 2));
}

/// A task cannot tell whether its first line lies within quotes. So one task reads a file of CSV whose beginning has
/// line breaks in quotes. Where a later one lies at a cut, the task before the cut fails the job.
Task<Result<bool>> InputPlan::is_divisible(const proto::Piece& whole) {
  if (TextDecoder::is_compressed(whole.path())) co_return false;
  if (!spec_.is_csv() || whole.path().empty()) co_return true;
  CO_TRY(Bytes lines, co_await first_lines(whole, SIZE_MAX));
  CsvReader reader(spec_.dialect);
  for (size_t at = 0; at < lines.size(); at += reader.consumed()) {
    const CsvReader::Found found = reader.take(lines.data() + at, lines.size() - at, false);
    if (found == CsvReader::Found::nothing) co_return at + reader.consumed() == lines.size();
    if (reader.next_line() > reader.line() + 1) co_return false;
  }
  co_return true;
}

Task<Status> InputPlan::divide(proto::Submission& submission) {
  const uint64_t most = split_bytes();
  const uint64_t least_cost = spec_.mapper.empty() || spec_.combine_files ? file_cost_bytes : program_cost_bytes;
  uint64_t filled = most;
  for (const proto::Piece& whole : wholes_) {
    std::vector<FileAccess::Block> blocks;
    if (whole.file_bytes() >= step_bytes) {
      CO_TRY(const auto reader, co_await files_.open(user_, whole.path()));
      blocks = reader->blocks();
    }
    const uint64_t unit = unit_bytes(whole), step = std::max<uint64_t>(most / unit, 1);
    uint64_t at = whole.offset(), left = whole.size();
    bool divisible = false;
    if (left > step) {
      CO_TRY(divisible, co_await is_divisible(whole));
    }
    do {
      const uint64_t size = !divisible || left <= step + step / 10 ? left : step;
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
  number_mappers(submission);
  if (submission.ByteSizeLong() > splits_bytes_max)
    co_return fail(ErrorCode::too_large, "the names of the input files take more than {} bytes", splits_bytes_max);
  co_return Status();
}

/// Programs derive ids from the number of their task, so the mappers of one task must not share it.
void InputPlan::number_mappers(proto::Submission& submission) const {
  if (spec_.mapper.empty() || spec_.combine_files) return;
  uint32_t mappers = 0;
  for (proto::Split& split : *submission.mutable_splits()) {
    split.set_first_mapper(mappers);
    mappers += split.pieces_size();
  }
  for (proto::Split& split : *submission.mutable_splits()) split.set_mappers(mappers);
}

Task<Result<Bytes>> InputPlan::first_lines(const proto::Piece& piece, size_t count) {
  InputReader reader(context_.neighbours, context_.compute, user_, spec_, piece);
  CO_TRY(Bytes lines, co_await reader.next());
  BytesView rest = lines;
  while (count-- > 0 && !rest.empty()) take_line(rest);
  lines.resize(lines.size() - rest.size());
  co_return lines;
}

Task<Status> InputPlan::choose_boundaries(proto::Submission& submission) {
  constexpr uint64_t places = 64, lines_at_each = 64, bytes_at_each = 16 << 10;
  const uint64_t stride = bytes() / places + 1;
  const auto spec = std::make_shared<const Spec>(spec_);
  std::vector<Bytes> orders;
  uint64_t next = 0;
  for (const proto::Piece& whole : wholes_) {
    const uint64_t unit = unit_bytes(whole), bytes = std::max<uint64_t>(whole.size() * unit, 1);
    for (; next < bytes; next += stride) {
      proto::Piece piece = whole;
      if (!TextDecoder::is_compressed(whole.path())) {
        piece.set_offset(whole.offset() + next / unit);
        piece.set_size(std::min(bytes_at_each, whole.size() - next / unit));
      }
      CO_TRY(const Bytes lines, co_await first_lines(piece, lines_at_each));
      RecordReader::Origin origin = origin_of(spec_, submission.files(), piece);
      if (origin.names.empty()) origin.names = origin.first_names;
      sample_orders(spec, std::move(origin), lines.substr(0, bytes_at_each), orders);
      if (whole.size() == 0) break;
    }
    next -= std::min(next, bytes);
  }
  proto::Job& job = *submission.mutable_job();
  for (Bytes& boundary : jobs::choose_boundaries(std::move(orders), job.reduces()))
    job.add_boundaries(std::move(boundary));
  co_return Status();
}

Task<Result<Samples>> InputPlan::sample(size_t lines) {
  constexpr size_t pieces_max = 100;
  Samples samples;
  CO_TRY_STATUS(co_await read_headers(samples.files));
  std::vector<size_t> lines_left(spec_.inputs.size(), lines), pieces_left(spec_.inputs.size(), pieces_max);
  size_t bytes = 0;
  for (const proto::Piece& whole : wholes_) {
    size_t& left = lines_left[whole.input()];
    if (left == 0 || pieces_left[whole.input()] == 0 || bytes > line_bytes_max) continue;
    --pieces_left[whole.input()];
    CO_TRY(Bytes some, co_await first_lines(whole, left));
    left -= std::min<size_t>(left, count_lines(some));
    bytes += some.size();
    samples.pieces.emplace_back(whole, std::move(some));
  }
  co_return samples;
}

}  // namespace asterism::jobs
