#include "services/jobs/publisher.h"

#include <fmt/ranges.h>

#include "engine/base/retry.h"
#include "services/jobs/records/defects.h"
#include "services/jobs/records/fields.h"
#include "services/jobs/records/lines.h"
#include "services/jobs/tasks/input.h"

namespace asterism::jobs {
namespace {

class Publisher {
 public:
  Publisher(ServiceContext& context, JobGroup& group, LiveJob& live)
      : context_(context), group_(group), files_(*context.neighbours.files), job_(live.job) {
    for (size_t task = job_.reduces() > 0 ? job_.maps() : 0; task < live.tasks.size(); ++task)
      parts_.push_back(attempt_path(job_, live.tasks[task].done().attempt()));
  }

  Task<Status> run() {
    CO_TRY(spec_, spec_of(job_));
    // The run of a schedule may write a directory below that of its options.
    if (output_.kind == Place::Kind::files) spec_.output.name = job_.output();
    if (!job_.run().rows_folder().empty()) co_return co_await replace_rows();
    if (output_.kind != Place::Kind::files) co_return co_await load();
    if (context_.defects.has(defect::publish_parts_singly)) co_return co_await gather(output_.name);
    const std::string complete = job_.staging() + "/output";
    if (job_.sealed() == 0) {
      CO_TRY_STATUS(co_await gather(complete));
      CO_TRY(const auto directory, co_await files_.find(user_, complete));
      proto::Change seal;
      seal.set_sealed(directory.id);
      CO_TRY(const uint64_t sealed, co_await group_.change(proto::Change::SEAL, job_.id(), seal));
      job_.set_sealed(sealed);
    }
    const Status moved = co_await move_into_place(complete);
    if (moved || is_transient(moved.error())) co_return moved;
    CO_TRY(const uint64_t there, co_await id_at(output_.name));
    co_return there == job_.sealed() ? Status() : moved;
  }

 private:
  /// 0 if nothing is there.
  Task<Result<uint64_t>> id_at(std::string path) {
    const auto found = co_await files_.find(staging_user(job_), path);
    if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
    co_return found ? found->id : 0;
  }

  Task<Status> move_into_place(std::string complete) {
    CO_TRY(const uint64_t there, co_await id_at(output_.name));
    if (there == job_.sealed()) co_return Status();
    CO_TRY(const uint64_t staged, co_await id_at(complete));
    if (staged != job_.sealed()) co_return fail(ErrorCode::not_found, "the result was removed");
    if (there != 0 && there == job_.replaces()) {
      const Status moved = co_await files_.rename(user_, output_.name, job_.staging() + "/replaced", false);
      if (!moved && is_transient(moved.error())) co_return moved;
    }
    co_return co_await files_.rename(user_, complete, output_.name, false);
  }

  /// The file gets its name when it is whole.
  Task<Status> write_mark(std::string path, Bytes content) {
    const std::string draft = attempt_path(job_, context_.random.next());
    CO_TRY(const auto writer, co_await files_.create(user_, draft, {}));
    if (!content.empty()) CO_TRY_STATUS(co_await writer->write(std::move(content)));
    CO_TRY_STATUS(co_await writer->close());
    co_return co_await move_once(draft, path);
  }

  Task<Status> move_once(std::string from, std::string to) {
    const Status moved = co_await files_.rename(staging_user(job_), from, to, false);
    if (moved || is_transient(moved.error())) co_return moved;
    CO_TRY(const uint64_t there, co_await id_at(to));
    co_return there != 0 ? Status() : moved;
  }

  Task<Status> gather(std::string directory) {
    CO_TRY_STATUS(co_await files_.make_directory(user_, directory));
    for (size_t part = 0; part < parts_.size(); ++part)
      CO_TRY_STATUS(co_await move_once(parts_[part], directory + "/" + part_name(spec_, part)));
    if (!job_.fingerprint().empty())
      CO_TRY_STATUS(co_await write_mark(fmt::format("{}/{}", directory, fingerprint_file), job_.fingerprint()));
    co_return co_await write_mark(directory + "/_SUCCESS", "");
  }

  Task<Result<TableAccess::Rows>> look_at_table() {
    return context_.neighbours.tables->execute(user_, {select_statement(output_) + " LIMIT 1"});
  }

  Task<Status> load() {
    if (output_.kind == Place::Kind::table) {
      CO_TRY(const auto found, co_await look_at_table());
      for (const auto& column : found.columns) columns_.push_back(quoted_column(column.name));
    }
    uint64_t offset = job_.loaded_bytes();
    for (uint32_t part = job_.loaded_parts(); part < parts_.size(); ++part, offset = 0) {
      CO_TRY(const auto reader, co_await files_.open(staging_user(job_), parts_[part]));
      while (offset < reader->info().bytes) {
        CO_TRY(const Bytes lines, co_await read_batch(*reader, offset));
        CO_TRY_STATUS(co_await (output_.kind == Place::Kind::table ? insert_rows(lines) : append_records(lines)));
        // A table that was dropped refuses good rows too.
        if (skipped_rows_ > 0) CO_TRY_STATUS(co_await look_at_table());
        proto::Change progress;
        progress.set_skipped_rows(std::exchange(skipped_rows_, 0));
        progress.set_loaded_parts(part);
        progress.set_loaded_bytes(offset += lines.size());
        CO_TRY_STATUS(co_await group_.change(proto::Change::LOAD, job_.id(), progress));
      }
    }
    co_return Status();
  }

  static Task<Result<Bytes>> read_batch(FileAccess::Reader& reader, uint64_t offset) {
    constexpr size_t batch_bytes = 64 << 10;
    Bytes lines;
    while (true) {
      CO_TRY(const Bytes more, co_await reader.read(offset + lines.size(), batch_bytes));
      if (more.empty()) co_return lines;
      if (more.contains('\n')) co_return lines + more.substr(0, more.rfind('\n') + 1);
      lines += more;
    }
  }

  Task<Status> append_records(BytesView lines) {
    std::vector<TopicAccess::Record> records;
    while (!lines.empty()) {
      const auto [key, value] = KeySplit()(take_line(lines));
      if (value.empty())
        records.push_back({.value = Bytes(key)});
      else
        records.push_back({.key = Bytes(key), .value = Bytes(value)});
    }
    return context_.neighbours.topics->append(user_, output_.name, std::move(records));
  }

  /// Writes several lines at a time, and ends at the first error.
  Task<Status> write_lines(BytesView lines, std::function<Task<Status>(BytesView line)> write_line) {
    constexpr int writers = 16;
    Status outcome;
    const auto write_rows = [&]() -> Task<void> {
      while (outcome && !lines.empty())
        if (Status written = co_await write_line(take_line(lines)); !written) outcome = written;
    };
    TaskGroup writing(context_.executor);
    for (int i = 0; i < writers; ++i) writing.spawn(write_rows());
    co_await writing.join();
    co_return outcome;
  }

  Task<Status> insert_rows(BytesView lines) {
    const std::string text =
        fmt::format("INSERT INTO {} ({}) VALUES ({}){}", output_.name, fmt::join(columns_, ", "),
                    fmt::join(std::string(columns_.size(), '?'), ", "), job_.has_run() ? " USING TIMESTAMP ?" : "");
    co_return co_await write_lines(lines, [&](BytesView line) { return insert_row(text, line); });
  }

  /// At most one more than the output has columns.
  std::vector<TableAccess::Value> values_of(BytesView line) const {
    std::vector<TableAccess::Value> values;
    BytesView rest = line;
    for (bool more = true; more && values.size() <= columns_.size();) {
      const BytesView field = rest.substr(0, rest.find('\t'));
      more = field.size() < rest.size();
      rest.remove_prefix(field.size() + (more ? 1 : 0));
      // A line that is all key ends with a tab.
      if (!more && field.empty() && values.size() == columns_.size()) break;
      TableAccess::Value& value = values.emplace_back();
      if (field == empty_text_field && spec_.marks_empty_texts())
        value = "";
      else if (!field.empty())
        value = spec_.has_escapes() ? unescape_field(field) : Bytes(field);
    }
    return values;
  }

  Task<Status> insert_row(const std::string& text, BytesView line) {
    TableAccess::Statement statement{.text = text, .values = values_of(line)};
    if (statement.values.size() != columns_.size())
      co_return fail(ErrorCode::invalid_argument, "the line {} does not have the fields {} with tabs between them",
                     excerpt(line), fmt::join(columns_, ", "));
    // A late write of a former coordinator must not replace the total of a later run.
    if (job_.has_run()) statement.values.emplace_back(std::to_string(job_.run().write_us()));
    const auto done = co_await context_.neighbours.tables->execute(user_, std::move(statement));
    if (done) co_return Status();
    const bool is_refused = done.error().code == ErrorCode::invalid_argument;
    if (!is_refused || !spec_.skip_bad_rows)
      co_return fail(done.error().code, "the line {}: {}{}", excerpt(line), done.error().message,
                     is_refused ? " (-skip-bad-rows leaves such rows out)" : "");
    ++skipped_rows_;
    co_return Status();
  }

  // A schedule's result of all input (docs/internals/schedules.md).

  struct Deletion {
    std::string text;                // empty if the output has no cell of its own
    std::vector<size_t> key_fields;  // the field of a line for each marker behind the timestamp
  };

  /// The parts are kept before their first row is written, so that a later run also knows the rows of a failed one.
  Task<Status> replace_rows() {
    const std::string folder = job_.run().rows_folder();
    const std::string own_prefix = fmt::format("{:020}-", job_.run().write_us());
    CO_TRY_STATUS(co_await files_.make_private_directory("", folder));
    for (size_t part = 0; part < parts_.size(); ++part) {
      const std::string kept = fmt::format("{}/{}{}", folder, own_prefix, part);
      CO_TRY_STATUS(co_await move_once(std::exchange(parts_[part], kept), kept));
    }
    CO_TRY_STATUS(co_await load());
    CO_TRY(const Deletion deletion, co_await plan_deletion());
    for (std::optional<std::string> after = ""; after;) {
      CO_TRY(const FileAccess::Page page, co_await files_.list("", folder, *after));
      for (const auto& [name, info] : page.entries)
        if (name < own_prefix) CO_TRY_STATUS(co_await delete_rows_of(folder + "/" + name, deletion));
      after = page.next;
    }
    co_return Status();
  }

  /// Whole rows are deleted only if the output has all their columns: another writer may fill the others.
  Task<Result<Deletion>> plan_deletion() {
    CO_TRY(const auto schema,
           co_await context_.neighbours.tables->execute("", schema_statement("column_name, kind", "columns", output_)));
    Deletion deletion;
    std::vector<std::string> conditions, own_cells;
    bool has_all_cells = true;
    for (const auto& row : schema.rows) {
      const std::string column = quoted_column(row[0].value_or(""));
      const auto field = static_cast<size_t>(std::ranges::find(columns_, column) - columns_.begin());
      if (row[1] == "partition_key" || row[1] == "clustering") {
        conditions.push_back(column + " = ?");
        deletion.key_fields.push_back(field);
      } else if (row[1] == "regular" && field < columns_.size()) {
        own_cells.push_back(column);
      } else if (row[1] == "regular") {
        has_all_cells = false;
      }
    }
    if (has_all_cells) own_cells.clear();
    if (has_all_cells || !own_cells.empty())
      deletion.text = fmt::format("DELETE {} FROM {} USING TIMESTAMP ? WHERE {}", fmt::join(own_cells, ", "),
                                  output_.name, fmt::join(conditions, " AND "));
    co_return deletion;
  }

  Task<Status> delete_rows_of(std::string part, const Deletion& deletion) {
    const auto reader = co_await files_.open("", part);
    // A former coordinator has done this.
    if (!reader && reader.error().code == ErrorCode::not_found) co_return Status();
    if (!reader) co_return fail(reader.error());
    for (uint64_t offset = 0; !deletion.text.empty() && offset < (*reader)->info().bytes;) {
      CO_TRY(const Bytes lines, co_await read_batch(**reader, offset));
      CO_TRY_STATUS(co_await write_lines(lines, [&](BytesView line) { return delete_row(deletion, line); }));
      offset += lines.size();
    }
    const Status removed = co_await files_.remove("", part);
    co_return removed || removed.error().code == ErrorCode::not_found ? Status() : removed;
  }

  /// The deletion is older than this run's rows, and no older than those of earlier runs.
  Task<Status> delete_row(const Deletion& deletion, BytesView line) {
    const std::vector<TableAccess::Value> values = values_of(line);
    TableAccess::Statement statement{.text = deletion.text, .values = {std::to_string(job_.run().write_us() - 1)}};
    for (const size_t field : deletion.key_fields)
      statement.values.push_back(field < values.size() ? values[field] : std::nullopt);
    const auto done = co_await context_.neighbours.tables->execute(user_, std::move(statement));
    // The table has no row with a key that it refuses.
    if (done || done.error().code == ErrorCode::invalid_argument) co_return Status();
    co_return fail(done.error());
  }

  ServiceContext& context_;
  JobGroup& group_;
  FileAccess& files_;
  proto::Job& job_;
  const std::string user_ = job_.user();
  Spec spec_;
  const Place& output_ = spec_.output;
  std::vector<std::string> parts_, columns_;
  uint64_t skipped_rows_ = 0;  // of the present batch
};

}  // namespace

std::string part_name(const Spec& spec, size_t part) {
  return fmt::format("part-{:05}{}", part, spec.compress ? ".gz" : "");
}

bool is_transient(const Error& error) { return may_pass(error) || error.code == ErrorCode::io; }

Task<Status> publish(ServiceContext& context, JobGroup& group, LiveJob live) {
  Publisher publisher(context, group, live);
  const Status done = co_await publisher.run();
  if (!done && is_transient(done.error())) co_return done;
  proto::Change finish;
  finish.set_sealed(live.job.sealed());
  if (!done) finish.set_error(fmt::format("writing {}: {}", live.job.output(), done.error().message));
  CO_TRY_STATUS(co_await group.change(proto::Change::FINISH, live.job.id(), finish));
  co_return Status();
}

}  // namespace asterism::jobs
