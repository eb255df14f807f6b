#include "cli/ipfs/upload.h"

#include <filesystem>

#include "gateway/http_message.h"
#include "runtime/real/files.h"
#include "runtime/real/terminal.h"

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

Status IpfsUpload::add_part(std::string path, std::string name, bool is_named, bool with_hidden) {
  using std::filesystem::file_type;
  std::error_code error;
  const file_type type =
      (is_named ? std::filesystem::status(path, error) : std::filesystem::symlink_status(path, error)).type();
  if (error) return fail(error_from_errno(error.value(), path));
  if (type == file_type::symlink) {
    parts_.push_back({.kind = Part::Kind::symlink, .path = std::move(path), .name = std::move(name)});
    return {};
  }
  if (type != file_type::directory) {
    if (type != file_type::regular && !is_named)
      return fail(ErrorCode::invalid_argument, "{} is no file, directory or symbolic link", path);
    if (const uint64_t size = std::filesystem::file_size(path, error); !error) total_bytes_ += size;
    parts_.push_back({.path = std::move(path), .name = std::move(name)});
    return {};
  }
  parts_.push_back({.kind = Part::Kind::directory, .path = path, .name = name});
  TRY(const std::vector<std::string> entries, list_folder(path));
  for (const std::string& entry : entries)
    if (with_hidden || !entry.starts_with('.'))
      TRY_STATUS(add_part(path + "/" + entry, name + "/" + entry, false, with_hidden));
  return {};
}

Result<Bytes> IpfsUpload::begin_part(const Part& part) {
  constexpr const char* types[] = {"octet-stream", "x-directory", "symlink"};
  Bytes bytes = fmt::format(
      "--{}\r\nContent-Disposition: form-data; name=\"file\"; filename=\"{}\"\r\nContent-Type: application/{}\r\n\r\n",
      boundary_, percent_encode(part.name), types[static_cast<size_t>(part.kind)]);
  if (part.kind == Part::Kind::file) {
    reading_.emplace();
    if (part.path == "-") return bytes;
    TRY(*reading_, open_file(part.path, OpenMode::read));
    return bytes;
  }
  std::error_code error;
  if (part.kind == Part::Kind::symlink) bytes += std::filesystem::read_symlink(part.path, error).string();
  if (error) return fail(error_from_errno(error.value(), part.path));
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
