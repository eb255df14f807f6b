#include "services/swarms/wire/digest.h"

#include <bit>

namespace asterism::swarms {

static Bytes parent_layer(BytesView layer) {
  Bytes parents;
  for (size_t at = 0; at < layer.size(); at += 2 * sha256_bytes) parents += sha256(layer.substr(at, 2 * sha256_bytes));
  return parents;
}

Bytes merkle_root(BytesView data, size_t blocks) {
  Bytes layer;
  for (size_t at = 0; at < data.size(); at += block_bytes) layer += sha256(data.substr(at, block_bytes));
  layer.resize(blocks * sha256_bytes);
  while (layer.size() > sha256_bytes) layer = parent_layer(layer);
  return layer;
}

std::vector<Bytes> merkle_layers(Bytes piece_layer, uint32_t piece_bytes) {
  Bytes padding(sha256_bytes, '\0');
  for (uint32_t size = block_bytes; size < piece_bytes; size *= 2) padding = sha256(padding + padding);
  while (!std::has_single_bit(piece_layer.size() / sha256_bytes)) piece_layer += padding;
  std::vector<Bytes> layers{std::move(piece_layer)};
  while (layers.back().size() > sha256_bytes) layers.push_back(parent_layer(layers.back()));
  return layers;
}

}  // namespace asterism::swarms
