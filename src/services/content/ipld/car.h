// Content archives (CAR): blocks in one stream of bytes. Pure.
#pragma once

#include <vector>

#include "services/content/ipld/cid.h"

namespace asterism::content {

/// A CAR of version 1 is its header and then its blocks.
Bytes car_header(const std::vector<Cid>& roots);
void append_car_block(Bytes& out, const Cid& cid, BytesView block);

/// Reads versions 1 and 2 from pieces of any size, and holds one block at most. It skips the index of version 2.
/// Errors of all: corrupt; too_large beyond block_bytes_max; unsupported for other versions. No call follows an error.
class CarDecoder {
 public:
  /// Takes bytes from the front of `input` up to the end of the next block; none if the input ends before that.
  /// The hash of the block is not verified: see import_car().
  Result<std::optional<Block>> take(BytesView& input);
  /// At the end of the input: fails if the CAR is cut off.
  Status finish() const;
  /// Known from the first block on.
  const std::vector<Cid>& roots() const { return roots_; }

 private:
  enum class Part : uint8_t { length, section, v2_header, v2_padding, v2_index };

  void begin(Part part, uint64_t size);
  Status read_length();
  Status read_header();
  Status read_v2_header();
  Result<Block> read_block();

  Part part_ = Part::length;
  uint64_t missing_ = 1;  // bytes of the part; a length is taken byte by byte
  Bytes held_;            // of the part
  uint64_t position_ = 0;
  std::optional<uint64_t> v2_data_end_;
  bool has_header_ = false;
  std::vector<Cid> roots_;
};

}  // namespace asterism::content
