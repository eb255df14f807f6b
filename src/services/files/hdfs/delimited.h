// Messages with their length in front, a varint, as both of HDFS's protocols write them.
#pragma once

#include <google/protobuf/message_lite.h>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::hdfs {

/// Every required field must be set.
void put_message(Bytes& out, const google::protobuf::MessageLite& message);

/// Takes a message from the front of `in`. False: not all of it is there yet, and nothing was taken.
/// Errors: too_large beyond `bytes_max`, as soon as the length is known; corrupt.
Result<bool> take_message(BytesView& in, google::protobuf::MessageLite& message, size_t bytes_max);

/// Of exactly these bytes. Errors: corrupt.
Status parse_message(BytesView bytes, google::protobuf::MessageLite& message);

}  // namespace asterism::hdfs
