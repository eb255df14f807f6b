#include "cli/backup/backup_folder.h"

#include <boost/json.hpp>
#include <charconv>

#include "cli/backup/backup_client.h"
#include "front/access/scram.h"
#include "front/command/ask_nodes.h"
#include "front/service/request_parts.h"

namespace asterism {

namespace {

constexpr const char *manifests_folder = "backups", *chunks_folder = "chunks", *manifest_ending = ".json";
constexpr size_t hash_digits = 64;
/// The disk reads so many while one is hashed and sent.
constexpr size_t chunks_ahead = 16;

bool is_chunk_hash(std::string_view text) {
  return text.size() == hash_digits && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::string checksum_line(std::string_view json) { return "sha256 " + chunk_hash(json) + "\n"; }

Result<BackupManifest::Part> parse_part(const boost::json::value& value) {
  if (!value.is_object()) return fail(ErrorCode::corrupt, "a part is malformed");
  const boost::json::object& object = value.get_object();
  BackupManifest::Part part{.service = text_or_empty(object, "service"),
                            .name = text_or_empty(object, "name"),
                            .home = text_or_empty(object, "home"),
                            .bytes = static_cast<uint64_t>(number_or_zero(object, "bytes")),
                            .unreplicated = named_texts_in(object, "unreplicated")};
  for (const boost::json::value& chunk : array_member(object, "chunks")) {
    if (!chunk.is_string() || !is_chunk_hash(chunk.get_string()))
      return fail(ErrorCode::corrupt, "the name of a chunk is malformed");
    part.chunks.emplace_back(chunk.get_string());
  }
  return part;
}

/// A folder that is new, or the root of a new file system.
Result<bool> is_empty_or_missing(const std::string& path) {
  const auto names = list_folder(path);
  if (!names && names.error().code == ErrorCode::not_found) return true;
  if (!names) return fail(names.error());
  return std::ranges::all_of(*names, [](const std::string& name) { return name == "lost+found"; });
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
                                                                      {"taken_us", taken_us},
                                                                      {"lacking", boost::json::value_from(lacking)},
                                                                      {"parts", std::move(listed)}});
  return json + "\n" + checksum_line(json);
}

Result<BackupManifest> BackupManifest::parse(BytesView text) {
  const size_t end = text.find('\n');
  const BytesView json = text.substr(0, end);
  if (end == BytesView::npos || text.substr(end + 1) != checksum_line(json))
    return fail(ErrorCode::corrupt, "its bytes do not match its checksum");
  boost::json::error_code bad;
  const boost::json::value value = boost::json::parse(json, bad);
  if (bad || !value.is_object()) return fail(ErrorCode::corrupt, "it is no JSON object");
  const boost::json::object& object = value.get_object();
  if (number_or_zero(object, "format") != format) return fail(ErrorCode::unsupported, "a later release has written it");
  BackupManifest manifest{.number = static_cast<uint32_t>(number_or_zero(object, "number")),
                          .cluster = text_or_empty(object, "cluster"),
                          .members = texts_in(object, "members"),
                          .taken_us = number_or_zero(object, "taken_us"),
                          .lacking = texts_in(object, "lacking")};
  for (const boost::json::value& each : array_member(object, "parts")) {
    TRY(Part part, parse_part(each));
    manifest.parts.push_back(std::move(part));
  }
  return manifest;
}

bool BackupFolder::is_at(const std::string& path) { return file_exists(path + "/" + chunks_folder); }

Result<BackupFolder> BackupFolder::open_to_read(std::string path) {
  if (!is_at(path)) return fail(ErrorCode::not_found, "{} holds no backup, or this user may not read it", path);
  return BackupFolder(std::move(path));
}

Result<BackupFolder> BackupFolder::open_to_write(std::string path) {
  TRY(const bool is_new, is_empty_or_missing(path));
  if (!is_new && !is_at(path))
    return fail(ErrorCode::invalid_argument, "{} holds other files: name a new or empty folder", path);
  TRY_STATUS(make_folders(path));
  TRY_STATUS(change_file_mode(path, 0077, 0));
  TRY_STATUS(make_folders(path + "/" + chunks_folder));
  TRY_STATUS(make_folders(path + "/" + manifests_folder));
  auto lock = FileLock::acquire(path + "/lock");
  if (!lock && lock.error().code == ErrorCode::already_exists)
    return fail(ErrorCode::already_exists, "another backup into {} is running", path);
  if (!lock) return fail(lock.error());
  BackupFolder folder(std::move(path));
  folder.lock_ = std::move(*lock);
  return folder;
}

std::string BackupFolder::manifest_path(uint32_t number) const {
  return fmt::format("{}/{}/{}{}", path_, manifests_folder, number, manifest_ending);
}

std::string BackupFolder::chunk_path(const std::string& hash) const {
  return fmt::format("{}/{}/{}/{}", path_, chunks_folder, hash.substr(0, 2), hash);
}

Result<std::vector<uint32_t>> BackupFolder::numbers() const {
  TRY(const std::vector<std::string> names, list_folder(path_ + "/" + manifests_folder));
  std::vector<uint32_t> found;
  for (const std::string& name : names) {
    uint32_t number = 0;
    const auto read = std::from_chars(name.data(), name.data() + name.size(), number);
    if (read.ec == std::errc() && name == std::to_string(number) + manifest_ending) found.push_back(number);
  }
  std::ranges::sort(found);
  return found;
}

Result<BackupManifest> BackupFolder::read_manifest(uint32_t number) const {
  const std::string file = manifest_path(number);
  if (!file_exists(file))
    return fail(ErrorCode::not_found, "{0} has no backup {1}: asterism backup {0} --list shows all", path_, number);
  TRY(const Bytes text, read_file(file, BackupManifest::bytes_max));
  auto manifest = BackupManifest::parse(text);
  if (!manifest) return fail(manifest.error().code, "{} cannot be used: {}", file, manifest.error().message);
  return manifest;
}

Result<Bytes> BackupFolder::read_chunk(const std::string& hash) const {
  const std::string file = chunk_path(hash);
  auto bytes = read_file(file, BackupChunker::bytes_max);
  if (!bytes) return fail(ErrorCode::corrupt, "{} cannot be read: {}", file, bytes.error().message);
  if (chunk_hash(*bytes) != hash)
    return fail(ErrorCode::corrupt, "{} is damaged: its bytes do not match its name", file);
  return bytes;
}

Status BackupFolder::write_chunk(const std::string& hash, Buffer bytes) {
  const std::string file = chunk_path(hash);
  const std::string folder = file.substr(0, file.rfind('/'));
  if (!file_exists(folder)) TRY_STATUS(make_folders(folder));
  return write_file_unsynced(file, std::move(bytes));
}

Status BackupFolder::write_manifest(const BackupManifest& manifest) {
  const std::string text = manifest.to_text();
  if (text.size() > BackupManifest::bytes_max)
    return fail(ErrorCode::too_large, "the manifest has more than {} MiB", BackupManifest::bytes_max >> 20);
  TRY_STATUS(sync_file_system(path_));
  return write_file(manifest_path(manifest.number), text);
}

Status BackupFolder::remove(const std::vector<uint32_t>& deleted) {
  TRY(std::vector<uint32_t> kept, numbers());
  for (const uint32_t number : deleted)
    if (std::erase(kept, number) == 0) return fail(ErrorCode::not_found, "{} has no backup {}", path_, number);
  std::set<std::string> needed;
  for (const uint32_t number : kept) {
    TRY(const BackupManifest manifest, read_manifest(number));
    for (const BackupManifest::Part& part : manifest.parts) needed.insert(part.chunks.begin(), part.chunks.end());
  }
  for (const uint32_t number : deleted) TRY_STATUS(remove_file(manifest_path(number)));
  // No manifest may come back after a loss of power and lack its chunks.
  TRY_STATUS(sync_file_system(path_));
  const std::string chunks = path_ + "/" + chunks_folder;
  TRY(const std::vector<std::string> folders, list_folder(chunks));
  for (const std::string& folder : folders) {
    TRY(const std::vector<std::string> names, list_folder(chunks + "/" + folder));
    for (const std::string& name : names)
      if (is_chunk_hash(name) && !needed.contains(name)) TRY_STATUS(remove_file(chunks + "/" + folder + "/" + name));
  }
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
