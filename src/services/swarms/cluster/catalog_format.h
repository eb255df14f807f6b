// The commands, queries, outcomes and stored records of the catalog of torrents, and their encodings. Pure.
//
// The encodings are released: nodes of different versions exchange them, and replay them from one log. Decoders ignore
// unknown keys. A field that is missing or has another type reads as 0 or as empty, unless it says otherwise. Errors of
// all decoders: corrupt, too_large, unsupported (a later format).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::swarms {

/// The largest amount that the catalog stores. Larger rates and totals are stored as this.
inline constexpr uint64_t catalog_amount_max = INT64_MAX;

/// A torrent of the cluster, without its metainfo.
struct CatalogEntry {
  Bytes id{};                       // Magnet::id() of the link
  std::string owner{};              // the user whose permissions count
  std::string folder{};             // the directory that holds the content
  std::string link{};               // a magnet link
  std::vector<std::string> only{};  // the chosen paths; empty: all files
  uint64_t upload_rate = 0;         // a limit in bytes a second; 0: none
  uint64_t download_rate = 0;       // a limit in bytes a second; 0: none
  bool complete = false;            // whether the folder has all chosen files
  uint64_t revision = 0;            // set by the machine: the catalog's revision when the torrent was last added
  uint64_t metainfo_bytes = 0;      // set by the machine: the size of the StoredTorrent; 0 while only the link is known
  // The fields below are encoded only if they are set.
  bool uses_own_trackers = false;    // the cluster's present trackers come before those of `link`
  bool repairs = false;              // the fetch overwrites what differs in existing files
  std::vector<std::string> peers{};  // set by command::KeepFetch: compact addresses of the fetch's latest peers

  Bytes encode() const;
  static Result<CatalogEntry> decode(BytesView stored);
  /// Reads that field alone, from a record of any format. Nothing if the record is not bencoded.
  static std::optional<uint64_t> metainfo_bytes_in(BytesView stored);
};

/// The large part of a torrent, which views leave out.
struct StoredTorrent {
  Bytes metainfo{};  // the .torrent file
  /// The stamp of each file when the torrent was created from it. Such files are served without a check.
  std::vector<uint64_t> stamps{};
  /// The stamp of each file when the fetch ended; 0 for a file that was not chosen. Earlier releases stored none.
  std::vector<uint64_t> fetched_stamps{};

  Bytes encode() const;
  static Result<StoredTorrent> decode(BytesView stored);
};

struct TrackerMember {
  std::string name{};
  std::string key{};        // the secret in the member's announce URLs
  uint64_t uploaded = 0;    // bytes, by all clients of the member in all torrents
  uint64_t downloaded = 0;  // likewise

  Bytes encode() const;
  static Result<TrackerMember> decode(BytesView stored);
};

/// What one client of a member has announced for one torrent.
struct ClientTotals {
  Bytes peer_id{};          // 20 bytes
  uint64_t uploaded = 0;    // bytes since the client started
  uint64_t downloaded = 0;  // likewise
};

/// The latest totals of a member's clients in one torrent, the most recent client first.
struct RecentClients {
  static constexpr size_t clients_max = 8;

  Bytes stored{};

  /// The totals are 0 for an unknown client.
  ClientTotals find(BytesView peer_id) const;
  /// Replaces the client's totals. A client over the limit evicts the least recent one.
  void put(const ClientTotals& latest);
};

/// Rises with each accepted command but command::Account.
struct CatalogRevision {
  uint64_t number = 0;

  Bytes encode() const;
  static CatalogRevision decode(BytesView stored);
};

/// The keys of the catalog's map. With an empty last argument, a function returns the prefix of all its keys.
namespace catalog_key {

/// Holds the CatalogRevision.
Bytes revision();
/// Holds a CatalogEntry.
Bytes entry(BytesView id);
/// Holds a StoredTorrent.
Bytes torrent(BytesView id);
/// Holds a TrackerMember.
Bytes member(BytesView name);
/// Holds RecentClients.
Bytes clients(BytesView member, BytesView torrent);
/// Has an empty value, and puts the torrent on the tracker's allow-list.
Bytes allowed(BytesView swarm);

}  // namespace catalog_key

/// The outcome of an accepted command is empty.
namespace command {

/// Adds a torrent, or replaces the same owner's torrent in the same folder, with its metainfo. Errors: already_exists,
/// too_large.
struct AddTorrent {
  Bytes id{};  // of the torrent that may be replaced; entry.id unless the command is malformed
  CatalogEntry entry{};
  /// An encoded StoredTorrent; empty while only the link is known. Replicas store it unread, with keys they don't know.
  Bytes stored{};

  static AddTorrent of(const CatalogEntry& entry, const StoredTorrent& stored);
};

/// A fetch has ended. Errors: not_found (the torrent was removed or added again), too_large.
struct CompleteTorrent {
  Bytes id{};
  /// Of the entry that was fetched. None matches any: an unknown command that names a torrent is decoded so.
  std::optional<uint64_t> revision{};
  Bytes stored{};  // as in AddTorrent
};

/// Stores what a running fetch has learned. Errors: not_found (the torrent was removed,
/// added again or completed), too_large.
struct KeepFetch {
  Bytes id{};
  uint64_t revision = 0;             // of the entry that is fetched
  std::vector<std::string> peers{};  // see CatalogEntry
  Bytes stored{};                    // as in AddTorrent; if it is empty, the torrent keeps what it has
};

/// Errors: not_found.
struct RemoveTorrent {
  Bytes id{};
};

/// Errors: already_exists, too_large.
struct AddMember {
  std::string name{};
  std::string key{};  // see TrackerMember
};

/// Errors: not_found.
struct RemoveMember {
  std::string name{};
  bool removes_clients = true;  // false only in a malformed command
};

/// Puts a torrent on the tracker's allow-list. Errors: too_large.
struct Allow {
  Bytes swarm{};  // the torrent's hash
};

/// Errors: not_found.
struct Disallow {
  Bytes swarm{};                 // the torrent's hash
  bool removes_clients = false;  // of the member with the empty name; true only in a malformed command
};

/// Adds the growth of a client's totals to its member's, so that a repeated announce counts once. Errors: not_found.
struct Account {
  std::string member{};
  Bytes torrent{};  // the id of a torrent of the cluster, or else the announced hash
  ClientTotals totals{};
  /// The client has not started anew, so lower totals are those of a late announce.
  bool continues = false;
};

/// A command that this version lacks. It is decoded and rejected, and must not be encoded.
struct Unknown {};

}  // namespace command

namespace query {

/// Outcome: CatalogView, or no bytes if the catalog still has the known revision.
struct View {
  std::optional<uint64_t> known_revision{};
};

/// Outcome: StoredTorrent. Errors: not_found.
struct Torrent {
  Bytes id{};
};

}  // namespace query

using CatalogCommand = std::variant<command::AddTorrent, command::CompleteTorrent, command::RemoveTorrent,
                                    command::AddMember, command::RemoveMember, command::Allow, command::Disallow,
                                    command::Account, command::KeepFetch, command::Unknown>;
using CatalogQuery = std::variant<query::View, query::Torrent>;

/// The fields that only malformed commands set must have their defaults.
Bytes encode_command(const CatalogCommand& command);
Result<CatalogCommand> decode_command(BytesView bytes);
Bytes encode_query(const CatalogQuery& query);
/// A malformed query asks for the whole view.
CatalogQuery decode_query(BytesView bytes);

/// The whole catalog but the StoredTorrents and the RecentClients.
struct CatalogView {
  uint64_t revision = 0;                     // see CatalogRevision
  std::map<Bytes, CatalogEntry> torrents{};  // by id
  std::vector<TrackerMember> members{};      // sorted by name
  std::set<Bytes> allowed{};                 // the hashes on the tracker's allow-list

  static Result<CatalogView> decode(BytesView outcome);
};

/// A CatalogView as the leader sends it: the records are passed on as they are stored.
struct StoredView {
  uint64_t revision = 0;
  std::vector<Bytes> torrents{};  // encoded CatalogEntries
  std::vector<Bytes> members{};   // encoded TrackerMembers
  std::vector<Bytes> allowed{};

  Bytes encode() const;
};

}  // namespace asterism::swarms
