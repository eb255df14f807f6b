#include "services/files/hdfs/delimited.h"

#include "engine/base/assert.h"

namespace asterism::hdfs {

void put_message(Bytes& out, const google::protobuf::MessageLite& message) {
  ASSERT(message.IsInitialized());
  ByteWriter(out).varint(message.ByteSizeLong());
  message.AppendPartialToString(&out);
}

Result<bool> take_message(BytesView& in, google::protobuf::MessageLite& message, size_t bytes_max) {
  ByteReader reader(in);
  const uint64_t size = reader.varint();
  if (reader.failed()) {
    if (in.size() >= varint_bytes_max) return fail(ErrorCode::corrupt, "a message's length is malformed");
    return false;
  }
  if (size > bytes_max) return fail(ErrorCode::too_large, "a message of {} bytes; {} are allowed", size, bytes_max);
  if (size > reader.remaining()) return false;
  TRY_STATUS(parse_message(reader.raw(size), message));
  in = reader.rest();
  return true;
}

Status parse_message(BytesView bytes, google::protobuf::MessageLite& message) {
  // Parsing partially is what does not print to standard error where a field is missing.
  if (!message.ParsePartialFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return fail(ErrorCode::corrupt, "a message is malformed");
  if (!message.IsInitialized()) return fail(ErrorCode::corrupt, "a message lacks a field");
  return {};
}

}  // namespace asterism::hdfs
