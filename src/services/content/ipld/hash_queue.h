// Hashes blocks on compute threads while their owner receives the next ones and stores the previous ones.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "engine/ports/compute.h"
#include "engine/runtime/one_shot.h"
#include "services/content/ipld/cid.h"

namespace asterism::content {

/// Blocks leave in the order in which they came. Errors of all: the work's; overloaded.
class HashQueue {
 public:
  /// Computes or verifies the CID. It runs on any thread, and owns what it captures.
  using Work = std::function<Status(Block&)>;

  HashQueue(Compute& compute, Work work);

  void add(Block block);
  /// The caller must call submit() before it adds more.
  bool has_full_batch() const { return open_cost_ >= batch_cost; }
  /// Starts the batch. Yields the oldest batch if two were in flight, else no blocks.
  Task<Result<std::vector<Block>>> submit();
  /// At the end of the input: yields the next batch, and no blocks when none is left.
  Task<Result<std::vector<Block>>> drain();

 private:
  /// In bytes. A block costs more than its size, which bounds the number of blocks in a batch.
  static constexpr size_t block_cost = 512, batch_cost = 1 << 20, in_place_cost_max = 128 << 10;
  static constexpr size_t in_flight_max = 2;

  struct Batch {
    std::vector<Block> blocks;
    Status status;
  };
  struct Flight {
    std::shared_ptr<Batch> batch;  // the compute thread has it until `ended`
    OneShot<void> ended;
  };

  void start_open_batch();
  Task<Result<std::vector<Block>>> take_oldest();

  Compute& compute_;
  Work work_;
  std::vector<Block> open_;
  size_t open_cost_ = 0;
  std::list<Flight> in_flight_;
};

}  // namespace asterism::content
