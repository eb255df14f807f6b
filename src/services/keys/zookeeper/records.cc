#include "services/keys/zookeeper/records.h"

#include "services/keys/zookeeper/path.h"

namespace asterism::keys::zookeeper {

namespace key {

Bytes znode(BytesView path) {
  if (path == root_path) return "n";
  return children(parent_of(path)).from.append(name_of(path));
}

Bytes path_in_znode(BytesView key) {
  const size_t separator = key.find('\0');
  if (separator == BytesView::npos) return Bytes(root_path);
  Bytes path(key.substr(1, separator - 1));
  if (path != root_path) path += '/';
  return path.append(key.substr(separator + 1));
}

Range all_znodes() { return {.from = "n", .to = "o"}; }

Range children(BytesView path) {
  const Bytes stem = "n" + Bytes(path);
  return {.from = stem + '\0', .to = stem + '\1'};
}

Range below_children(BytesView path) {
  const Bytes stem = "n" + Bytes(path);
  return {.from = stem + '/', .to = stem + char{'/' + 1}};
}

Bytes data(BytesView path) { return "d" + Bytes(path); }

Bytes session(int64_t id) { return "s" + to_jute(id); }

int64_t id_in_session(BytesView key) { return JuteReader(key.substr(1)).take<int64_t>(); }

Range all_sessions() { return {.from = "s", .to = "t"}; }

Range ephemerals(int64_t session) {
  const Bytes stem = "e" + to_jute(session);
  return {.from = stem, .to = stem + '\xff'};
}

Bytes ephemeral_bytes(int64_t session) { return "w" + to_jute(session); }

}  // namespace key

Result<std::optional<proto::Znode>> find_znode(const OrderedMap& map, BytesView path) {
  if (!is_valid_path(path)) return std::nullopt;
  TRY(const std::optional<Bytes> stored, map.get(key::znode(path)));
  if (!stored) return std::nullopt;
  return parsed<proto::Znode>(*stored);
}

Result<Bytes> read_data(const OrderedMap& map, BytesView path) {
  TRY(std::optional<Bytes> stored, map.get(key::data(path)));
  return std::move(stored).value_or("");
}

Result<std::vector<Bytes>> ephemerals_of(const OrderedMap& map, int64_t session, BytesView prefix) {
  const key::Range range = key::ephemerals(session);
  std::vector<Bytes> paths;
  TRY_STATUS(map.scan(range.from + Bytes(prefix), range.to, [&](BytesView key, BytesView) {
    const BytesView path = key.substr(range.from.size());
    if (!path.starts_with(prefix)) return false;
    paths.emplace_back(path);
    return true;
  }));
  return paths;
}

Result<ZnodePage> read_page(const OrderedMap& map, const key::Range& range, size_t znodes_max) {
  ZnodePage page;
  bool is_whole = true;
  TRY_STATUS(map.scan(range.from, range.to, [&](BytesView key, BytesView value) {
    if (page.znodes.size() == znodes_max) {
      page.rest = key;
      return false;
    }
    proto::WholeZnode& found = page.znodes.emplace_back();
    found.set_path(key::path_in_znode(key));
    is_whole = found.mutable_znode()->ParseFromArray(value.data(), static_cast<int>(value.size()));
    return is_whole;
  }));
  if (!is_whole) return fail(ErrorCode::corrupt, "the znode {} is malformed", page.znodes.back().path());
  return page;
}

Stat stat_of(const proto::Znode& znode) {
  const uint32_t children_deleted = znode.children_created() - znode.children();
  return {.czxid = znode.created_zxid(),
          .mzxid = znode.modified_zxid(),
          .ctime = znode.created_ms(),
          .mtime = znode.modified_ms(),
          .version = static_cast<int32_t>(znode.version()),
          .cversion = static_cast<int32_t>(znode.children_created() + children_deleted),
          .aversion = static_cast<int32_t>(znode.acl_version()),
          .ephemeral_owner = znode.owner(),
          .data_length = static_cast<int32_t>(znode.data_bytes()),
          .num_children = static_cast<int32_t>(znode.children()),
          .pzxid = znode.children_zxid()};
}

}  // namespace asterism::keys::zookeeper
