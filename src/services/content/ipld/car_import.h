// Stores the blocks of a CAR.
#pragma once

#include <functional>

#include "engine/ports/compute.h"
#include "services/content/ipld/blocks.h"

namespace asterism::content {

struct ImportedCar {
  std::vector<Cid> roots{};        // as the header claims: their blocks may be missing
  uint64_t blocks = 0, bytes = 0;  // a repeated block counts each time
};

/// `next_piece` yields the CAR in pieces of any size, and an empty one at its end. Each block is verified before the
/// sink gets it. Errors: those of CarDecoder, Multihash::verify, the input and the sink; overloaded. Earlier blocks may
/// have been stored.
Task<Result<ImportedCar>> import_car(std::function<Task<Result<Bytes>>()> next_piece, BlockSink& sink,
                                     Compute& compute);

}  // namespace asterism::content
