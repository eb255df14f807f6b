// The keys of a flow's map, format 1. Numbers have 64 bits in big-endian order. Pure.
#pragma once

#include "services/streams/catalog/schema.h"

namespace asterism::streams::layout {

inline Bytes numbered(Bytes key, uint64_t number) {
  ByteWriter(key).u64_be(number);
  return key;
}

/// proto::Head.
inline Bytes head() { return "h"; }
/// A pair list that is staged.
inline Bytes part(uint32_t number) { return numbered("t", number); }
/// proto::Writer.
inline Bytes writer(uint64_t process) { return numbered("w", process); }
/// proto::Progress. A store has it from before its first other key until after its last.
inline constexpr BytesView all_progress = "p";
inline Bytes progress(StoreId store) { return numbered(Bytes(all_progress), store); }
/// proto::SinkState.
inline Bytes sink(StoreId store) { return numbered("k", store); }

/// The prefix of all that follow.
inline Bytes data(StoreId store) { return numbered("d", store); }
/// Followed by the last row of a block: see row_blocks.h. They come before the store's other data.
inline Bytes blocks(StoreId store) { return data(store) + 'b'; }
/// Followed by the key of a row, and of an error: see row_list.h.
inline Bytes rows(StoreId store) { return data(store) + 'r'; }
inline Bytes errors(StoreId store) { return data(store) + 'e'; }
/// Followed by a row of late_columns(), likewise.
inline Bytes late(StoreId store) { return data(store) + 'l'; }
/// Followed by the keys of the operators' state.
inline Bytes state(StoreId store) { return data(store) + 's'; }
/// Followed by the number of a proto::Outgoing.
inline Bytes outbox(StoreId store) { return data(store) + 'o'; }
inline Bytes outgoing(StoreId store, uint64_t number) { return numbered(outbox(store), number); }

/// Followed by a change that waits for the end of a fill or a pass: see held_output.h.
inline Bytes held(StoreId store) { return data(store) + 'h'; }
/// Events that wait for a lookup: see step_lookups.h.
inline Bytes waiting(StoreId store, uint64_t number) { return numbered(data(store) + 'w', number); }
/// Followed by a sink's key with its size and by a row: the row's weight. Only with Sink.has_key_index.
inline Bytes key_index(StoreId store) { return data(store) + 'i'; }
/// Followed by the key of a row of another service: what the view has taken of that row (step_feeds.h).
inline Bytes mirror(StoreId store, size_t input) { return numbered(data(store) + 'm', input); }
/// Followed by a second and such a key: nothing. The row changes then.
inline Bytes expiries(StoreId store, size_t input) { return numbered(data(store) + 'x', input); }

/// None for a key that does not begin with data().
inline std::optional<StoreId> store_of_data(BytesView key) {
  ByteReader in(key);
  const bool is_data = in.raw(1) == "d";
  const StoreId store = in.u64_be();
  return is_data && !in.failed() ? std::optional(store) : std::nullopt;
}

/// Of the prefixes rows() and errors().
inline constexpr size_t row_prefix_bytes = 10;

}  // namespace asterism::streams::layout
