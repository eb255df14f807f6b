#include "swarm/catalog_machine.h"

namespace asterism::swarm {

// Keys: r the revision; t ID an entry; m ID its metainfo and stamps; u NAME a member; a SWARM an allowed torrent;
// s NAME / ID the latest totals of a member's clients.

constexpr size_t view_values_max = 4'000'000, clients_of_a_member_max = 8, client_record_bytes = 20 + 8 + 8;

static Bencoder begin_record(std::string_view action = "") {
  Bencoder out;
  out.dictionary();
  if (!action.empty()) out.text("do", action);
  out.number("format", CatalogMachine::format);
  return out;
}

static Result<Bencoded> read_record(BytesView bytes) {
  TRY(Bencoded record, bdecode(bytes, view_values_max));
  if (record["format"].up_to(CatalogMachine::format) != CatalogMachine::format)
    return fail(ErrorCode::unsupported, "the catalog of torrents has the format of a later version");
  return record;
}

static uint64_t amount_of(const Bencoded& value) { return value.up_to(INT64_MAX).value_or(0); }
static uint64_t capped(uint64_t amount) { return std::min<uint64_t>(amount, INT64_MAX); }

static Bytes encode_member(const TrackerMember& member) {
  Bencoder out = begin_record();
  out.text("key", member.key).text("name", member.name);
  return out.number("received", member.downloaded).number("sent", member.uploaded).end().take();
}

static TrackerMember decode_member(const Bencoded& value) {
  return {Bytes(value["name"].text), Bytes(value["key"].text), amount_of(value["sent"]), amount_of(value["received"])};
}

static Bytes encode_stamps(const std::vector<uint64_t>& stamps) {
  Bytes bytes;
  for (const uint64_t stamp : stamps) ByteWriter(bytes).u64_be(stamp);
  return bytes;
}

static std::vector<uint64_t> decode_stamps(BytesView bytes) {
  std::vector<uint64_t> stamps;
  for (ByteReader in(bytes); !in.at_end();) stamps.push_back(in.u64_be());
  return stamps;
}

static Bytes encode_stored(const StoredTorrent& stored) {
  Bencoder out = begin_record();
  out.text("metainfo", stored.metainfo).text("stamps", encode_stamps(stored.stamps));
  if (!stored.fetched_stamps.empty()) out.text("stamps_fetched", encode_stamps(stored.fetched_stamps));
  return out.end().take();
}

Bytes CatalogEntry::encode() const {
  Bencoder out = begin_record();
  out.number("has_all", complete).text("id", id).number("in_rate", capped(download_rate)).text("link", link);
  out.number("metainfo_bytes", metainfo_bytes).texts("only", only).number("out_rate", capped(upload_rate));
  return out.text("owner", owner).text("place", folder).number("revision", revision).end().take();
}

CatalogEntry CatalogEntry::decode(const Bencoded& value) {
  return {.id = Bytes(value["id"].text),
          .owner = Bytes(value["owner"].text),
          .folder = Bytes(value["place"].text),
          .link = Bytes(value["link"].text),
          .only = value["only"].texts(),
          .upload_rate = amount_of(value["out_rate"]),
          .download_rate = amount_of(value["in_rate"]),
          .complete = value["has_all"].number != 0,
          .revision = amount_of(value["revision"]),
          .metainfo_bytes = amount_of(value["metainfo_bytes"])};
}

Bytes CatalogMachine::add(const CatalogEntry& entry, const StoredTorrent& stored) {
  Bencoder out = begin_record("add");
  out.text("id", entry.id).text("stored", stored.metainfo.empty() ? Bytes() : encode_stored(stored));
  return out.text("torrent").raw(entry.encode()).end().take();
}

Bytes CatalogMachine::complete(const CatalogEntry& entry, const StoredTorrent& stored) {
  Bencoder out = begin_record("complete");
  out.text("id", entry.id).number("revision", entry.revision);
  return out.text("stored", encode_stored(stored)).end().take();
}

Bytes CatalogMachine::remove(BytesView id) { return begin_record("remove").text("id", id).end().take(); }

Bytes CatalogMachine::add_member(BytesView name, BytesView key) {
  return begin_record("add_member").text("key", key).text("name", name).end().take();
}

Bytes CatalogMachine::remove_member(BytesView name) {
  return begin_record("remove_member").text("name", name).end().take();
}

Bytes CatalogMachine::allow(BytesView swarm, bool allowed) {
  return begin_record(allowed ? "allow" : "disallow").text("swarm", swarm).end().take();
}

Bytes CatalogMachine::account(BytesView name, BytesView torrent, BytesView peer_id, uint64_t uploaded,
                              uint64_t downloaded) {
  Bencoder out = begin_record("account");
  out.text("name", name).text("peer", peer_id).number("received", capped(downloaded));
  return out.number("sent", capped(uploaded)).text("swarm", torrent).end().take();
}

Status CatalogMachine::scan(std::string_view prefix, const std::function<void(BytesView, BytesView)>& visit) const {
  Bytes end(prefix);
  ++end.back();
  return map_.scan(prefix, end, [&](BytesView key, BytesView value) {
    visit(key, value);
    return true;
  });
}

Result<uint64_t> CatalogMachine::revision() const {
  TRY(const auto stored, map_.get("r"));
  return parse_decimal(stored.value_or("")).value_or(0);
}

Result<CatalogMachine::Changes> CatalogMachine::put_torrent(CatalogEntry entry, BytesView stored) const {
  entry.metainfo_bytes = stored.size();
  uint64_t torrents = 1, bytes = stored.size();
  TRY_STATUS(scan("t", [&](BytesView key, BytesView value) {
    const auto other = bdecode(value, view_values_max);
    if (!other || key.substr(1) == entry.id) return;
    ++torrents;
    bytes += amount_of((*other)["metainfo_bytes"]);
  }));
  if (torrents > torrents_max || bytes > metainfo_bytes_max)
    return fail(ErrorCode::too_large, "a cluster holds 1,000 torrents with 64 MiB of metainfo: stop one first");
  Bytes encoded = entry.encode();
  if (encoded.size() > entry_bytes_max)
    return fail(ErrorCode::too_large, "the link and the chosen paths of a torrent have at most 32 KiB together");
  return Changes{{"t" + entry.id, std::move(encoded)},
                 {"m" + entry.id, stored.empty() ? std::nullopt : std::optional<Bytes>(stored)}};
}

Result<CatalogMachine::Changes> CatalogMachine::change_torrent(const Bencoded& command, uint64_t next_revision) const {
  const BytesView action = command["do"].text;
  const Bytes id(command["id"].text);
  TRY(const auto before, map_.get("t" + id));
  CatalogEntry old;
  if (before) {
    TRY(const Bencoded record, read_record(*before));
    old = CatalogEntry::decode(record);
  }
  if (action == "add") {
    CatalogEntry entry = CatalogEntry::decode(command["torrent"]);
    if (before && (old.owner != entry.owner || old.folder != entry.folder))
      return fail(ErrorCode::already_exists, "the cluster has this torrent for another user or folder: stop it first");
    entry.revision = next_revision;
    return put_torrent(std::move(entry), command["stored"].text);
  }
  if (!before || (action == "complete" && old.revision != amount_of(command["revision"])))
    return fail(ErrorCode::not_found, "the cluster has no such torrent");
  if (action == "remove") return Changes{{"t" + id, std::nullopt}, {"m" + id, std::nullopt}};
  old.complete = true;
  return put_torrent(std::move(old), command["stored"].text);
}

Result<CatalogMachine::Changes> CatalogMachine::change_access(const Bencoded& command) const {
  const BytesView action = command["do"].text;
  const Bytes name(command["name"].text), key = command["name"] ? "u" + name : "a" + Bytes(command["swarm"].text);
  TRY(const auto before, map_.get(key));
  if (action == "add_member" || action == "allow") {
    if (before && command["name"]) return fail(ErrorCode::already_exists, "the tracker has this member already");
    size_t count = 0;
    TRY_STATUS(scan(key.substr(0, 1), [&](BytesView, BytesView) { ++count; }));
    if (!before && count >= (command["name"] ? members_max : allowed_max))
      return fail(ErrorCode::too_large, "the tracker has at most 10,000 members and 10,000 allowed torrents");
    return Changes{{key, command["name"] ? encode_member({name, Bytes(command["key"].text)}) : Bytes()}};
  }
  if (action != "remove_member" && action != "disallow")
    return fail(ErrorCode::unsupported, "unknown command to the catalog of torrents");
  if (!before) return fail(ErrorCode::not_found, "the tracker has no such {}", name.empty() ? "torrent" : "member");
  Changes changes{{key, std::nullopt}};
  if (action == "remove_member")
    TRY_STATUS(scan("s" + name + "/", [&](BytesView each, BytesView) { changes.push_back({Bytes(each), {}}); }));
  return changes;
}

Result<CatalogMachine::Changes> CatalogMachine::count_transfer(const Bencoded& command) const {
  const Bytes name(command["name"].text), key = "s" + name + "/" + Bytes(command["swarm"].text);
  TRY(const auto stored, map_.get("u" + name));
  if (!stored) return fail(ErrorCode::not_found, "the tracker has no such member");
  TRY(const Bencoded record, read_record(*stored));
  TRY(const auto clients, map_.get(key));
  const uint64_t sent = amount_of(command["sent"]), received = amount_of(command["received"]);
  Bytes latest(command["peer"].text);
  ByteWriter(latest).u64_be(sent);
  ByteWriter(latest).u64_be(received);
  uint64_t sent_before = 0, received_before = 0;
  for (ByteReader all(clients ? BytesView(*clients) : BytesView()); !all.at_end();) {
    ByteReader client(all.raw(client_record_bytes));
    if (!client.rest().starts_with(command["peer"].text)) {
      if (latest.size() < clients_of_a_member_max * client_record_bytes) latest += client.rest();
      continue;
    }
    client.raw(command["peer"].text.size());
    sent_before = client.u64_be();
    received_before = client.u64_be();
  }
  // Totals that have fallen are those of a client that has started again.
  if (sent < sent_before || received < received_before) sent_before = received_before = 0;
  TrackerMember member = decode_member(record);
  member.uploaded = capped(member.uploaded + (sent - sent_before));
  member.downloaded = capped(member.downloaded + (received - received_before));
  return Changes{{"u" + name, encode_member(member)}, {key, std::move(latest)}};
}

Result<Bytes> CatalogMachine::take(const raft::Entry&, BytesView bytes) {
  TRY(const Bencoded command, read_record(bytes));
  TRY(const uint64_t before, revision());
  const bool counts = command["do"].text == "account";
  TRY(Changes changes, counts          ? count_transfer(command)
                       : command["id"] ? change_torrent(command, before + 1)
                                       : change_access(command));
  if (!counts) changes.push_back({"r", std::to_string(before + 1)});
  TRY_STATUS(map_.apply(changes));
  return Bytes();
}

Bytes CatalogMachine::ask_view(std::optional<uint64_t> known) { return "v" + (known ? std::to_string(*known) : ""); }
Bytes CatalogMachine::ask_torrent(BytesView id) { return "m" + Bytes(id); }

Result<Bytes> CatalogMachine::answer(BytesView question) const {
  if (question.starts_with('m')) {
    TRY(auto stored, map_.get(question));
    if (!stored) return fail(ErrorCode::not_found, "the cluster does not have the metainfo of this torrent");
    return std::move(*stored);
  }
  TRY(const uint64_t present, revision());
  if (question == ask_view(present)) return Bytes();
  Bencoder out = begin_record();
  out.text("listed").list();
  TRY_STATUS(scan("a", [&](BytesView key, BytesView) { out.text(key.substr(1)); }));
  out.end().text("members").list();
  TRY_STATUS(scan("u", [&](BytesView, BytesView value) { out.raw(value); }));
  out.end().number("revision", present).text("torrents").list();
  TRY_STATUS(scan("t", [&](BytesView, BytesView value) { out.raw(value); }));
  return out.end().end().take();
}

Result<CatalogView> CatalogMachine::read_view(BytesView answer) {
  TRY(const Bencoded all, read_record(answer));
  CatalogView view;
  view.revision = amount_of(all["revision"]);
  for (const Bencoded& each : all["torrents"].items) view.torrents[Bytes(each["id"].text)] = CatalogEntry::decode(each);
  for (const Bencoded& each : all["members"].items) view.members.push_back(decode_member(each));
  for (const Bencoded& each : all["listed"].items) view.allowed.emplace(each.text);
  return view;
}

Result<StoredTorrent> CatalogMachine::read_torrent(BytesView answer) {
  TRY(const Bencoded record, read_record(answer));
  return StoredTorrent{.metainfo = Bytes(record["metainfo"].text),
                       .stamps = decode_stamps(record["stamps"].text),
                       .fetched_stamps = decode_stamps(record["stamps_fetched"].text)};
}

}  // namespace asterism::swarm
