// Torrents of the cluster's files: the commands ask a node, and the nodes are the peers.
#pragma once

#include "services/swarms/cli/options.h"

namespace asterism {

/// Errors: not_found, also if the path is not in the cluster.
Status make_cluster_torrent(const TorrentArguments& arguments, bool seeds);
/// `metainfo` may be null. Errors: timeout after the arguments' time limit.
Status get_cluster_torrent(const TorrentArguments& arguments, const swarms::Magnet& link,
                           const swarms::Metainfo* metainfo);
Status list_torrents(const TorrentArguments& arguments);
/// Errors: not_found if the cluster lacks the torrent or its metainfo.
Status show_cluster_torrent(const TorrentArguments& arguments);
Status stop_torrent(const TorrentArguments& arguments);
/// `action`: "add", "remove", "allow" or "disallow" for the subject; empty: only lists.
Status change_tracker(const TorrentArguments& arguments, const std::string& action);

}  // namespace asterism
