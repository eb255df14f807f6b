#include "services/keys/zookeeper/draft.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/work.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"

namespace asterism::keys::zookeeper {

constexpr uint64_t draft_get_work = 5;

Draft::Draft(const OrderedMap& map, const proto::Head& head, int64_t now_ms)
    : map_(map), now_ms_(now_ms), effects_{.head = head} {
  effects_.head.set_zxid(head.zxid() + 1);
}

Result<std::optional<Bytes>> Draft::get(BytesView key) const {
  spend_work(draft_get_work);
  const auto changed = effects_.records.find(key);
  if (changed != effects_.records.end()) return changed->second;
  return map_.get(key);
}

Result<std::optional<proto::Znode>> Draft::find(BytesView path) const {
  if (!is_valid_path(path)) return std::nullopt;
  TRY(const std::optional<Bytes> stored, get(key::znode(path)));
  if (!stored) return std::nullopt;
  return parsed<proto::Znode>(*stored);
}

Result<int64_t> Draft::ephemeral_bytes(int64_t session) const {
  TRY(const std::optional<Bytes> stored, get(key::ephemeral_bytes(session)));
  return stored ? JuteReader(*stored).take<int64_t>() : 0;
}

Status Draft::create(BytesView path, proto::Znode& znode, std::optional<BytesView> data, proto::Znode parent) {
  ASSERT(parent.owner() == 0);
  znode.set_created_zxid(zxid());
  znode.set_modified_zxid(zxid());
  znode.set_children_zxid(zxid());
  znode.set_created_ms(now_ms_);
  znode.set_modified_ms(now_ms_);
  znode.set_has_null_data(!data);
  znode.set_data_bytes(static_cast<uint32_t>(data.value_or("").size()));
  put(path, znode);
  if (znode.data_bytes() > 0) put_data(path, *data);
  if (znode.owner() != 0) TRY_STATUS(index_ephemeral(path, znode.owner(), true));
  schedule_reaping(path, znode);
  head().set_znodes(head().znodes() + 1);

  parent.set_children(parent.children() + 1);
  parent.set_children_created(parent.children_created() + 1);
  parent.set_children_zxid(zxid());
  put(parent_of(path), parent);
  note(EventType::created, path, znode);
  note(EventType::children_changed, parent_of(path), parent);
  return {};
}

Status Draft::remove(BytesView path, const proto::Znode& znode) {
  ASSERT(znode.children() == 0 && !is_built_in(path));
  TRY(std::optional<proto::Znode> parent, find(parent_of(path)));
  if (!parent) return fail(ErrorCode::corrupt, "the znode {} has no parent", path);
  effects_.records[key::znode(path)] = std::nullopt;
  if (znode.data_bytes() > 0) put_data(path, "");
  if (znode.owner() != 0) TRY_STATUS(index_ephemeral(path, znode.owner(), false));
  if (znode.is_container() || znode.ttl_ms() > 0) effects_.reap_at_ms[Bytes(path)] = std::nullopt;
  head().set_znodes(head().znodes() - 1);

  parent->set_children(parent->children() - 1);
  parent->set_children_zxid(zxid());
  put(parent_of(path), *parent);
  schedule_reaping(parent_of(path), *parent);
  note(EventType::deleted, path, znode);
  note(EventType::children_changed, parent_of(path), *parent);
  return {};
}

Status Draft::remove_ephemerals(int64_t session) {
  ASSERT(effects_.records.empty());
  TRY(const std::vector<Bytes> paths, ephemerals_of(map_, session));
  if (paths.empty()) return {};
  const Bytes index = key::ephemerals(session).from;
  for (const Bytes& path : paths) {
    effects_.records.emplace_hint(effects_.records.end(), index + path, std::nullopt);
    spend_work(1);
  }
  for (auto first = paths.begin(); first != paths.end();) {
    const BytesView parent = parent_of(*first);
    const auto end = std::find_if(first, paths.end(), [&](BytesView path) { return parent_of(path) != parent; });
    TRY_STATUS(remove_ephemeral_siblings({first, end}));
    first = end;
  }
  effects_.records[key::ephemeral_bytes(session)] = std::nullopt;
  head().set_ephemerals(head().ephemerals() - paths.size());
  head().set_znodes(head().znodes() - paths.size());
  return {};
}

/// Visits the records of these children of `parent` in order, until one is missing.
static Status visit_siblings(const OrderedMap& map, const proto::Znode& parent, std::span<const Bytes> paths,
                             const OrderedMap::Visit& visit) {
  // A step of a scan costs a small part of a lookup.
  constexpr size_t scanned_paths_min = 64, children_per_path_max = 16;
  if (paths.size() >= scanned_paths_min && parent.children() <= paths.size() * children_per_path_max) {
    const key::Range children = key::children(parent_of(paths.front()));
    return map.scan(key::znode(paths.front()), children.to, [&](BytesView record, BytesView stored) {
      if (record.substr(children.from.size()) != name_of(paths.front())) return true;
      paths = paths.subspan(1);
      return visit(record, stored) && !paths.empty();
    });
  }
  for (const Bytes& path : paths) {
    const Bytes record = key::znode(path);
    TRY(const std::optional<Bytes> stored, map.get(record));
    if (!stored || !visit(record, *stored)) break;
  }
  return {};
}

/// The parent is read and written once. Ephemeral znodes have neither children nor timers.
Status Draft::remove_ephemeral_siblings(std::span<const Bytes> paths) {
  const BytesView parent_path = parent_of(paths.front());
  TRY(std::optional<proto::Znode> parent, find(parent_path));
  if (!parent) return fail(ErrorCode::corrupt, "the znode {} has no parent", paths.front());
  auto behind = effects_.records.end();
  auto path = paths.begin();
  proto::Znode znode;
  const auto remove_next = [&](BytesView record, BytesView stored) {
    if (!znode.ParseFromArray(stored.data(), static_cast<int>(stored.size()))) return false;
    behind = std::next(effects_.records.emplace_hint(behind, record, std::nullopt));
    if (znode.data_bytes() > 0) put_data(*path, "");
    note(EventType::deleted, *path++, znode);
    note(EventType::children_changed, parent_path, *parent);
    return true;
  };
  TRY_STATUS(visit_siblings(map_, *parent, paths, remove_next));
  if (path != paths.end()) return fail(ErrorCode::corrupt, "the ephemeral znode {} is missing or malformed", *path);
  parent->set_children(parent->children() - static_cast<uint32_t>(paths.size()));
  parent->set_children_zxid(zxid());
  put(parent_path, *parent);
  schedule_reaping(parent_path, *parent);
  return {};
}

void Draft::set_data(BytesView path, proto::Znode& znode, std::optional<BytesView> data) {
  znode.set_version(znode.version() + 1);
  znode.set_modified_zxid(zxid());
  znode.set_modified_ms(now_ms_);
  znode.set_has_null_data(!data);
  znode.set_data_bytes(static_cast<uint32_t>(data.value_or("").size()));
  put(path, znode);
  put_data(path, data.value_or(""));
  note(EventType::data_changed, path, znode);
}

void Draft::set_acl(BytesView path, proto::Znode& znode, Bytes acl) {
  znode.set_acl_version(znode.acl_version() + 1);
  znode.set_acl(std::move(acl));
  put(path, znode);
}

Status Draft::restore(const proto::WholeZnode& saved) {
  const BytesView path = saved.path();
  proto::Znode znode = saved.znode();
  const int64_t saved_zxid = std::max(znode.modified_zxid(), znode.children_zxid());
  const bool has_sane_numbers = saved_zxid < INT64_MAX / 2 && znode.ttl_ms() <= ttl_ms_max &&
                                znode.modified_ms() >= 0 && znode.modified_ms() < INT64_MAX / 2000;
  if (!is_valid_path(path) || znode.owner() != 0 || znode.data_bytes() != saved.data().size() || !has_sane_numbers)
    return fail(ErrorCode::invalid_argument, "the saved znode {} is malformed", path);
  TRY(const std::optional<proto::Znode> existing, find(path));
  if (existing && !is_built_in(path)) return fail(ErrorCode::already_exists, "the znode {} exists already", path);
  // Clients use zxids as fencing tokens, so later ones must exceed the saved ones.
  head().set_zxid(std::max(zxid(), saved_zxid));
  znode.set_children(existing ? existing->children() : 0);
  put(path, znode);
  put_data(path, saved.data());
  note(existing ? EventType::data_changed : EventType::created, path, znode);
  if (existing) return {};

  TRY(std::optional<proto::Znode> parent, find(parent_of(path)));
  if (!parent || parent->owner() != 0)
    return fail(ErrorCode::invalid_argument, "the saved znode {} has no persistent parent", path);
  parent->set_children(parent->children() + 1);
  put(parent_of(path), *parent);
  note(EventType::children_changed, parent_of(path), *parent);
  head().set_znodes(head().znodes() + 1);
  return {};
}

void Draft::schedule_reaping(BytesView path, const proto::Znode& znode) {
  if (znode.children() > 0) return;
  if (znode.ttl_ms() > 0) effects_.reap_at_ms[Bytes(path)] = znode.modified_ms() + znode.ttl_ms();
  if (znode.is_container() && znode.children_created() > 0)
    effects_.reap_at_ms[Bytes(path)] = now_ms_ + container_grace_ms;
}

void Draft::put_session(int64_t id, const proto::Session* session) {
  std::optional<Bytes>& record = effects_.records[key::session(id)];
  record = session != nullptr ? std::optional(session->SerializeAsString()) : std::nullopt;
}

void Draft::put(BytesView path, const proto::Znode& znode) {
  effects_.records[key::znode(path)] = znode.SerializeAsString();
}

void Draft::put_data(BytesView path, BytesView data) {
  effects_.records[key::data(path)] = data.empty() ? std::nullopt : std::optional<Bytes>(data);
}

Status Draft::index_ephemeral(BytesView path, int64_t session, bool exists) {
  const int64_t sign = exists ? 1 : -1;
  TRY(int64_t bytes, ephemeral_bytes(session));
  bytes += sign * static_cast<int64_t>(path.size() + ephemeral_overhead_bytes);
  effects_.records[key::ephemeral_bytes(session)] = bytes > 0 ? std::optional(to_jute(bytes)) : std::nullopt;
  effects_.records[key::ephemerals(session).from.append(path)] = exists ? std::optional(Bytes()) : std::nullopt;
  head().set_ephemerals(head().ephemerals() + sign);
  return {};
}

void Draft::note(EventType type, BytesView path, const proto::Znode& znode) {
  if (effects_.changes.has_forgotten(zxid())) return;
  proto::Change change;
  change.set_zxid(zxid());
  change.set_type(std::to_underlying(type));
  change.set_path(Bytes(path));
  change.set_acl(znode.acl());
  effects_.changes.add(std::move(change));
}

}  // namespace asterism::keys::zookeeper
