#include "services/databases/state/page_list.h"

#include <algorithm>
#include <charconv>

#include "services/databases/protocol/messages.h"

namespace asterism::databases {

namespace {

/// As in POSIX's ustar.
constexpr size_t block_bytes = 512, name_bytes = 100, size_offset = 124, size_digits = 11;
/// As in PostgreSQL's bufpage.h.
constexpr size_t page_bytes = 8192, upper_offset = 14, size_and_version_offset = 18;
constexpr uint16_t size_and_version = page_bytes | 4;

/// Removes the digits at the beginning. 0 if there are none.
uint32_t take_number(std::string_view& text) {
  uint32_t number = 0;
  text.remove_prefix(std::from_chars(text.data(), text.data() + text.size(), number).ptr - text.data());
  return number;
}

/// None for all else, such as maps of free space and of visibility, which a server makes anew.
std::optional<DataFile> data_file(const std::string& path) {
  constexpr std::string_view own = "base/", shared = "global/";
  DataFile file{.path = path};
  std::string_view name = path;
  if (name.starts_with(own)) {
    name.remove_prefix(own.size());
    file.database = take_number(name);
  } else if (!name.starts_with(shared)) {
    return std::nullopt;
  }
  name.remove_prefix(name.find('/') + 1);
  if (name == "PG_VERSION" || name == "pg_filenode.map") return file;
  file.filenode = take_number(name);
  if (file.filenode == 0 || name.starts_with("_fsm") || name.starts_with("_vm")) return std::nullopt;
  return file;
}

std::optional<uint64_t> start_in_label(std::string_view label) {
  constexpr std::string_view words = "START WAL LOCATION: ";
  if (!label.starts_with(words)) return std::nullopt;
  label.remove_prefix(words.size());
  const Result<uint64_t> position = parse_position(label.substr(0, label.find(' ')));
  if (!position) return std::nullopt;
  return *position;
}

}  // namespace

/// A header, a page, or the rest of a file with its padding.
size_t PageList::wanted_bytes() const {
  if (content_left_ == 0) return block_bytes;
  return std::min<uint64_t>(page_bytes, (content_left_ + block_bytes - 1) / block_bytes * block_bytes);
}

Status PageList::scan(BytesView tar) {
  while (!tar.empty() && !has_ended_) {
    const size_t wanted = wanted_bytes();
    BytesView part = tar.substr(0, wanted - unfinished_.size());
    tar.remove_prefix(part.size());
    if (part.size() < wanted) part = unfinished_.append(part);
    if (part.size() < wanted) break;
    if (content_left_ == 0)
      TRY_STATUS(take_header(part));
    else
      take_content(part.substr(0, content_left_));
    unfinished_.clear();
  }
  return {};
}

Status PageList::take_header(BytesView header) {
  path_ = header.substr(0, std::min(header.find('\0'), name_bytes));
  has_ended_ = path_.empty();
  if (has_ended_) return {};
  const Result<uint64_t> size = parse_unsigned(header.substr(size_offset, size_digits), 8);
  if (!size) return fail(ErrorCode::corrupt, "a header of the tar is malformed");
  content_left_ = *size;
  pages_ = nullptr;
  const std::optional<DataFile> file = data_file(path_);
  if (!file) return {};
  if (file->filenode != 0)
    pages_ = &files_[*file];
  else
    files_[*file] = {content_left_ > 0};  // it counts as one page
  return {};
}

void PageList::take_content(BytesView content) {
  content_left_ -= content.size();
  if (pages_ != nullptr) pages_->push_back(is_listed(content));
  if (path_ == "backup_label" && !start_) start_ = start_in_label(content);
}

bool PageList::is_listed(BytesView page) const {
  if (page.size() < page_bytes) return false;
  ByteReader in(page);
  const uint64_t high = in.u32_le();
  const uint64_t position = high << 32 | in.u32_le();
  const bool is_initialized = load_little_endian<uint16_t>(page.data() + upper_offset) != 0 &&
                              load_little_endian<uint16_t>(page.data() + size_and_version_offset) == size_and_version;
  return is_initialized && position >= least_position_ && position <= most_position_;
}

Result<uint64_t> PageList::start() const {
  if (!has_ended_ || !start_) return fail(ErrorCode::corrupt, "the tar lacks its end or its label");
  return *start_;
}

std::map<DataFile, uint64_t> PageList::lacking(const PageList& other, std::set<uint32_t> expected) const {
  expected.insert(0);
  for (const auto& [file, pages] : files_) expected.insert(file.database);
  std::map<DataFile, uint64_t> lacked;
  for (const auto& [file, others] : other.files_) {
    if (!expected.contains(file.database)) continue;
    const auto own = files_.find(file);
    const size_t own_pages = own != files_.end() ? own->second.size() : 0;
    for (size_t page = 0; page < others.size(); ++page)
      if (others[page] && (page >= own_pages || !own->second[page])) ++lacked[file];
  }
  return lacked;
}

}  // namespace asterism::databases
