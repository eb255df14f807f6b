#include "services/swarms/cluster/catalog_format.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/parse_as.h"
#include "services/swarms/wire/bencode.h"

namespace asterism::swarms {

namespace {

/// Commands, views and most records are bencoded dictionaries that have this number under the key `format`.
constexpr uint64_t catalog_format = 1;
constexpr size_t view_values_max = 4'000'000;
/// A client in RecentClients: its peer id, then the bytes uploaded and downloaded, big-endian.
constexpr size_t client_record_bytes = 20 + 8 + 8;
/// The first byte of a query. A decimal revision or a torrent's id follows.
constexpr char view_query = 'v', torrent_query = 'm';

/// The caller adds keys that sort after `format`, in order. `action` is empty unless the record is a command.
Bencoder begin_record(std::string_view action = "") {
  Bencoder out;
  out.dictionary();
  if (!action.empty()) out.text("do", action);
  out.number("format", catalog_format);
  return out;
}

Result<Bencoded> read_record(BytesView bytes) {
  TRY(Bencoded record, bdecode(bytes, view_values_max));
  if (record["format"].up_to(catalog_format) != catalog_format)
    return fail(ErrorCode::unsupported, "the catalog of torrents has the format of a later version");
  return record;
}

uint64_t amount_of(const Bencoded& value) { return value.up_to(catalog_amount_max).value_or(0); }
uint64_t capped(uint64_t amount) { return std::min(amount, catalog_amount_max); }

Bytes encode_stamps(const std::vector<uint64_t>& stamps) {
  Bytes bytes;
  for (const uint64_t stamp : stamps) ByteWriter(bytes).u64_be(stamp);
  return bytes;
}

std::vector<uint64_t> decode_stamps(BytesView bytes) {
  std::vector<uint64_t> stamps;
  for (ByteReader in(bytes); !in.at_end();) stamps.push_back(in.u64_be());
  return stamps;
}

CatalogEntry entry_in(const Bencoded& record) {
  return {.id = Bytes(record["id"].text),
          .owner = Bytes(record["owner"].text),
          .folder = Bytes(record["place"].text),
          .link = Bytes(record["link"].text),
          .only = record["only"].texts(),
          .upload_rate = amount_of(record["out_rate"]),
          .download_rate = amount_of(record["in_rate"]),
          .complete = record["has_all"].number != 0,
          .revision = amount_of(record["revision"]),
          .metainfo_bytes = amount_of(record["metainfo_bytes"]),
          .uses_own_trackers = record["uses_own_trackers"].number != 0,
          .repairs = record["repairs"].number != 0,
          .peers = record["peers"].texts()};
}

TrackerMember member_in(const Bencoded& record) {
  return {.name = Bytes(record["name"].text),
          .key = Bytes(record["key"].text),
          .uploaded = amount_of(record["sent"]),
          .downloaded = amount_of(record["received"])};
}

/// Visits a CatalogCommand, and leaves its dictionary open.
struct CommandEncoder {
  Bencoder out;

  void operator()(const command::AddTorrent& add) {
    ASSERT(add.id == add.entry.id);
    out = begin_record("add");
    out.text("id", add.id);
    out.text("stored", add.stored);
    out.text("torrent").raw(add.entry.encode());
  }
  void operator()(const command::CompleteTorrent& complete) {
    ASSERT(complete.revision);
    out = begin_record("complete");
    out.text("id", complete.id);
    out.number("revision", *complete.revision);
    out.text("stored", complete.stored);
  }
  void operator()(const command::RemoveTorrent& remove) {
    out = begin_record("remove");
    out.text("id", remove.id);
  }
  void operator()(const command::AddMember& add) {
    out = begin_record("add_member");
    out.text("key", add.key);
    out.text("name", add.name);
  }
  void operator()(const command::RemoveMember& remove) {
    ASSERT(remove.removes_clients);
    out = begin_record("remove_member");
    out.text("name", remove.name);
  }
  void operator()(const command::Allow& allow) {
    out = begin_record("allow");
    out.text("swarm", allow.swarm);
  }
  void operator()(const command::Disallow& disallow) {
    ASSERT(!disallow.removes_clients);
    out = begin_record("disallow");
    out.text("swarm", disallow.swarm);
  }
  void operator()(const command::Account& account) {
    out = begin_record("account");
    if (account.continues) out.number("goes_on", 1);
    out.text("name", account.member);
    out.text("peer", account.totals.peer_id);
    out.number("received", capped(account.totals.downloaded));
    out.number("sent", capped(account.totals.uploaded));
    out.text("swarm", account.torrent);
  }
  void operator()(const command::KeepFetch& keep) {
    out = begin_record("keep_fetch");
    out.texts("peers", keep.peers);
    out.number("revision", keep.revision);
    out.text("stored", keep.stored);
    out.text("swarm", keep.id);
  }
  void operator()(const command::Unknown&) { assertion_failed("a known command", __FILE__, __LINE__); }
};

CatalogCommand account_in(const Bencoded& record) {
  return command::Account{.member = Bytes(record["name"].text),
                          .torrent = Bytes(record["swarm"].text),
                          .totals = {.peer_id = Bytes(record["peer"].text),
                                     .uploaded = amount_of(record["sent"]),
                                     .downloaded = amount_of(record["received"])},
                          .continues = amount_of(record["goes_on"]) != 0};
}

CatalogCommand keep_fetch_in(const Bencoded& record) {
  return command::KeepFetch{.id = Bytes(record["swarm"].text),
                            .revision = amount_of(record["revision"]),
                            .peers = record["peers"].texts(),
                            .stored = Bytes(record["stored"].text)};
}

CatalogCommand torrent_command_in(const Bencoded& record, BytesView action) {
  const Bytes id(record["id"].text);
  const BytesView stored = record["stored"].text;
  if (action == "add")
    return command::AddTorrent{.id = id, .entry = entry_in(record["torrent"]), .stored = Bytes(stored)};
  if (action == "remove") return command::RemoveTorrent{.id = id};
  // Released versions take every other action for a completion, and replicas must agree with them.
  command::CompleteTorrent complete{.id = id, .stored = Bytes(stored)};
  if (action == "complete") complete.revision = amount_of(record["revision"]);
  return complete;
}

/// As in released versions, the key `name` decides whether a member or a torrent is meant, whatever the action says.
CatalogCommand tracker_command_in(const Bencoded& record, BytesView action) {
  const bool adds = action == "add_member" || action == "allow";
  const bool removes_clients = action == "remove_member";
  if (!adds && !removes_clients && action != "disallow") return command::Unknown{};
  if (record["name"]) {
    const std::string name(record["name"].text);
    if (adds) return command::AddMember{.name = name, .key = Bytes(record["key"].text)};
    return command::RemoveMember{.name = name, .removes_clients = removes_clients};
  }
  const Bytes swarm(record["swarm"].text);
  if (adds) return command::Allow{.swarm = swarm};
  return command::Disallow{.swarm = swarm, .removes_clients = removes_clients};
}

}  // namespace

command::AddTorrent command::AddTorrent::of(const CatalogEntry& entry, const StoredTorrent& stored) {
  return {.id = entry.id, .entry = entry, .stored = stored.metainfo.empty() ? Bytes() : stored.encode()};
}

Bytes encode_command(const CatalogCommand& command) {
  CommandEncoder encoder;
  std::visit(encoder, command);
  return encoder.out.end().take();
}

Result<CatalogCommand> decode_command(BytesView bytes) {
  TRY(const Bencoded record, read_record(bytes));
  const BytesView action = record["do"].text;
  if (action == "account") return account_in(record);
  if (record["id"]) return torrent_command_in(record, action);
  if (action == "keep_fetch") return keep_fetch_in(record);
  return tracker_command_in(record, action);
}

Bytes encode_query(const CatalogQuery& query) {
  if (const auto* torrent = std::get_if<query::Torrent>(&query)) return torrent_query + torrent->id;
  const std::optional<uint64_t> known = std::get<query::View>(query).known_revision;
  return view_query + (known ? std::to_string(*known) : "");
}

CatalogQuery decode_query(BytesView bytes) {
  if (bytes.starts_with(torrent_query)) return query::Torrent{.id = Bytes(bytes.substr(1))};
  if (!bytes.starts_with(view_query)) return query::View{};
  const query::View view{.known_revision = parse_as<uint64_t>(bytes.substr(1))};
  // A revision with leading zeros is malformed.
  return encode_query(view) == bytes ? view : query::View{};
}

Bytes CatalogEntry::encode() const {
  Bencoder out = begin_record();
  out.number("has_all", complete);
  out.text("id", id);
  out.number("in_rate", capped(download_rate));
  out.text("link", link);
  out.number("metainfo_bytes", metainfo_bytes);
  out.texts("only", only);
  out.number("out_rate", capped(upload_rate));
  out.text("owner", owner);
  if (!peers.empty()) out.texts("peers", peers);
  out.text("place", folder);
  if (repairs) out.number("repairs", 1);
  out.number("revision", revision);
  if (uses_own_trackers) out.number("uses_own_trackers", 1);
  return out.end().take();
}

Result<CatalogEntry> CatalogEntry::decode(BytesView stored) {
  TRY(const Bencoded record, read_record(stored));
  return entry_in(record);
}

std::optional<uint64_t> CatalogEntry::metainfo_bytes_in(BytesView stored) {
  const auto record = bdecode(stored, view_values_max);
  if (!record) return std::nullopt;
  return amount_of((*record)["metainfo_bytes"]);
}

Bytes StoredTorrent::encode() const {
  Bencoder out = begin_record();
  out.text("metainfo", metainfo);
  out.text("stamps", encode_stamps(stamps));
  if (!fetched_stamps.empty()) out.text("stamps_fetched", encode_stamps(fetched_stamps));
  return out.end().take();
}

Result<StoredTorrent> StoredTorrent::decode(BytesView stored) {
  TRY(const Bencoded record, read_record(stored));
  return StoredTorrent{.metainfo = Bytes(record["metainfo"].text),
                       .stamps = decode_stamps(record["stamps"].text),
                       .fetched_stamps = decode_stamps(record["stamps_fetched"].text)};
}

Bytes TrackerMember::encode() const {
  Bencoder out = begin_record();
  out.text("key", key);
  out.text("name", name);
  out.number("received", capped(downloaded));
  out.number("sent", capped(uploaded));
  return out.end().take();
}

Result<TrackerMember> TrackerMember::decode(BytesView stored) {
  TRY(const Bencoded record, read_record(stored));
  return member_in(record);
}

ClientTotals RecentClients::find(BytesView peer_id) const {
  ClientTotals found{.peer_id = Bytes(peer_id)};
  for (ByteReader all(stored); !all.at_end();) {
    const BytesView client = all.raw(client_record_bytes);
    if (!client.starts_with(peer_id)) continue;
    ByteReader totals(client.substr(peer_id.size()));
    found.uploaded = totals.u64_be();
    found.downloaded = totals.u64_be();
  }
  return found;
}

void RecentClients::put(const ClientTotals& latest) {
  Bytes kept = latest.peer_id;
  ByteWriter(kept).u64_be(latest.uploaded);
  ByteWriter(kept).u64_be(latest.downloaded);
  for (ByteReader all(stored); !all.at_end() && kept.size() < clients_max * client_record_bytes;) {
    const BytesView client = all.raw(client_record_bytes);
    if (!client.starts_with(latest.peer_id)) kept += client;
  }
  stored = std::move(kept);
}

Bytes CatalogRevision::encode() const { return std::to_string(number); }
CatalogRevision CatalogRevision::decode(BytesView stored) { return {.number = parse_as<uint64_t>(stored).value_or(0)}; }

namespace catalog_key {

Bytes revision() { return "r"; }
Bytes entry(BytesView id) { return "t" + Bytes(id); }
Bytes torrent(BytesView id) { return "m" + Bytes(id); }
Bytes member(BytesView name) { return "u" + Bytes(name); }
Bytes clients(BytesView member, BytesView torrent) { return "s" + Bytes(member) + "/" + Bytes(torrent); }
Bytes allowed(BytesView swarm) { return "a" + Bytes(swarm); }

}  // namespace catalog_key

Bytes StoredView::encode() const {
  Bencoder out = begin_record();
  out.texts("listed", allowed);
  out.text("members").list();
  for (const Bytes& member : members) out.raw(member);
  out.end();
  out.number("revision", revision);
  out.text("torrents").list();
  for (const Bytes& torrent : torrents) out.raw(torrent);
  out.end();
  return out.end().take();
}

Result<CatalogView> CatalogView::decode(BytesView outcome) {
  TRY(const Bencoded record, read_record(outcome));
  CatalogView view{.revision = amount_of(record["revision"])};
  for (const Bencoded& each : record["torrents"].items) view.torrents[Bytes(each["id"].text)] = entry_in(each);
  for (const Bencoded& each : record["members"].items) view.members.push_back(member_in(each));
  for (const Bencoded& each : record["listed"].items) view.allowed.emplace(each.text);
  return view;
}

}  // namespace asterism::swarms
