#include "services/content/ipld/car_import.h"

#include "services/content/ipld/car.h"
#include "services/content/ipld/hash_queue.h"

namespace asterism::content {

namespace {

Status verify_car_block(const Block& block) {
  const Status verified = block.cid.hash.verify(block.bytes);
  if (!verified)
    return fail(verified.error().code, "block {} of the CAR: {}", block.cid.text(), verified.error().message);
  return {};
}

Task<Status> store_car_blocks(std::vector<Block> blocks, BlockSink& sink, ImportedCar& summary) {
  for (Block& block : blocks) {
    ++summary.blocks;
    summary.bytes += block.bytes.size();
    CO_TRY_STATUS(co_await sink.put(std::move(block)));
  }
  co_return Status();
}

}  // namespace

Task<Result<ImportedCar>> import_car(std::function<Task<Result<Bytes>>()> next_piece, BlockSink& sink,
                                     Compute& compute) {
  CarDecoder decoder;
  HashQueue queue(compute, verify_car_block);
  ImportedCar summary;
  while (true) {
    CO_TRY(const Bytes piece, co_await next_piece());
    if (piece.empty()) break;
    for (BytesView rest = piece; !rest.empty();) {
      CO_TRY(std::optional<Block> block, decoder.take(rest));
      if (block) queue.add(std::move(*block));
      if (!queue.has_full_batch()) continue;
      CO_TRY(std::vector<Block> verified, co_await queue.submit());
      CO_TRY_STATUS(co_await store_car_blocks(std::move(verified), sink, summary));
    }
  }
  CO_TRY_STATUS(decoder.finish());
  while (true) {
    CO_TRY(std::vector<Block> verified, co_await queue.drain());
    if (verified.empty()) break;
    CO_TRY_STATUS(co_await store_car_blocks(std::move(verified), sink, summary));
  }
  summary.roots = decoder.roots();
  co_return summary;
}

}  // namespace asterism::content
