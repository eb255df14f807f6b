// Torrents of this machine's files: the command itself is the peer, for as long as it runs.
#pragma once

#include "cli/torrent/options.h"

namespace asterism {

/// With `seeds` it serves the torrent until it is interrupted.
Status make_local_torrent(TorrentArguments arguments, bool seeds);
/// `metainfo` may be null.
Status get_local_torrent(const TorrentArguments& arguments, swarm::Magnet link,
                         std::shared_ptr<const swarm::Metainfo> metainfo);

}  // namespace asterism
