// Torrents of this machine's files: the command itself is the peer, for as long as it runs.
#pragma once

#include "services/swarms/cli/options.h"

namespace asterism {

/// With `seeds` it serves the torrent until it is interrupted.
Status make_local_torrent(TorrentArguments arguments, bool seeds);
/// Fetches only the metainfo from peers, and prints it. Errors: timeout after the arguments' time limit.
Status show_linked_torrent(const TorrentArguments& arguments, swarms::Magnet link);
/// `metainfo` may be null. Errors: likewise.
Status get_local_torrent(const TorrentArguments& arguments, swarms::Magnet link,
                         std::shared_ptr<const swarms::Metainfo> metainfo);

}  // namespace asterism
