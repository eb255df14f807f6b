#include "services/streams/iceberg/tables.h"

#include "engine/base/retry.h"
#include "engine/runtime/compute.h"
#include "front/service/s3_endpoint.h"
#include "services/streams/iceberg/avro_file.h"
#include "services/streams/iceberg/columns.h"
#include "services/streams/parquet/messages.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::iceberg {

namespace {

constexpr Duration commit_time_max = 30s;
constexpr size_t kept_bytes_max = 64 << 20;
/// What a parsed file takes in memory for each of its bytes, by an estimate.
constexpr size_t memory_per_file_byte = 5;
constexpr size_t folder_digits = 16;
constexpr std::string_view folder_letters = "abcdefghijklmnopqrstuvwxyz0123456789_";

std::string bucket_path_of(std::string_view owner) { return "/buckets/" + iceberg_bucket_of(owner); }

/// Iceberg's tools leave a folder with such a name alone.
std::string pointer_folder(const Home& home) { return home.folder + "/_head"; }
std::string rewrites_folder(const Home& home) { return home.folder + "/_rewrites"; }
std::string pointer_path(const Version& version) { return pointer_folder(version.home) + "/" + version.name; }

std::unexpected<SqlError> error_of_file(std::string_view path, SqlError error) {
  error.message.insert(0, fmt::format("{}: ", path));
  return std::unexpected(std::move(error));
}

std::unexpected<SqlError> commit_is_unknown(std::string_view why) {
  return sql_error(sqlstate::statement_completion_unknown, "the commit may or may not take effect: {}", why);
}

SqlResult<Metadata> parse_metadata(BytesView text, std::string_view folder) {
  constexpr size_t json_depth_max = 100;
  json::error_code error;
  json::value parsed = json::parse(text, error, {}, {.max_depth = json_depth_max});
  if (!parsed.is_object()) return sql_error(sqlstate::data_corrupted, "it is no JSON object");
  TRY_STATUS(check_metadata(parsed.get_object(), folder));
  return std::move(parsed.get_object());
}

}  // namespace

void Tables::stop() {
  is_running_ = false;
  tasks_.cancel();
}

std::string Tables::new_uuid() {
  constexpr uint64_t version_bits = 0xF000, version_4 = 0x4000, variant_1 = uint64_t{1} << 63;
  Bytes bytes;
  ByteWriter(bytes).u64_be((context.random.next() & ~version_bits) | version_4);
  ByteWriter(bytes).u64_be(context.random.next() >> 2 | variant_1);
  std::string text;
  append_text(Type::uuid, bytes, text);
  return text;
}

void Tables::keep(const std::string& key, std::shared_ptr<const void> value, size_t bytes) {
  if (kept_bytes_ + bytes > kept_bytes_max) {
    // Freeing so many objects would hold the core.
    context.compute.run(0s, [freed = std::exchange(kept_, {})]() mutable { freed.clear(); }, [](const Status&) {});
    kept_bytes_ = 0;
  }
  auto& [kept, kept_size] = kept_[key];
  kept = std::move(value);
  kept_bytes_ += bytes - std::exchange(kept_size, bytes);
}

Home Tables::new_home(const std::string& owner, std::string table_name) {
  std::ranges::replace_if(table_name, [](char letter) { return !folder_letters.contains(letter); }, '_');
  return {.owner = owner,
          .folder = fmt::format("{}/{}-{:016x}", bucket_path_of(owner), table_name, context.random.next())};
}

Task<SqlStatus> Tables::make_home(Home home) {
  S3Endpoint* const buckets = S3Endpoint::among(context.neighbours);
  if (buckets == nullptr) co_return sql_error(sqlstate::feature_not_supported, "Iceberg tables need the service files");
  CO_TRY_STATUS(co_await buckets->make_buckets_directory());
  CO_TRY_STATUS(co_await files().make_directory(home.owner, bucket_path_of(home.owner)));
  const auto make = home.owner.empty() ? &FileAccess::make_directory : &FileAccess::make_private_directory;
  CO_TRY_STATUS(co_await (files().*make)(home.owner, home.folder));
  co_return SqlStatus();
}

std::optional<Home> Tables::home_at(const std::string& owner, std::string_view location) {
  const std::string bucket = bucket_path_of(owner);
  const SqlResult<std::string> folder = path_within(bucket, location);
  if (!folder) return std::nullopt;
  const size_t dash = folder->find_first_not_of(folder_letters, bucket.size() + 1);
  const bool has_form = dash != std::string::npos && (*folder)[dash] == '-' &&
                        folder->size() == dash + 1 + folder_digits &&
                        folder->find_first_not_of("0123456789abcdef", dash + 1) == std::string::npos;
  return has_form ? std::optional(Home{.owner = owner, .folder = *folder}) : std::nullopt;
}

Task<SqlResult<Bytes>> Tables::read_file(Home home, std::string path, size_t bytes_max) {
  CO_TRY(const auto file, co_await files().open(home.owner, path));
  if (file->info().bytes > bytes_max)
    co_return sql_error(sqlstate::program_limit_exceeded, "{} has more than {} MiB", path, bytes_max >> 20);
  Bytes content;
  while (content.size() < file->info().bytes) {
    CO_TRY(const Bytes more, co_await file->read(content.size(), FileAccess::read_bytes_max));
    if (more.empty()) break;
    content += more;
  }
  co_return content;
}

Task<SqlStatus> Tables::write_file(Home home, std::string path, Bytes content) {
  CO_TRY(const auto file, co_await files().create(home.owner, path, {}));
  if (!content.empty()) CO_TRY_STATUS(co_await file->write(std::move(content)));
  CO_TRY_STATUS(co_await file->close());
  co_return SqlStatus();
}

Task<SqlResult<std::string>> Tables::announce_rewrite(Home home) {
  const std::string path = fmt::format("{}/{}-{}", rewrites_folder(home), now_ms(), new_uuid());
  CO_TRY_STATUS(co_await files().make_directory(home.owner, path));
  co_return path;
}

Task<SqlResult<bool>> Tables::is_being_rewritten(Home home) {
  // Its node may have died, and a table that a view fills needs compaction before it has too many files.
  constexpr int64_t announcement_ms = 30 * 60'000;
  const Result<FileAccess::Page> page = co_await files().list(home.owner, rewrites_folder(home), "");
  if (!page && page.error().code == ErrorCode::not_found) co_return false;
  CO_TRY_STATUS(page);
  bool is_announced = false;
  for (const auto& [name, info] : page->entries) {
    if (std::strtoll(name.c_str(), nullptr, 10) > now_ms() - announcement_ms)
      is_announced = true;
    else
      remove_later(home.owner, {rewrites_folder(home) + "/" + name});
  }
  co_return is_announced;
}

Task<void> Tables::remove(std::string owner, std::vector<std::string> paths) {
  for (std::string& path : paths) (void)co_await files().remove(owner, std::move(path));
}

void Tables::remove_later(std::string owner, std::vector<std::string> paths) {
  if (is_running_ && !paths.empty()) tasks_.spawn(remove(std::move(owner), std::move(paths)));
}

Task<void> Tables::remove_dropped(const Schema& before, const proto::CatalogChange& change) {
  for (const RelationId id : change.removed())
    if (const Entry* table = before.find(id); table != nullptr && table->is_iceberg())
      (void)co_await files().remove(table->relation->owner, home_of(*table).folder);
}

/// A restore puts its pointer beside the present one. That file is newer, and so has the greater id.
Task<SqlResult<std::string>> Tables::read_pointer(Home home) {
  Result<FileAccess::Page> page = co_await files().list(home.owner, pointer_folder(home), "");
  if (!page && page.error().code == ErrorCode::not_found) page = FileAccess::Page();
  CO_TRY_STATUS(page ? Status() : fail(page.error()));
  auto& pointers = page->entries;
  std::erase_if(pointers, [](const auto& each) { return each.first.starts_with('.'); });
  if (pointers.empty()) co_return sql_error(sqlstate::undefined_table, "there is no Iceberg table in {}", home.folder);
  std::ranges::sort(pointers, {}, [](const auto& each) { return each.second.id; });
  for (size_t place = 0; place + 1 < pointers.size(); ++place)
    (void)co_await files().remove(home.owner, pointer_folder(home) + "/" + pointers[place].first);
  co_return pointers.back().first;
}

Task<SqlResult<VersionPtr>> Tables::load(Home home) {
  CO_TRY(const std::string name, co_await read_pointer(home));
  const std::string key = "version " + home.folder;
  if (VersionPtr known = recall<Version>(key);
      known != nullptr && known->name == name && known->home.owner == home.owner)
    co_return known;
  const auto version = std::make_shared<Version>(home, std::strtoull(name.c_str(), nullptr, 10), name, Metadata());
  CO_TRY(Bytes text, co_await read_file(home, version->path(), metadata_bytes_max));
  const size_t bytes = text.size();
  auto job = [owned = std::move(text), folder = home.folder] { return parse_metadata(owned, folder); };
  SqlResult<Metadata> parsed = co_await run_computation(context.compute, 1ms, std::move(job));
  if (!parsed) co_return error_of_file(version->path(), parsed.error());
  version->metadata = std::move(*parsed);
  keep(key, version, bytes * memory_per_file_byte);
  co_return version;
}

Task<SqlResult<VersionPtr>> Tables::write_version(Home home, uint64_t number, Metadata metadata,
                                                  std::vector<std::string>& written) {
  const std::string name = fmt::format("{:05}-{}.metadata.json", number, new_uuid());
  const VersionPtr version = std::make_shared<Version>(home, number, name, std::move(metadata));
  auto job = [version]() -> SqlResult<Bytes> {
    TRY_STATUS(check_metadata(version->metadata, version->home.folder));
    return json::serialize(version->metadata);
  };
  CO_TRY(Bytes text, co_await run_computation(context.compute, 1ms, std::move(job)));
  if (text.size() > metadata_bytes_max)
    co_return sql_error(sqlstate::program_limit_exceeded, "a table's metadata has at most {} MiB; let snapshots expire",
                        metadata_bytes_max >> 20);
  written.push_back(version->path());
  CO_TRY_STATUS(co_await write_file(home, version->path(), std::move(text)));
  co_return version;
}

Task<SqlResult<VersionPtr>> Tables::create(Home home, Metadata metadata) {
  CO_TRY_STATUS(co_await make_home(home));
  std::vector<std::string> written;
  CO_TRY(const VersionPtr version, co_await write_version(home, 0, std::move(metadata), written));
  // The pointer's folder appears with its file, and only once.
  const std::string aside = fmt::format("{}/_{}", home.folder, new_uuid());
  CO_TRY_STATUS(co_await write_file(home, aside + "/" + version->name, ""));
  const Status renamed = co_await files().rename(home.owner, aside, pointer_folder(home), false);
  if (!renamed && renamed.error().code == ErrorCode::already_exists) {
    remove_later(home.owner, {aside, version->path()});
    co_return sql_error(sqlstate::duplicate_table, "{} has a table already", location_of(home.folder));
  }
  CO_TRY_STATUS(renamed);
  co_return version;
}

/// Yields false if another commit came first.
Task<SqlResult<bool>> Tables::swap_pointer(VersionPtr base, VersionPtr next, Instant deadline) {
  bool is_in_doubt = false;
  for (Backoff pauses(20ms, 1s);; co_await sleep_for(pauses.next())) {
    const Status renamed = co_await files().rename(base->home.owner, pointer_path(*base), pointer_path(*next), false);
    if (renamed) co_return true;
    if (renamed.error().code == ErrorCode::not_found) break;
    is_in_doubt = is_in_doubt || may_pass(renamed.error());
    if (!is_in_doubt) co_return std::unexpected(SqlError(renamed.error()));
    if (context.executor.now() >= deadline) co_return commit_is_unknown(renamed.error().message);
  }
  // No attempt can succeed any more, but one whose answer was lost may have.
  const SqlResult<VersionPtr> latest = co_await load(base->home);
  if (!latest && latest.error().state == sqlstate::undefined_table) co_return std::unexpected(latest.error());
  if (!latest) co_return commit_is_unknown(latest.error().message);
  if ((*latest)->name == next->name || has_earlier_version((*latest)->metadata, *next)) co_return true;
  if (has_earlier_version((*latest)->metadata, *base)) co_return false;
  co_return commit_is_unknown("the table's log does not reach back to it");
}

/// Yields null if another commit came first.
Task<SqlResult<VersionPtr>> Tables::try_commit(Home home, Edit& edit, Instant deadline,
                                               std::vector<std::string>& written) {
  CO_TRY(const VersionPtr base, co_await load(home));
  CO_TRY(std::optional<Metadata> metadata, co_await edit(base, written));
  if (!metadata) co_return base;
  const std::vector<std::string> forgotten = note_earlier_version(*base, now_ms(), *metadata);
  CO_TRY(const VersionPtr next, co_await write_version(home, base->number + 1, std::move(*metadata), written));
  CO_TRY(const bool is_swapped, co_await swap_pointer(base, next, deadline));
  if (!is_swapped) co_return nullptr;
  for (const std::string& location : forgotten)
    if (const SqlResult<std::string> path = path_within(home.folder, location)) remove_later(home.owner, {*path});
  on_commit(home.folder);
  co_return next;
}

Task<SqlResult<VersionPtr>> Tables::commit(Home home, Edit edit) {
  std::erase_if(commit_turns_, [](const auto& each) { return each.second.expired(); });
  std::shared_ptr<Semaphore> turns = commit_turns_[home.folder].lock();
  if (turns == nullptr) commit_turns_[home.folder] = turns = std::make_shared<Semaphore>(1);
  const Semaphore::Permit turn = co_await turns->acquire();
  const Instant deadline = context.executor.now() + commit_time_max;
  for (Backoff pauses(10ms, 500ms); context.executor.now() < deadline;) {
    std::vector<std::string> written;
    const SqlResult<VersionPtr> version = co_await try_commit(home, edit, deadline, written);
    if (version ? *version != nullptr : version.error().state == sqlstate::statement_completion_unknown)
      co_return version;
    remove_later(home.owner, std::move(written));
    CO_TRY_STATUS(version);
    co_await sleep_for(Duration(context.random.between(0, pauses.next().count())));
  }
  co_return sql_error(sqlstate::serialization_failure, "other commits keep changing the table; try again");
}

template <class Parsed>
Task<SqlResult<std::shared_ptr<const Parsed>>> Tables::read_avro(Home home, std::string location,
                                                                 SqlResult<Parsed> (*parse)(BytesView)) {
  CO_TRY(const std::string path, path_within(home.folder, location));
  const std::string key = (std::is_same_v<Parsed, Manifests> ? "list " : "manifest ") + path;
  if (auto known = recall<Parsed>(key)) co_return known;
  const Semaphore::Permit turn = co_await manifest_reads_.acquire();
  if (auto known = recall<Parsed>(key)) co_return known;
  CO_TRY(Bytes content, co_await read_file(home, path, avro_file_bytes_max));
  auto job = [owned = std::move(content), parse] { return parse(owned); };
  SqlResult<Parsed> parsed = co_await run_computation(context.compute, 1ms, std::move(job));
  if (!parsed) co_return error_of_file(path, parsed.error());
  size_t bytes = key.size();
  for (const auto& each : *parsed) {
    if constexpr (std::is_same_v<Parsed, Manifests>)
      bytes += sizeof each + each.location.size();
    else
      bytes += sizeof each + each.file.location.size() + each.file.ranges.size() * 2 * sizeof(DataFile::Range);
  }
  const auto shared = std::make_shared<const Parsed>(std::move(*parsed));
  keep(key, shared, bytes);
  co_return shared;
}

Task<SqlResult<std::shared_ptr<const Manifests>>> Tables::manifests(Home home, const json::object* snapshot) {
  if (snapshot == nullptr) co_return std::make_shared<const Manifests>();
  co_return co_await read_avro(std::move(home), exact_text_member(*snapshot, "manifest-list"), read_manifest_list);
}

Task<SqlResult<std::shared_ptr<const ManifestEntries>>> Tables::entries(Home home, std::string manifest_location) {
  return read_avro(std::move(home), std::move(manifest_location), read_manifest);
}

Task<SqlStatus> Tables::scan(Home home, std::string path, parquet::wire::Job job, std::vector<bool> needed,
                             std::function<Task<SqlStatus>(Bytes rows)> take) {
  CO_TRY(const FileAccess::Info info, co_await files().find(home.owner, path));
  Plan plan{.inputs = {{.needed = std::move(needed)}}, .operators = {{.does = op::Scan(), .types = {}}}};
  for (const parquet::wire::Column& column : job.columns())
    plan.operators[0].types.push_back(static_cast<Type>(column.type()));
  job.set_kind(parquet::wire::Job::SCAN);
  job.set_file_bytes(info.bytes);
  job.mutable_scan()->set_plan(encode_plan(plan));
  job.mutable_scan()->set_to_byte(info.bytes);
  if (job.scan().folder_values().empty()) append_row({}, *job.mutable_scan()->mutable_folder_values());
  parquet::wire::Request request;
  request.set_user(home.owner);
  request.set_path(path);
  request.set_file_id(info.id);
  request.set_file_version(info.version);
  *request.mutable_job() = std::move(job);
  do {
    CO_TRY(parquet::wire::Outcome outcome, co_await parquet.read(request));
    CO_TRY_STATUS(parquet::status_of_file(outcome, path));
    request.mutable_job()->mutable_scan()->set_next_row(outcome.piece().next_row());
    CO_TRY_STATUS(co_await take(std::move(*outcome.mutable_piece()->mutable_rows())));
  } while (request.job().scan().next_row() != 0);
  co_return SqlStatus();
}

}  // namespace asterism::streams::iceberg
