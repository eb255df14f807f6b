// Torrents of the cluster's files: the commands ask a node, and the nodes are the peers.
#pragma once

#include "cli/torrent/options.h"

namespace asterism {

/// Errors: not_found, also if the path is not in the cluster.
Status make_cluster_torrent(const TorrentArguments& arguments, bool seeds);
/// `metainfo` may be null.
Status get_cluster_torrent(const TorrentArguments& arguments, const swarm::Magnet& link,
                           const swarm::Metainfo* metainfo);
Status list_torrents(const TorrentArguments& arguments);
Status show_torrent(const TorrentArguments& arguments);
Status stop_torrent(const TorrentArguments& arguments);
/// `action`: "add", "remove", "allow" or "disallow" for the subject; empty: only lists.
Status change_tracker(const TorrentArguments& arguments, const std::string& action);

}  // namespace asterism
