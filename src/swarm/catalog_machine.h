// The replicated state of swarms: the cluster's torrents, and the members and the allow-list of its tracker.
//
// Commands, questions and values are bencoded dictionaries; commands and values have the member `format`.
#pragma once

#include <set>

#include "raft/stored_machine.h"
#include "swarm/wire/bencode.h"

namespace asterism::swarm {

struct CatalogEntry {
  Bytes id{};
  std::string owner{}, folder{};  // the user whose permissions count, and the directory that holds the content
  std::string link{};             // a magnet link
  std::vector<std::string> only{};
  uint64_t upload_rate = 0, download_rate = 0;
  bool complete = false;
  uint64_t revision = 0;        // set by the machine, each time the torrent is added
  uint64_t metainfo_bytes = 0;  // likewise; 0 while only the link is known

  Bytes encode() const;
  static CatalogEntry decode(const Bencoded& value);
};

struct TrackerMember {
  std::string name, key;
  uint64_t uploaded = 0, downloaded = 0;
};

/// All but the metainfo.
struct CatalogView {
  uint64_t revision = 0;  // transfers of members do not change it
  std::map<Bytes, CatalogEntry> torrents;
  std::vector<TrackerMember> members;
  std::set<Bytes> allowed;
};

struct StoredTorrent {
  Bytes metainfo{};
  /// Of each file, as it was when the torrent was made from it. Such files are served without a check.
  std::vector<uint64_t> stamps{};
  /// Of each file, as it was when the fetch ended; 0 for a file that was not chosen. Earlier releases stored none.
  std::vector<uint64_t> fetched_stamps{};
};

class CatalogMachine final : public raft::StoredMachine {
 public:
  static constexpr uint64_t format = 1;
  static constexpr size_t torrents_max = 1000, members_max = 10'000, allowed_max = 10'000, entry_bytes_max = 32 << 10;
  static constexpr uint64_t metainfo_bytes_max = 64 << 20;  // of all torrents together

  using StoredMachine::StoredMachine;

  /// Replaces the same owner's torrent in the same folder, also its metainfo. Outcomes: already_exists, too_large.
  static Bytes add(const CatalogEntry& entry, const StoredTorrent& stored);
  /// A fetch has ended. Outcomes: not_found (that revision is gone), too_large.
  static Bytes complete(const CatalogEntry& entry, const StoredTorrent& stored);
  /// Outcomes: not_found.
  static Bytes remove(BytesView id);
  /// Outcomes: already_exists, too_large; not_found.
  static Bytes add_member(BytesView name, BytesView key);
  static Bytes remove_member(BytesView name);
  static Bytes allow(BytesView swarm, bool allowed);
  /// A client's totals; only what they have grown by counts, so a repeated announce counts once. Outcomes: not_found.
  static Bytes account(BytesView name, BytesView torrent, BytesView peer_id, uint64_t uploaded, uint64_t downloaded);

  /// The answer is empty if the catalog still has that revision.
  static Bytes ask_view(std::optional<uint64_t> known);
  static Result<CatalogView> read_view(BytesView answer);
  /// Errors of the answer: not_found.
  static Bytes ask_torrent(BytesView id);
  static Result<StoredTorrent> read_torrent(BytesView answer);
  Result<Bytes> answer(BytesView question) const;

 private:
  using Changes = std::vector<OrderedMap::Change>;

  Result<Bytes> take(const raft::Entry& entry, BytesView command) override;
  Result<Changes> put_torrent(CatalogEntry entry, BytesView stored) const;
  Result<Changes> change_torrent(const Bencoded& command, uint64_t revision) const;
  Result<Changes> change_access(const Bencoded& command) const;
  Result<Changes> count_transfer(const Bencoded& command) const;
  Result<uint64_t> revision() const;
  Status scan(std::string_view prefix, const std::function<void(BytesView key, BytesView value)>& visit) const;
};

}  // namespace asterism::swarm
