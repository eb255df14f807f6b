#include "engine/base/gzip.h"

#include <zlib.h>

#include <memory>

#include "engine/base/assert.h"

namespace asterism {
namespace {

constexpr int gzip_window = 15 + 16;
constexpr size_t step = 256 << 10;

}  // namespace

Bytes gzip(BytesView plain) {
  z_stream stream{};
  ASSERT(deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, gzip_window, 8, Z_DEFAULT_STRATEGY) == Z_OK);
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
  z_stream stream{};
  ASSERT(inflateInit2(&stream, gzip_window) == Z_OK);
  const std::unique_ptr<z_stream, int (*)(z_stream*)> ends(&stream, inflateEnd);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
  stream.avail_in = static_cast<uInt>(packed.size());
  Bytes out;
  for (int status = Z_OK; status != Z_STREAM_END;) {
    const size_t before = out.size();
    out.resize(before + step);
    stream.next_out = reinterpret_cast<Bytef*>(out.data() + before);
    stream.avail_out = static_cast<uInt>(step);
    status = inflate(&stream, Z_NO_FLUSH);
    if (status != Z_OK && status != Z_STREAM_END) return fail(ErrorCode::corrupt, "compressed data are malformed");
    out.resize(before + step - stream.avail_out);
    if (out.size() > bytes_max) return fail(ErrorCode::too_large, "compressed data take more than {} bytes", bytes_max);
  }
  return out;
}

}  // namespace asterism
