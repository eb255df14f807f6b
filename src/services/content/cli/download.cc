#include "services/content/cli/download.h"

#include "engine/runtime/real/local_tree.h"
#include "engine/runtime/real/process.h"

namespace asterism {

Status IpfsDownload::take(BytesView bytes) {
  while (!bytes.empty()) {
    TRY(const TarReader::Found found, reader_.take(bytes));
    if (found.entry) TRY_STATUS(begin(*found.entry));
    if (!found.content.empty()) TRY_STATUS(write_descriptor(file_.get(), found.content));
    bytes_ += found.content.size();
  }
  return {};
}

Status IpfsDownload::begin(const TarEntry& entry) {
  path_ = output_;
  if (root_) {
    path_ += entry.path.substr(std::min(root_->size(), entry.path.size()));
    if (entry.path.contains('\0') || !directories_.contains(path_.substr(0, path_.rfind('/'))))
      return fail(ErrorCode::corrupt, "{} lies outside its tree", entry.path);
  } else {
    root_ = entry.path;
  }
  // This also refuses the names "." and "..".
  if (find_local_entry(path_, false))
    return fail(ErrorCode::already_exists, "{} exists already: name another place with -o", path_);
  if (entry.kind == TarEntry::Kind::directory) {
    directories_.insert(path_);
    return make_folder(path_);
  }
  ++files_;
  if (entry.kind == TarEntry::Kind::file) {
    TRY(file_, open_file(path_, OpenMode::create));
    return {};
  }
  return make_link(path_, entry.target);
}

Status IpfsDownload::finish() const {
  if (reader_.has_ended()) return {};
  return fail(ErrorCode::corrupt, "the download is cut off");
}

}  // namespace asterism
