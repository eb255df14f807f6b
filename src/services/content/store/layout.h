// The keys of the group's map, and reading and writing its records. This is a stored format.
#pragma once

#include "engine/base/parse_proto.h"
#include "engine/storage/ordered_map.h"
#include "services/content/ipld/cid.h"
#include "services/content/store/index.pb.h"

namespace asterism::content {

/// A key is one of these and what the comment names. Numbers are u64, big-endian.
enum class KeyKind : char {
  block = 'b',         // hash: Block
  completed = 'c',     // number in the queue: a node that has become complete, and that others may wait for
  data = 'd',          // hash: the bytes of a block that is in no pack
  empty_pack = 'e',    // pack: no block lies in it
  stamp = 'f',         // Stamp.file: Stamp
  unheld = 'g',        // Block.touched_tick, Block.unheld_entry: touched_us and hash of a stored block without holders
  open_request = 'j',  // PinRequest.id: the request is neither pinned nor failed
  signing_key = 'k',   // name: Key
  links = 'l',         // node: Links
  totals = 'm',        // Totals
  pin = 'n',           // CID of version 1: Pin
  pack = 'p',          // pack: Pack
  request = 'q',       // PinRequest.id: PinRequest
  name = 'r',          // peer id: Name
  session = 's',       // session: Session
  stamp_of = 'u',      // hash, Stamp.file: the stamp leads to this block, or did so
  waiting = 'w',       // child node, parent node: the number of links, as long as the parent misses the child
};

inline Bytes key_of(KeyKind kind, BytesView rest = {}) { return static_cast<char>(kind) + Bytes(rest); }
Bytes key_of(KeyKind kind, uint64_t number, BytesView rest = {});

/// The CID of version 1; with the codec raw for all codecs that have no links.
Cid node_of(const Cid& cid);

/// False if the key is absent. Errors: corrupt, io.
Result<bool> read_record(const OrderedMap& map, BytesView key, google::protobuf::MessageLite& record);

using Pairs = std::vector<std::pair<Bytes, Bytes>>;
/// The first `max` keys that begin with the prefix, without it.
Result<Pairs> first_pairs(const OrderedMap& map, BytesView prefix, size_t max);

}  // namespace asterism::content
