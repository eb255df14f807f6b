#include "services/content/repository/holdings.h"

namespace asterism::content {

namespace {

Result<Pin> pin_of(BytesView record) {
  proto::Pin stored;
  TRY_STATUS(parse_into(record, stored));
  TRY(Cid cid, Cid::decode(stored.cid()));
  Pin pin{
      .cid = std::move(cid), .is_direct = stored.is_direct(), .name = stored.name(), .pinned = {stored.pinned_us()}};
  for (const std::string& owner : stored.owners())
    if (!owner.empty()) pin.owners.push_back(owner);
  return pin;
}

}  // namespace

Task<Result<std::optional<Pin>>> find_pin(Store& store, Cid cid) {
  CO_TRY(const std::optional<Bytes> record, co_await store.get(key_of(KeyKind::pin, cid.v1().bytes())));
  if (!record) co_return std::nullopt;
  co_return pin_of(*record);
}

Task<Result<std::vector<Pin>>> list_pins(Store& store, std::optional<Cid> after, uint32_t max) {
  CO_TRY(const Pairs pairs, co_await store.list(KeyKind::pin, after ? after->v1().bytes() + '\0' : "", max));
  std::vector<Pin> pins;
  for (const auto& [cid, record] : pairs) {
    CO_TRY(pins.emplace_back(), pin_of(record));
  }
  co_return pins;
}

Task<Result<std::optional<uint32_t>>> block_size(Store& store, Cid cid) {
  if (cid.hash.is_identity()) co_return static_cast<uint32_t>(cid.hash.digest.size());
  CO_TRY(const std::vector<proto::Located> located, co_await store.locate(std::vector{cid.hash.bytes()}, false));
  co_return located.at(0).is_stored() ? std::optional(located.at(0).bytes()) : std::nullopt;
}

Task<Result<std::vector<Multihash>>> list_blocks(Store& store, std::optional<Multihash> after) {
  std::vector<Multihash> hashes;
  // A page may hold only records that count the holders of absent blocks.
  for (Bytes from = after ? after->bytes() + '\0' : ""; hashes.empty();) {
    CO_TRY(const Pairs pairs, co_await store.list(KeyKind::block, from, page_items_max));
    if (pairs.empty()) break;
    for (const auto& [hash, record] : pairs) {
      proto::Block block;
      CO_TRY_STATUS(parse_into(record, block));
      ByteReader in(hash);
      if (block.is_stored()) hashes.push_back(Multihash::read(in));
    }
    from = pairs.back().first + '\0';
  }
  co_return hashes;
}

Task<Status> remove_block(Store& store, Cid cid) {
  proto::Command command;
  command.set_remove_block(cid.hash.bytes());
  CO_TRY_STATUS(co_await store.propose(std::move(command)));
  co_return Status();
}

Task<Result<proto::Totals>> read_totals(Store& store) {
  proto::Totals totals;
  CO_TRY_STATUS(co_await store.read(key_of(KeyKind::totals), totals));
  co_return totals;
}

}  // namespace asterism::content
