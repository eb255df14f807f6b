// The HTML that the gateway writes itself. All names and values in it are escaped.
#pragma once

#include "services/content/unixfs/listing.h"
#include "services/content/web/target.h"

namespace asterism::content::web {

/// Is part of the pages' Etags, so it changes with their HTML.
inline constexpr int pages_version = 1;

/// The entries in the order of DirectoryListing. The links are those of Kubo, which tools and the conformance suite
/// read.
class DirectoryPage final : public PieceStream {
 public:
  DirectoryPage(BlockSource& source, UnixfsNode directory, Target target);

  /// Errors: those of DirectoryListing.
  Task<Result<Bytes>> next() override;

 private:
  std::string row(const UnixfsEntry& entry) const;

  Target target_;
  std::string url_path_;  // escaped
  Bytes piece_;
  DirectoryListing listing_;
  std::vector<UnixfsEntry> entries_;  // the listing's latest batch
  size_t written_entries_ = 0;
  bool has_ended_ = false;
};

/// Shows a block of dag-json or dag-cbor.
std::string block_page(const Target& target, const Cid& cid, BytesView block);

}  // namespace asterism::content::web
