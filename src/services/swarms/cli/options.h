// The options of all subcommands of `asterism torrent`, and the output that they share.
#pragma once

#include "front/command/cluster_folder.h"
#include "front/command/progress_bar.h"
#include "services/swarms/peer/maker.h"

namespace asterism {

struct TorrentArguments {
  std::string data = default_data_folder;
  std::string subject;  // a path, a link, a torrent or a member
  std::string output, into, folder, member, listen, dht_bootstrap, user;
  swarms::MakeOptions make;
  std::vector<std::string> only, peers;
  std::optional<uint64_t> upload_rate, download_rate;  // none: a torrent of the cluster keeps its limit
  bool json = false, local = false, no_tracker = false, keep_seeding = false, detach = false, repair = false;
  uint32_t timeout_seconds = 0;  // 0: none

  Duration time_limit() const { return timeout_seconds != 0 ? 1s * timeout_seconds : Duration(24h * 365); }
};

/// Writes the .torrent file if one is wanted, and prints the link. Errors: already_exists, io.
Status announce_torrent(const TorrentArguments& arguments, const swarms::Metainfo& metainfo);
/// The same, and prints the torrent's files and notes.
Status print_torrent(const TorrentArguments& arguments, const swarms::Metainfo& metainfo);
void show_hashing(ProgressBar& bar, swarms::MakeProgress progress);
void print_fetched(const TorrentArguments& arguments, const std::string& hash, const std::string& path, uint64_t bytes);

}  // namespace asterism
