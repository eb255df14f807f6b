#include "services/files/service/flat_backup.h"

#include "services/files/cluster/cluster_reader.h"
#include "services/files/flat/version_walk.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/conversion.h"
#include "services/files/s3/request.h"
#include "services/files/service/files_backup.h"

namespace asterism {

namespace {

using flat::ObjectAnswer;
using flat::VersionWalk;

constexpr char version_kind = 'v';
/// They are restored side by side.
constexpr uint32_t versions_at_once = 32;

std::unexpected<Error> error_of(const s3::Fault& fault) {
  return fail(fault.status == 503 ? ErrorCode::unavailable : ErrorCode::invalid_argument, "{}", fault.message);
}

Task<Status> save_version(ClusterFiles& files, const VersionWalk::Found& found, BackupWriter& out) {
  const ObjectAnswer& object = found.answer.object();
  flat::ObjectVersion version;
  version.set_key(found.key);
  version.set_number(object.number());
  version.set_is_null(object.is_null());
  version.set_is_marker(object.is_marker());
  version.set_modified_us(object.modified_us());
  version.set_mode(found.answer.entries(0).mode());
  version.set_bytes(found.answer.entries(0).bytes());
  *version.mutable_attributes() = found.answer.attributes();
  CO_TRY_STATUS(co_await out.add({}, version_kind + version.SerializeAsString()));
  ClusterReader reader(files, found.answer, 0);
  for (uint64_t offset = 0; offset < version.bytes();) {
    CO_TRY(const Bytes bytes, co_await reader.read(offset, FileReader::read_bytes_max));
    if (bytes.empty()) co_return fail(ErrorCode::corrupt, "the object is shorter than it should be");
    offset += bytes.size();
    CO_TRY_STATUS(co_await out.add({}, FilesBackup::bytes_kind + bytes));
  }
  co_return Status();
}

Result<std::string> bucket_name_in(const std::string& path) {
  std::string name = path.substr(path.rfind('/') + 1);
  if (path == fmt::format("{}/{}", s3::buckets_path, name) && s3::is_bucket_name(name)) return name;
  return fail(ErrorCode::invalid_argument, "a flat bucket can be restored only as {}/NAME, and not as {}",
              s3::buckets_path, path);
}

Task<Result<std::optional<s3::Bucket>>> find_if_bucket(s3::Store& store, std::string name) {
  s3::Checked<s3::Bucket> bucket = co_await store.find_bucket(name);
  if (bucket) co_return std::move(*bucket);
  if (bucket.error().status == 404) co_return std::nullopt;
  co_return error_of(bucket.error());
}

bool has_files(const s3::Bucket& bucket) {
  return bucket.is_declared() || bucket.entry.children > 0 || (bucket.flat && bucket.flat->is_converting());
}

std::unexpected<Error> is_no_longer_flat(std::string_view name) {
  return fail(
      ErrorCode::invalid_argument,
      "bucket {} was saved flat, and is a directory with files: convert it, remove it, or restore --as another name",
      name);
}

class VersionRestorer {
 public:
  VersionRestorer(s3::Store& store, const s3::Bucket& bucket, bool replace, BackupReader& in)
      : store_(store), bucket_(bucket), replace_(replace), in_(in), importing_(store.files().context().executor) {}

  Task<Status> restore_all() {
    while (status_) {
      CO_TRY(const std::optional<Bytes> record, co_await in_.next_content());
      if (!record) break;
      flat::ObjectVersion version;
      if (!record->starts_with(version_kind) || !version.ParseFromString(record->substr(1))) co_return malformed();
      Semaphore::Permit permit = co_await permits_.acquire();
      CO_TRY(auto content, co_await write_content(version));
      importing_.spawn(import_version(std::move(version), std::move(content), std::move(permit)));
    }
    co_await importing_.join();
    if (locked_ > 0)
      in_.note(fmt::format("bucket {} keeps {} locked objects in the place of the saved ones", bucket_.name, locked_));
    co_return status_;
  }

 private:
  static std::unexpected<Error> malformed() { return fail(ErrorCode::corrupt, "the backup is malformed"); }

  Task<Result<std::unique_ptr<s3::NewContent>>> write_content(const flat::ObjectVersion& version) {
    auto content = std::make_unique<s3::NewContent>(store_.files(), store_.owner_of_pieces(bucket_, version.key()),
                                                    version.attributes());
    for (uint64_t left = version.bytes(); left > 0;) {
      CO_TRY(std::optional<Bytes> record, co_await in_.next_content());
      if (!record || !record->starts_with(FilesBackup::bytes_kind) || record->size() - 1 > left) co_return malformed();
      left -= record->size() - 1;
      CO_TRY_STATUS(co_await content->write(Buffer(std::move(*record)).slice(1)));
    }
    co_return content;
  }

  /// Whether the bucket has this version, and cannot read it.
  Task<Result<bool>> is_damaged(const flat::ObjectVersion& version) {
    files::proto::Question question;
    flat::ObjectQuestion& query = *question.mutable_object();
    query.set_bucket(bucket_.flat->id());
    query.set_key(version.key());
    query.mutable_get()->set_with_content(true);
    query.mutable_get()->set_version(version.is_null() ? flat::null_version : version.number());
    const uint32_t owner = store_.owner_of_pieces(bucket_, version.key());
    CO_TRY(const files::proto::Answer present, co_await store_.flat().groups().ask(owner, std::move(question)));
    CO_TRY(const std::string_view unreadable, co_await find_unreadable(store_.files(), present));
    co_return !unreadable.empty();
  }

  Task<void> import_version(flat::ObjectVersion version, std::unique_ptr<s3::NewContent> content,
                            [[maybe_unused]] Semaphore::Permit permit) {
    flat::ObjectStep step;
    *step.mutable_import_version()->mutable_version() = version;
    step.mutable_import_version()->set_replaces_null(replace_);
    if (replace_ && store_.files().context().member.cluster.level() >= s3::flat_repairs_feature_level) {
      const Result<bool> needs_repair = co_await is_damaged(version);
      if (!needs_repair) status_ = fail(needs_repair.error());
      step.mutable_import_version()->set_repairs(needs_repair.value_or(false));
    }
    const auto imported = co_await store_.take(administrator, bucket_, version.key(), std::move(step), content.get());
    const bool is_there = !imported && imported.error().status == 412;
    const bool is_locked = !imported && imported.error().status == 403;
    if (is_locked) ++locked_;
    if (!imported && !is_there && !is_locked) status_ = error_of(imported.error());
  }

  s3::Store& store_;
  const s3::Bucket& bucket_;
  const bool replace_;
  BackupReader& in_;
  Status status_;
  uint64_t locked_ = 0;
  Semaphore permits_{versions_at_once};
  TaskGroup importing_;
};

Task<void> find_objects_in(s3::Store& store, const s3::Bucket& bucket, std::set<uint64_t>& pieces, Instant deadline,
                           std::vector<std::string>& words) {
  Executor& executor = store.files().context().executor;
  for (VersionWalk walk(store.flat().groups(), executor, bucket.flat->id());
       walk.has_more() && !pieces.empty() && executor.now() < deadline;) {
    const auto versions = co_await walk.next();
    if (!versions) co_return;
    for (const auto& [key, answer] : *versions) {
      size_t lost = 0;
      for (const auto& piece : answer.pieces()) lost += pieces.erase(piece.id());
      const std::string version = s3::version_text(answer.object().is_null() ? 0 : answer.object().number());
      if (lost > 0) words.push_back(fmt::format("version {} of {:?} in bucket {}", version, key, bucket.name));
    }
  }
}

}  // namespace

void describe_flat_bucket(files::proto::Answer& head) {
  Names::Attributes attributes = from_proto(head.attributes());
  std::optional<flat::FlatBucket> state = flat::state_of(attributes);
  if (attributes.erase(object_attribute::flat) + attributes.erase(object_attribute::flat_count) == 0) return;
  head.clear_attributes();
  to_proto(attributes, *head.mutable_attributes());
  if (!state) return;
  state->clear_id();
  state->clear_generation();
  head.set_is_flat_bucket(true);
  head.set_small(state->SerializeAsString());
}

Task<Status> save_flat_bucket(s3::Store& store, std::string path, flat::FlatBucket bucket, BackupWriter& out) {
  ClusterFiles& files = store.files();
  std::map<std::string_view, uint64_t> lacking;  // by the reason
  for (VersionWalk walk(store.flat().groups(), files.context().executor, bucket.id()); walk.has_more();) {
    CO_TRY(const std::vector<VersionWalk::Found> versions, co_await walk.next());
    for (const VersionWalk::Found& found : versions) {
      CO_TRY(const std::string_view unreadable, co_await find_unreadable(files, found.answer));
      if (!unreadable.empty()) {
        ++lacking[unreadable];
      } else if (const Status saved = co_await save_version(files, found, out); !saved) {
        co_return fail(saved.error().code, "{:?} in {}: {}", found.key, path, saved.error().message);
      }
    }
  }
  for (const auto& [unreadable, count] : lacking)
    out.lacks(fmt::format("{} objects in {} have {}", count, path, unreadable));
  co_return Status();
}

Task<Status> check_kind_of_bucket(s3::Store& store, std::string path, bool was_flat) {
  const Result<std::string> name = bucket_name_in(path);
  if (!name && was_flat) co_return fail(name.error());
  // A lookup would create the namespace.
  if (!name || !store.files().names().exists()) co_return Status();
  CO_TRY(const std::optional<s3::Bucket> bucket, co_await find_if_bucket(store, *name));
  if (bucket && was_flat && has_files(*bucket)) co_return is_no_longer_flat(*name);
  if (!bucket || was_flat || !bucket->flat) co_return Status();
  co_return fail(
      ErrorCode::invalid_argument,
      "bucket {0} is flat, and was saved as a directory: remove it, or restore --directory {1} --as {1}-saved", *name,
      path);
}

Task<Status> check_flat_restore(s3::Store& store, std::string path) {
  CO_TRY(const std::string name, bucket_name_in(path));
  // A lookup would create the namespace.
  if (!store.files().names().exists()) co_return Status();
  CO_TRY(const std::optional<s3::Bucket> bucket, co_await find_if_bucket(store, name));
  if (!bucket) co_return Status();
  bool is_empty = bucket->entry.children == 0;
  if (is_empty && bucket->flat) {
    CO_TRY(is_empty, co_await store.flat().is_empty(bucket->flat->id()));
  }
  if (!is_empty) co_return exists_already("bucket " + name);
  co_return Status();
}

Task<Result<Names::Entry>> prepare_flat_restore(s3::Store& store, std::string path, flat::FlatBucket saved,
                                                bool replace) {
  CO_TRY(const std::string name, bucket_name_in(path));
  CO_TRY(std::optional<s3::Bucket> bucket, co_await find_if_bucket(store, name));
  if (bucket && has_files(*bucket)) co_return is_no_longer_flat(name);
  const auto merge = [&](flat::FlatBucket& state) {
    if (state.versioning() == flat::FlatBucket::OFF || saved.has_locks()) state.set_versioning(saved.versioning());
    if (saved.has_locks() && (!state.has_locks() || (replace && state.retention_mode() == 0))) {
      state.set_has_locks(true);
      state.set_retention_mode(saved.retention_mode());
      state.set_retention_days(saved.retention_days());
      state.set_retention_years(saved.retention_years());
    }
    return Status();
  };
  if (!bucket)
    CO_TRY_STATUS(co_await store.make_flat_bucket(administrator, name, saved));
  else if (!bucket->flat)
    CO_TRY_STATUS(co_await store.flat().create(administrator, path, saved, std::nullopt));
  else
    CO_TRY_STATUS(co_await store.flat().change(path, bucket->flat->id(), merge));
  co_return co_await store.files().find(administrator, path);
}

Task<Status> restore_flat_versions(s3::Store& store, std::string path, bool replace, BackupReader& in) {
  CO_TRY(const std::string name, bucket_name_in(path));
  CO_TRY(const std::optional<s3::Bucket> bucket, co_await find_if_bucket(store, name));
  if (!bucket || !bucket->flat) co_return fail(ErrorCode::not_found, "the bucket was removed meanwhile");
  VersionRestorer restorer(store, *bucket, replace, in);
  co_return co_await restorer.restore_all();
}

Task<std::vector<std::string>> find_objects_of(s3::Store& store, std::set<uint64_t> pieces, Instant deadline) {
  std::erase_if(pieces, [](uint64_t piece) { return owner_of_piece(piece) == 0; });
  std::vector<std::string> words;
  for (std::string after; !pieces.empty();) {
    const auto page =
        co_await store.files().list(administrator, std::string(s3::buckets_path), after, Names::page_entries_max);
    if (!page) break;
    for (const auto& [name, entry] : page->entries) {
      const s3::Checked<s3::Bucket> bucket = co_await store.find_bucket(name);
      if (bucket && bucket->flat) co_await find_objects_in(store, *bucket, pieces, deadline, words);
    }
    if (!page->more) break;
    after = page->entries.back().first;
  }
  co_return words;
}

}  // namespace asterism
