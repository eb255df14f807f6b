// What a group stores of flat buckets, in format 1. Numbers are big-endian. Letters in lower case are those of pieces
// (piece_places.cc; `p` and `s` of names_records.h) and of uploads (names_objects.h).
//
//   V <bucket> <key> NUL <~number>  ObjectVersion; a key's latest version comes first
//   C <bucket> <key>                KeyHead, where the latest version is an object: what ListObjects scans
//   M <bucket> <key>                KeyHead, where it is a delete marker
//   B <bucket>                      the highest generation that is closed
//   X <bucket> <key>                the key was imported from the bucket's directory
//   R <request>                     the ObjectAnswer of a conditional put
//   Q <slot>                        the request that is forgotten when the slot is used again
//   N                               how many requests were remembered
//   E <bucket> <topic> NUL <sequence>  ObjectEvent
//   G <bucket>                      how many of its events wait
//   F                               the sequence of the latest event
#pragma once

#include "services/files/names_objects.h"
#include "services/files/names_records.h"

namespace asterism::flat {

using files::proto::Answer;
using files::proto::FlatBucket;
using files::proto::KeyHead;
using files::proto::ObjectAnswer;
using files::proto::ObjectQuestion;
using files::proto::ObjectStep;
using files::proto::ObjectVersion;
using names::decode_record;

/// Names the null version in commands and questions.
inline constexpr uint64_t null_version = 0;
/// No key has this byte.
inline constexpr char past_all_keys = '\xff';

Bytes version_key(uint64_t bucket, BytesView key, uint64_t number);
/// The object's key within a version_key().
BytesView key_of_version(BytesView stored_key);
/// Empty for a delete marker.
BytesView etag_of(const ObjectVersion& version);
Result<Content> content_of(const ObjectVersion& version);

/// Returns a head without versions if the key is unknown.
Result<KeyHead> read_head(const OrderedMap& map, uint64_t bucket, BytesView key);
Result<std::optional<ObjectVersion>> read_version(const OrderedMap& map, uint64_t bucket, BytesView key,
                                                  uint64_t number);

}  // namespace asterism::flat
