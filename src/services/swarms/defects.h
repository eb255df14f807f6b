// Planted bugs of swarms.
#pragma once

#include "engine/base/defects.h"

namespace asterism::defect {

/// A seed does not notice that its file has changed.
inline constexpr Defect serve_changed_files{"serve_changed_files"};
/// A piece from a peer is stored without a check of its hash.
inline constexpr Defect keep_wrong_pieces{"keep_wrong_pieces"};
/// A node goes on serving a torrent that was stopped.
inline constexpr Defect serve_stopped_torrents{"serve_stopped_torrents"};
/// A fetch that goes on after a restart takes the gaps in its files for pieces.
inline constexpr Defect resume_unchecked{"resume_unchecked"};
/// A repeated request to fetch deletes the metainfo of a complete torrent.
inline constexpr Defect forget_fetched{"forget_fetched"};

inline constexpr Defect of_swarms[] = {serve_changed_files, keep_wrong_pieces, serve_stopped_torrents, resume_unchecked,
                                       forget_fetched};

}  // namespace asterism::defect
