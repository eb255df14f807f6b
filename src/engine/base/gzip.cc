#include "engine/base/gzip.h"

#include <zlib.h>

#include "engine/base/assert.h"
#include "engine/base/decompressor.h"

namespace asterism {

Bytes gzip(BytesView plain, int level) {
  constexpr int gzip_window = 16 + MAX_WBITS;
  z_stream stream{};
  ASSERT(deflateInit2(&stream, level, Z_DEFLATED, gzip_window, 8, Z_DEFAULT_STRATEGY) == Z_OK);
  Bytes out(deflateBound(&stream, plain.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(plain.data()));
  stream.avail_in = static_cast<uInt>(plain.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  ASSERT(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

Result<Bytes> gunzip(BytesView packed, size_t bytes_max) {
  return decompress_stream(Decompressor::Format::gzip, packed, bytes_max);
}

}  // namespace asterism
