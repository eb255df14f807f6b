#include "cli/backup/backup_folder.h"

#include <boost/json.hpp>
#include <charconv>

#include "cli/backup/backup_client.h"
#include "engine/base/base64.h"
#include "engine/runtime/real/secret.h"
#include "front/access/scram.h"
#include "front/command/ask_nodes.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"

namespace asterism {

namespace {

constexpr size_t hash_digits = 64;
constexpr std::string_view sealed_manifest_begin = R"({"format":2,)";
/// The disk reads so many while one is hashed and sent.
constexpr size_t chunks_ahead = 16;

bool is_chunk_hash(std::string_view text) {
  return text.size() == hash_digits && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::string checksum_line(std::string_view json) { return "sha256 " + chunk_hash(json) + "\n"; }

Result<boost::json::object> checked_object(BytesView text) {
  const size_t end = text.find('\n');
  const BytesView json = text.substr(0, end);
  if (end == BytesView::npos || text.substr(end + 1) != checksum_line(json))
    return fail(ErrorCode::corrupt, "its bytes do not match its checksum");
  auto value = parse_json_object(json);
  if (!value) return fail(ErrorCode::corrupt, "it is no JSON object");
  return std::move(*value);
}

Bytes seal_with_new_salt(const BackupKey& key, const std::string& file, BytesView plain) {
  return key.seal(file, plain, secret_bytes(BackupKey::salt_bytes));
}

std::string seal_manifest(const BackupKey& key, const std::string& file, BytesView text) {
  const std::string sealed = to_base64(seal_with_new_salt(key, file, text));
  const std::string json = fmt::format(R"({}"key":"{}","sealed":"{}"}})", sealed_manifest_begin, key.id(), sealed);
  return json + "\n" + checksum_line(json);
}

/// The checksum comes first, so that damage is not taken for a wrong key.
Result<BackupManifest> open_manifest(const std::optional<BackupKey>& key, const std::string& file, BytesView text) {
  if (!text.starts_with(sealed_manifest_begin)) {
    Result<BackupManifest> plain = BackupManifest::parse(text);
    // Anybody who can write to the folder could have made it.
    if (plain && key)
      return fail(ErrorCode::unauthorized, "it is not encrypted: leave the key out, or name a new folder");
    return plain;
  }
  TRY(const boost::json::object envelope, checked_object(text));
  if (!key) return fail(ErrorCode::unauthorized, "it is encrypted: give its key with --key-file FILE");
  if (const std::string id = exact_text_member(envelope, "key"); id != key->id())
    return fail(ErrorCode::unauthorized,
                "it is encrypted with another key: its key has the id {}, and the given one {}", id, key->id());
  Bytes sealed;
  if (!from_base64(exact_text_member(envelope, "sealed"), sealed, BackupManifest::bytes_max))
    return fail(ErrorCode::corrupt, "its sealed text is malformed");
  TRY(const Bytes opened, key->open(file, sealed));
  return BackupManifest::parse(opened);
}

Result<BackupManifest::Part> parse_part(const boost::json::value& value) {
  if (!value.is_object()) return fail(ErrorCode::corrupt, "a part is malformed");
  const boost::json::object& object = value.get_object();
  BackupManifest::Part part{.service = exact_text_member(object, "service"),
                            .name = exact_text_member(object, "name"),
                            .home = exact_text_member(object, "home"),
                            .bytes = static_cast<uint64_t>(integer_member(object, "bytes")),
                            .unreplicated = named_texts_in(object, "unreplicated")};
  for (const boost::json::value& chunk : array_member(object, "chunks")) {
    if (!chunk.is_string() || !is_chunk_hash(chunk.get_string()))
      return fail(ErrorCode::corrupt, "the name of a chunk is malformed");
    part.chunks.emplace_back(chunk.get_string());
  }
  return part;
}

std::string manifest_file(uint32_t number) { return fmt::format("{}/{}.json", backup_manifests_folder, number); }

std::string file_of_chunk_name(std::string_view name) {
  return fmt::format("{}/{}/{}", backup_chunks_folder, name.substr(0, 2), name);
}

std::string_view last_part_of(std::string_view file) { return file.substr(file.rfind('/') + 1); }

bool is_chunk_file(const std::string& file) {
  const std::string_view name = last_part_of(file);
  return is_chunk_hash(name) && file == file_of_chunk_name(name);
}

}  // namespace

std::string chunk_hash(BytesView bytes) { return to_hex(sha256(bytes)); }

uint64_t BackupManifest::bytes() const {
  uint64_t sum = 0;
  for (const Part& part : parts) sum += part.bytes;
  return sum;
}

std::map<std::string, std::string> BackupManifest::unreplicated() const {
  std::map<std::string, std::string> all;
  for (const Part& part : parts) all.insert(part.unreplicated.begin(), part.unreplicated.end());
  return all;
}

std::string BackupManifest::to_text() const {
  boost::json::array listed;
  for (const Part& part : parts)
    listed.push_back({{"service", part.service},
                      {"name", part.name},
                      {"home", part.home},
                      {"bytes", part.bytes},
                      {"chunks", boost::json::value_from(part.chunks)},
                      {"unreplicated", boost::json::value_from(part.unreplicated)}});
  const std::string json = boost::json::serialize(boost::json::object{{"format", format},
                                                                      {"number", number},
                                                                      {"cluster", cluster},
                                                                      {"members", boost::json::value_from(members)},
                                                                      {"given_up", given_up},
                                                                      {"taken_us", taken_us},
                                                                      {"lacking", boost::json::value_from(lacking)},
                                                                      {"parts", std::move(listed)}});
  return json + "\n" + checksum_line(json);
}

Result<BackupManifest> BackupManifest::parse(BytesView text) {
  TRY(const boost::json::object object, checked_object(text));
  if (integer_member(object, "format") != format) return fail(ErrorCode::unsupported, "a later release has written it");
  BackupManifest manifest{.number = static_cast<uint32_t>(integer_member(object, "number")),
                          .cluster = exact_text_member(object, "cluster"),
                          .members = strings_member(object, "members"),
                          .given_up = integer_member(object, "given_up"),
                          .taken_us = integer_member(object, "taken_us"),
                          .lacking = strings_member(object, "lacking")};
  for (const boost::json::value& each : array_member(object, "parts")) {
    TRY(Part part, parse_part(each));
    manifest.parts.push_back(std::move(part));
  }
  return manifest;
}

BackupFolder::BackupFolder(const BackupPlace& place, std::unique_ptr<BackupStore> store)
    : path_(place.path), key_(place.key), store_(std::move(store)) {}

bool BackupFolder::is_at(const std::string& path) {
  return is_bucket_url(path) || make_local_store(path)->contents() == BackupStore::Contents::backups;
}

Result<BackupFolder> BackupFolder::open_to_read(const BackupPlace& place) {
  TRY(std::unique_ptr<BackupStore> store, place.open_store());
  const Result<BackupStore::Contents> contents = store->contents();
  if (!contents && is_bucket_url(place.path)) return fail(contents.error());
  if (!contents || *contents != BackupStore::Contents::backups)
    return fail(ErrorCode::not_found, "{} holds no backup, or this user may not read it", place.path);
  BackupFolder folder(place, std::move(store));
  TRY_STATUS(folder.check_key());
  return folder;
}

Result<BackupFolder> BackupFolder::open_to_write(const BackupPlace& place) {
  TRY(std::unique_ptr<BackupStore> store, place.open_store());
  TRY(const BackupStore::Contents contents, store->contents());
  if (contents == BackupStore::Contents::other_files)
    return fail(ErrorCode::invalid_argument, "{} holds other files: name a new or empty folder", place.path);
  TRY_STATUS(store->lock());
  BackupFolder folder(place, std::move(store));
  TRY_STATUS(folder.check_key());
  return folder;
}

/// Damaged manifests say nothing of the key.
Status BackupFolder::check_key() const {
  TRY(const std::vector<uint32_t> all, numbers());
  Status outcome;
  for (auto number = all.rbegin(); number != all.rend(); ++number) {
    const Result<BackupManifest> manifest = read_manifest(*number);
    if (manifest) return {};
    if (manifest.error().code == ErrorCode::unavailable) return fail(manifest.error());
    if (manifest.error().code == ErrorCode::unauthorized) outcome = fail(manifest.error());
  }
  return outcome;
}

std::string BackupFolder::chunk_file(const std::string& hash) const {
  return file_of_chunk_name(key_ ? key_->chunk_name(hash) : hash);
}

Result<std::vector<uint32_t>> BackupFolder::numbers() const {
  TRY(const std::vector<std::string> files, store_->list(backup_manifests_folder));
  std::vector<uint32_t> found;
  for (const std::string& file : files) {
    const std::string_view name = last_part_of(file);
    uint32_t number = 0;
    const auto read = std::from_chars(name.data(), name.data() + name.size(), number);
    if (read.ec == std::errc() && file == manifest_file(number)) found.push_back(number);
  }
  std::ranges::sort(found);
  return found;
}

Result<BackupManifest> BackupFolder::read_manifest(uint32_t number) const {
  const std::string file = manifest_file(number);
  const Result<Bytes> text = store_->read(file, BackupManifest::bytes_max);
  if (!text && text.error().code == ErrorCode::not_found)
    return fail(ErrorCode::not_found, "{0} has no backup {1}: asterism backup {0} --list shows all", path_, number);
  if (!text) return fail(text.error());
  auto manifest = open_manifest(key_, file, *text);
  if (!manifest) return fail(manifest.error().code, "{}/{} cannot be used: {}", path_, file, manifest.error().message);
  return manifest;
}

Result<Bytes> BackupFolder::read_chunk(const std::string& hash) const {
  const std::string file = chunk_file(hash);
  auto bytes = store_->read(file, BackupChunker::bytes_max + BackupKey::overhead_bytes);
  if (!bytes && bytes.error().code == ErrorCode::not_found)
    return fail(ErrorCode::corrupt, "{}/{} is missing", path_, file);
  if (!bytes && bytes.error().code == ErrorCode::unavailable) return bytes;
  if (!bytes) return fail(ErrorCode::corrupt, "{}/{} cannot be read: {}", path_, file, bytes.error().message);
  if (key_) bytes = key_->open(file, *bytes);
  if (!bytes || chunk_hash(*bytes) != hash)
    return fail(ErrorCode::corrupt, "{}/{} is damaged: its bytes do not match its name", path_, file);
  return bytes;
}

Status BackupFolder::begin_backup(uint32_t number) {
  begun_number_ = number;
  if (!is_bucket_url(path_)) return {};
  TRY(std::vector<std::string> files, store_->list(backup_chunks_folder));
  listed_chunks_.insert(std::make_move_iterator(files.begin()), std::make_move_iterator(files.end()));
  return {};
}

bool BackupFolder::has_chunk(const std::string& hash) const {
  ASSERT(begun_number_ != 0);
  if (!is_bucket_url(path_)) return read_chunk(hash).has_value();
  const std::string file = chunk_file(hash);
  if (!listed_chunks_.contains(file)) return false;
  const std::string_view name = last_part_of(file);
  uint32_t first_byte = 0;
  std::from_chars(name.data(), name.data() + 2, first_byte, 16);
  const bool is_in_share = first_byte % bucket_reread_share == begun_number_ % bucket_reread_share;
  return !is_in_share || read_chunk(hash).has_value();
}

Status BackupFolder::write_chunk(const std::string& hash, Buffer bytes) {
  const std::string file = chunk_file(hash);
  if (key_) bytes = seal_with_new_salt(*key_, file, bytes);
  return store_->write(file, std::move(bytes));
}

Status BackupFolder::write_manifest(const BackupManifest& manifest) {
  const std::string file = manifest_file(manifest.number);
  std::string text = manifest.to_text();
  if (key_ && text.size() <= BackupManifest::bytes_max) text = seal_manifest(*key_, file, text);
  if (text.size() > BackupManifest::bytes_max)
    return fail(ErrorCode::too_large, "the manifest has more than {} MiB", BackupManifest::bytes_max >> 20);
  TRY_STATUS(store_->sync());
  return store_->create(file, text);
}

Status BackupFolder::remove(const std::vector<uint32_t>& deleted) {
  TRY(std::vector<uint32_t> kept, numbers());
  for (const uint32_t number : deleted)
    if (std::erase(kept, number) == 0) return fail(ErrorCode::not_found, "{} has no backup {}", path_, number);
  std::set<std::string> needed_hashes, needed_files;
  for (const uint32_t number : kept) {
    TRY(const BackupManifest manifest, read_manifest(number));
    for (const BackupManifest::Part& part : manifest.parts)
      needed_hashes.insert(part.chunks.begin(), part.chunks.end());
  }
  while (!needed_hashes.empty()) needed_files.insert(chunk_file(needed_hashes.extract(needed_hashes.begin()).value()));
  for (const uint32_t number : deleted) TRY_STATUS(store_->remove(manifest_file(number)));
  // No manifest may come back after a loss of power and lack its chunks.
  TRY_STATUS(store_->sync());
  TRY(const std::vector<std::string> files, store_->list(backup_chunks_folder));
  for (const std::string& file : files)
    if (is_chunk_file(file) && !needed_files.contains(file)) TRY_STATUS(store_->remove(file));
  return {};
}

Result<std::optional<BackupRecordView>> PartReader::next() {
  while (true) {
    TRY(std::optional<BackupRecordView> record, decoder_.next());
    if (record) return record;
    if (chunks_read_ == part_.chunks.size()) break;
    while (chunks_prefetched_ < std::min(chunks_read_ + chunks_ahead, part_.chunks.size()))
      folder_.prefetch_chunk(part_.chunks[chunks_prefetched_++]);
    TRY(Bytes chunk, folder_.read_chunk(part_.chunks[chunks_read_++]));
    bytes_read_ += chunk.size();
    decoder_.feed(std::move(chunk));
  }
  TRY_STATUS(decoder_.finish());
  return std::nullopt;
}

}  // namespace asterism
