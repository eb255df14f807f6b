#include "engine/base/assert.h"
#include "services/content/ipld/car.h"

/// Any bytes, also after a valid header, give the same blocks and the same verdict however they are cut.
using namespace asterism;
using namespace asterism::content;

static Bytes outcome_of(BytesView car, size_t piece_bytes) {
  CarDecoder decoder;
  Bytes blocks;
  for (size_t at = 0; at < car.size(); at += piece_bytes) {
    for (BytesView piece = car.substr(at, piece_bytes); !piece.empty();) {
      const Result<std::optional<Block>> block = decoder.take(piece);
      if (!block) return blocks + block.error().message;
      if (*block) append_car_block(blocks, (*block)->cid, (*block)->bytes);
    }
  }
  return blocks + (decoder.finish() ? "whole" : "cut off");
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes bytes(reinterpret_cast<const char*>(data), size);
  for (const Bytes& start : {Bytes(), car_header({}), Bytes("\x0a\xa1\x67version\x02")})
    ASSERT(outcome_of(start + bytes, size + 64) == outcome_of(start + bytes, size % 7 + 1));
  return 0;
}
