// Where the tree lies in its map: format 1 of docs/internals/zookeeper.md.
#pragma once

#include "engine/base/parse_proto.h"
#include "engine/storage/ordered_map.h"
#include "services/keys/zookeeper/wire.h"
#include "services/keys/zookeeper/zookeeper.pb.h"

namespace asterism::keys::zookeeper {

inline constexpr uint32_t tree_format = 1;

/// Paths must be valid.
namespace key {

/// The keys in [from, to).
struct Range {
  Bytes from, to;
};

inline constexpr BytesView head = "h";
/// A znode's children are adjacent, and follow it at some distance.
Bytes znode(BytesView path);
Bytes path_in_znode(BytesView key);
Range all_znodes();
/// `from` and a child's name is the child's key.
Range children(BytesView path);
/// Of a znode other than the root: its descendants but for its children.
Range below_children(BytesView path);
/// Absent for empty data.
Bytes data(BytesView path);
Bytes session(int64_t id);
int64_t id_in_session(BytesView key);
Range all_sessions();
/// `from` and the path of an ephemeral znode is a key without a value.
Range ephemerals(int64_t session);
/// A jute long: see ephemeral_bytes_max. Absent for 0.
Bytes ephemeral_bytes(int64_t session);

}  // namespace key

// Errors of these: corrupt, io.

/// None also for an invalid path.
Result<std::optional<proto::Znode>> find_znode(const OrderedMap& map, BytesView path);
/// Of a znode that exists.
Result<Bytes> read_data(const OrderedMap& map, BytesView path);
/// The paths of the session's ephemeral znodes that begin with the prefix.
Result<std::vector<Bytes>> ephemerals_of(const OrderedMap& map, int64_t session, BytesView prefix = {});

/// Znodes without their data, parents before children.
struct ZnodePage {
  std::vector<proto::WholeZnode> znodes{};
  Bytes rest{};  // the key at which the next page begins; empty at the end
};
Result<ZnodePage> read_page(const OrderedMap& map, const key::Range& range, size_t znodes_max);

Stat stat_of(const proto::Znode& znode);

}  // namespace asterism::keys::zookeeper
