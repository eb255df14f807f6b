#include "services/content/store/packs.h"

#include "services/content/store/block_writer.h"

namespace asterism::content {
namespace {

constexpr size_t open_packs_max = 4;
constexpr uint32_t scanned_records_at_once = 1000;
constexpr size_t sorted_blocks_max = 50'000;  // each takes about 200 bytes

struct PackedBlock {
  Bytes hash;
  proto::Place place;
  uint32_t bytes = 0;
};

size_t bytes_in_pack(const proto::Place& place, size_t block_bytes) {
  return block_bytes - place.prefix().size() - place.suffix().size();
}

/// The packed blocks among the next records. `from` is none at the end.
Task<Result<std::vector<PackedBlock>>> scan_packed(Store& store, std::optional<Bytes>& from) {
  CO_TRY(const Pairs records, co_await store.list(KeyKind::block, *from, scanned_records_at_once));
  from = records.size() < scanned_records_at_once ? std::nullopt : std::optional(records.back().first + '\0');
  std::vector<PackedBlock> packed;
  for (const auto& [hash, record] : records) {
    proto::Block block;
    CO_TRY_STATUS(parse_into(record, block));
    if (block.has_place()) packed.push_back({.hash = hash, .place = block.place(), .bytes = block.bytes()});
  }
  co_return packed;
}

Task<Result<std::set<uint64_t>>> find_sparse_packs(Store& store) {
  CO_TRY(auto sizes, co_await store.pack_sizes());
  std::map<uint64_t, uint64_t> used;
  for (std::optional<Bytes> from = ""; from && !sizes.empty();) {
    CO_TRY(const auto blocks, co_await scan_packed(store, from));
    for (const PackedBlock& block : blocks) used[block.place.pack()] += bytes_in_pack(block.place, block.bytes);
  }
  std::set<uint64_t> sparse;
  for (const auto& [id, bytes] : used) {
    if (bytes >= sizes[id] / 5 * 4) continue;
    proto::Pack pack;
    CO_TRY_STATUS(co_await store.read(key_of(KeyKind::pack, id), pack));
    CO_TRY(const auto session, co_await store.get(key_of(KeyKind::session, pack.session())));
    if (!session) sparse.insert(id);  // otherwise its writer may put more blocks into it
  }
  co_return sparse;
}

/// In the order of their places, so that the leaves of a file stay neighbours.
Task<Status> move_blocks(Store& store, std::vector<PackedBlock> blocks) {
  std::ranges::sort(blocks, {},
                    [](const PackedBlock& each) { return std::pair(each.place.pack(), each.place.offset()); });
  PackReader reader(store);
  BlockWriter writer(store);
  for (PackedBlock& block : blocks) {
    Result<Bytes> packed = co_await reader.read(block.place, block.bytes);
    if (!packed && packed.error().code == ErrorCode::not_found) continue;  // another collector has emptied the pack
    CO_TRY_STATUS(packed);
    CO_TRY_STATUS(co_await writer.move(std::move(block.hash), std::move(block.place), std::move(*packed)));
  }
  CO_TRY_STATUS(co_await writer.finish({}));
  co_return Status();
}

}  // namespace

Task<Result<Bytes>> PackReader::read(proto::Place place, size_t block_bytes) {
  auto pack = std::ranges::find(packs_, place.pack(), &OpenPack::id);
  if (pack == packs_.end()) {
    CO_TRY(auto reader, co_await store_.files().open("", Store::pack_path(place.pack())));
    if (packs_.size() == open_packs_max) packs_.pop_back();
    packs_.push_front({.id = place.pack(), .reader = std::move(reader)});
    pack = packs_.begin();
  }
  const size_t size = bytes_in_pack(place, block_bytes);
  Bytes bytes;
  while (bytes.size() < size) {
    CO_TRY(Bytes part, co_await pack->reader->read(place.offset() + bytes.size(), size - bytes.size()));
    if (part.empty()) co_return fail(ErrorCode::corrupt, "pack {:016x} is too short", place.pack());
    if (part.size() == size) co_return part;
    bytes += part;
  }
  co_return bytes;
}

Task<Status> rewrite_sparse_packs(Store& store) {
  CO_TRY(const std::set<uint64_t> sparse, co_await find_sparse_packs(store));
  std::vector<PackedBlock> moving;
  for (std::optional<Bytes> from = ""; from && !sparse.empty();) {
    CO_TRY(auto blocks, co_await scan_packed(store, from));
    for (PackedBlock& block : blocks)
      if (sparse.contains(block.place.pack())) moving.push_back(std::move(block));
    if (moving.size() >= sorted_blocks_max || !from)
      CO_TRY_STATUS(co_await move_blocks(store, std::exchange(moving, {})));
  }
  co_return Status();
}

}  // namespace asterism::content
