#include "services/content/cli/upload.h"

#include <filesystem>

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/terminal.h"
#include "front/http/http_message.h"

namespace asterism {

constexpr size_t ipfs_upload_piece_bytes = 1 << 20;

Result<IpfsUpload> IpfsUpload::of(const std::vector<std::string>& paths, bool with_hidden, std::string boundary) {
  IpfsUpload upload;
  upload.boundary_ = std::move(boundary);
  for (const std::string& path : paths) {
    if (path == "-") {
      upload.parts_.push_back({.path = path, .name = ""});
      continue;
    }
    TRY(const std::string absolute, absolute_path(path));
    std::filesystem::path named = std::filesystem::path(absolute).lexically_normal();
    if (!named.has_filename()) named = named.parent_path();
    TRY_STATUS(upload.add_part(path, named.filename(), true, with_hidden));
  }
  return upload;
}

Status IpfsUpload::add_part(const std::string& path, const std::string& name, bool is_named, bool with_hidden) {
  TRY(LocalEntry entry, find_local_entry(path, is_named));
  if (entry.kind == LocalEntry::Kind::other && !is_named)
    return fail(ErrorCode::invalid_argument, "{} is no file, directory or symbolic link", path);
  if (entry.kind == LocalEntry::Kind::other) entry.kind = LocalEntry::Kind::file;
  parts_.push_back({.kind = entry.kind, .path = path, .name = name});
  total_bytes_ += entry.bytes;
  if (entry.kind != LocalEntry::Kind::directory) return {};
  TRY(const std::vector<std::string> names, list_local_names(path));
  for (const std::string& below : names)
    if (with_hidden || !below.starts_with('.'))
      TRY_STATUS(add_part(path + "/" + below, name + "/" + below, false, with_hidden));
  return {};
}

Result<Bytes> IpfsUpload::begin_part(const Part& part) {
  constexpr const char* types[] = {"octet-stream", "x-directory", "symlink"};
  Bytes bytes = fmt::format(
      "--{}\r\nContent-Disposition: form-data; name=\"file\"; filename=\"{}\"\r\nContent-Type: application/{}\r\n\r\n",
      boundary_, percent_encode(part.name), types[static_cast<size_t>(part.kind)]);
  if (part.kind == LocalEntry::Kind::file) {
    reading_.emplace();
    if (part.path == "-") return bytes;
    TRY(*reading_, open_file(part.path, OpenMode::read));
    return bytes;
  }
  if (part.kind == LocalEntry::Kind::link) {
    TRY(const std::string target, read_link(part.path));
    bytes += target;
  }
  return bytes + "\r\n";
}

Result<Bytes> IpfsUpload::next() {
  Bytes piece;
  while (piece.size() < ipfs_upload_piece_bytes) {
    if (reading_) {
      TRY(Bytes bytes, read_descriptor(std::max(reading_->get(), 0), ipfs_upload_piece_bytes));
      read_bytes_ += bytes.size();
      if (bytes.empty()) reading_.reset();
      piece += bytes.empty() ? "\r\n" : std::move(bytes);
    } else if (next_part_ < parts_.size()) {
      TRY(const Bytes head, begin_part(parts_[next_part_++]));
      piece += head;
    } else {
      if (next_part_++ == parts_.size()) piece += fmt::format("--{}--\r\n", boundary_);
      break;
    }
  }
  return piece;
}

}  // namespace asterism
