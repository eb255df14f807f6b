#include "services/files/s3/conversion.h"

#include <numeric>

#include "engine/runtime/in_parallel.h"
#include "front/service/s3_endpoint.h"
#include "services/files/cluster/cluster_reader.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/request.h"

namespace asterism::s3 {

using files::proto::Answer;

namespace {

constexpr uint32_t keys_in_page = 200;
constexpr size_t moved_at_once = 8;

/// The object's owner and group become those of the bucket, and no directory shields it any more. So it is readable for
/// the bucket's group, and for others, only if it was.
Task<Result<uint16_t>> mode_of_moved(ClusterFiles& files, const Bucket& bucket, const std::string& key) {
  uint16_t mode = 0600;
  for (const bool is_in_group : {true, false}) {
    FileUser reader{.name = {}, .groups = {}, .passes_flat = true};
    if (is_in_group) reader.groups = {bucket.entry.group};
    const Status may_read = co_await files.check_access(reader, bucket.path_of(key), names::readable);
    const bool is_refused = !may_read && (may_read.error().code == ErrorCode::unauthorized ||
                                          may_read.error().code == ErrorCode::not_found);
    if (!is_refused) CO_TRY_STATUS(may_read);
    if (may_read) mode |= is_in_group ? 040 : 04;
  }
  co_return mode;
}

Task<Result<flat::ObjectVersion>> describe_moved(ClusterFiles& files, const Bucket& bucket, const std::string& key,
                                                 const Answer& found) {
  CO_TRY(uint16_t mode, co_await mode_of_moved(files, bucket, key));
  Names::Attributes attributes = from_proto(found.attributes());
  attributes.erase(object_attribute::implied);
  attributes[object_attribute::etag] = found.object().etag();
  // Its ACL was in effect whatever the directories said.
  if (attributes.contains(object_attribute::readable)) mode |= found.entries(0).mode() & names::readable;
  flat::ObjectVersion version;
  version.set_number(number_of_moved({found.object().modified_us()}));
  version.set_is_null(true);
  version.set_modified_us(found.object().modified_us());
  version.set_mode(mode);
  to_proto(attributes, *version.mutable_attributes());
  co_return version;
}

/// The bytes of the largest objects that can be moving at once.
Task<Result<uint64_t>> largest_objects_bytes(Store& store, const Bucket& bucket) {
  std::multiset<uint64_t> largest;
  ObjectQuestion query;
  query.mutable_list()->set_max(keys_in_page);
  while (true) {
    CO_TRY(const Answer page, co_await store.ask_directory(names_administrator, bucket, query, {}));
    if (page.object().listed().empty()) co_return std::reduce(largest.begin(), largest.end());
    for (const ObjectAnswer::Listed& object : page.object().listed()) {
      largest.insert(object.bytes());
      if (largest.size() > moved_at_once) largest.erase(largest.begin());
    }
    query.mutable_list()->set_after(page.object().listed().rbegin()->key());
  }
}

/// An object takes its room twice while it moves.
Task<Status> check_room(Store& store, const Bucket& bucket) {
  CO_TRY(const Files::Summary summary, co_await store.files().summarize(administrator, bucket.path));
  uint64_t room = 0;
  for (const auto& [node, space] : co_await store.files().spaces()) {
    const uint64_t reserve = std::min(PieceNetwork::reserve_bytes_max, (space.free_bytes + space.used_bytes) / 8);
    room += space.free_bytes - std::min(space.free_bytes, reserve);
  }
  if (summary.stored_bytes <= room || summary.bytes == 0) co_return Status();
  CO_TRY(const uint64_t moving_bytes, co_await largest_objects_bytes(store, bucket));
  const uint64_t needed = moving_bytes * ((summary.stored_bytes + summary.bytes - 1) / summary.bytes);
  if (needed <= room) co_return Status();
  co_return fail(ErrorCode::invalid_argument,
                 "the conversion copies each object, and needs {} MiB for the largest, but the disks have room for {} "
                 "MiB: delete something, or add a machine",
                 needed >> 20, room >> 20);
}

}  // namespace

Task<Done> move_object(Store& store, const Bucket& bucket, std::string key) {
  if (!check_key(key)) co_return Done();  // no file has such a key
  ObjectQuestion query;
  query.set_key(key);
  query.mutable_get()->set_with_content(true);
  CO_TRY(const Answer found, co_await store.ask_directory(names_administrator, bucket, std::move(query), {}));
  if (found.object().refusal() != ObjectAnswer::NONE) co_return Done();
  ClusterReader reader(store.files(), found, 0);
  files::proto::Step whole;
  ObjectStep& step = *whole.mutable_object();
  CO_TRY(*step.mutable_import_version()->mutable_version(), co_await describe_moved(store.files(), bucket, key, found));
  const uint32_t owner = store.owner_of_pieces(bucket, key);
  NewContent content(store.files(), owner, found.attributes());
  for (uint64_t offset = 0; offset < reader.entry().bytes;) {
    CO_TRY(Bytes bytes, co_await reader.read(offset, FileReader::read_bytes_max));
    if (bytes.empty()) co_return fail(ErrorCode::corrupt, "{} is shorter than it should be", key);
    offset += bytes.size();
    CO_TRY_STATUS(co_await content.write(std::move(bytes)));
  }
  CO_TRY_STATUS(co_await content.finish(step));
  for (auto& piece : *step.mutable_pieces()) piece.set_wants_coding(bucket.wants_coding());
  step.set_bucket(bucket.flat->id());
  step.set_key(key);
  step.set_generation(bucket.flat->generation());
  step.mutable_import_version()->set_is_once(true);
  CO_TRY(const Answer imported, co_await store.flat().groups().take(owner, std::move(whole)));
  // A refusal means that another node has imported the key.
  if (imported.object().refusal() != ObjectAnswer::NONE) content.note_refusal();
  if (imported.object().refusal() == ObjectAnswer::CLOSED) co_return Done();
  co_return co_await remove_from_directory(store, bucket, std::move(key));
}

Task<Done> remove_from_directory(Store& store, const Bucket& bucket, std::string key) {
  if (!check_key(key)) co_return Done();
  ObjectStep removal;
  removal.set_key(key);
  removal.set_remove(true);
  CO_TRY_STATUS(co_await store.take_in_directory(names_administrator, bucket, std::move(removal)));
  co_return Done();
}

Task<Status> Conversions::begin(const Bucket& bucket) {
  if (bucket.name == iceberg_bucket_of("") || bucket.name == iceberg_bucket_of(bucket.entry.owner))
    co_return fail(ErrorCode::invalid_argument,
                   "the bucket {} is that of Iceberg tables, which cannot be written in a flat bucket: copy your own "
                   "objects to another one",
                   bucket.name);
  CO_TRY_STATUS(co_await check_room(store_, bucket));
  for (uint64_t after = 0;;) {
    CO_TRY(const std::vector<Files::Written> written, co_await store_.files().list_written(administrator, after));
    if (written.empty()) break;
    after = written.back().id;
    for (const Files::Written& file : written)
      if (file.path.starts_with(bucket.path + '/'))
        co_return fail(ErrorCode::already_exists, "{} is being written: convert the bucket when it is closed",
                       file.path);
  }
  flat::FlatBucket state;
  state.set_is_converting(true);
  co_return co_await store_.flat().create(administrator, bucket.path, state, std::nullopt);
}

Conversions::Progress Conversions::go_on(const std::string& name) {
  Progress& progress = progress_[name];
  if (progress.failure) return std::exchange(progress, {});
  if (!std::exchange(progress.runs, true)) tasks_.spawn(run(name));
  return progress;
}

Task<void> Conversions::run(std::string name) {
  Progress& progress = progress_[name];
  const Done done = co_await move_all(name, progress);
  if (done) {
    progress_.erase(name);
    co_return;
  }
  store_.files().context().log.warning("the conversion of bucket {} has stopped: {}", name, done.error().message);
  progress.runs = false;
  progress.failure = Error{ErrorCode::unavailable, done.error().message};
}

Task<Done> Conversions::move_all(const std::string& name, Progress& progress) {
  std::string first_key;
  while (true) {
    CO_TRY(const Bucket bucket, co_await store_.find_bucket(name));
    if (!bucket.flat || !bucket.flat->is_converting()) co_return Done();
    ObjectQuestion query;
    query.mutable_list()->set_max(keys_in_page);
    CO_TRY(const Answer page, co_await store_.ask_directory(names_administrator, bucket, std::move(query), {}));
    const auto& listed = page.object().listed();
    if (listed.empty()) co_return co_await finish(bucket);
    if (std::exchange(first_key, listed.begin()->key()) == listed.begin()->key())
      co_return invalid_request(fmt::format("{:?} cannot be moved", first_key));
    const auto move = [&](size_t i) -> Task<Done> {
      const ObjectAnswer::Listed& object = listed[static_cast<int>(i)];
      Done moved = co_await move_object(store_, bucket, object.key());
      ++progress.objects;
      progress.bytes += object.bytes();
      co_return moved;
    };
    CO_TRY_STATUS(co_await in_parallel_until_error<Done>(static_cast<size_t>(listed.size()), moved_at_once, move));
  }
}

/// The directory is empty. Imports that are still under way have the first generation, which is closed before the
/// groups forget what they have imported.
Task<Done> Conversions::finish(const Bucket& bucket) {
  const uint64_t id = bucket.flat->id();
  CO_TRY_STATUS(co_await store_.flat().change(bucket.path, id, [](flat::FlatBucket& state) {
    state.set_generation(std::max(state.generation(), generation_of_imports + 1));
    return Status();
  }));
  files::proto::Step ending;
  ending.mutable_object()->set_bucket(id);
  ending.mutable_object()->set_generation(generation_of_imports);
  ending.mutable_object()->set_end_import(true);
  for (bool more = true; more;) {
    CO_TRY(const std::vector<Answer> answers, co_await store_.flat().groups().take_in_all(ending));
    more = std::ranges::any_of(answers, &Answer::more);
  }
  CO_TRY_STATUS(co_await store_.flat().change(bucket.path, id, [](flat::FlatBucket& state) {
    state.set_is_converting(false);
    return Status();
  }));
  co_return Done();
}

}  // namespace asterism::s3
