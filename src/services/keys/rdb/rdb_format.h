// The numbers of Redis's RDB format, which its snapshots and the payloads of DUMP share. Pure.
#pragma once

#include <cstdint>

#include "engine/base/bytes.h"

namespace asterism::rdb {

/// That of Redis 8.8. Valkey 8 writes 11.
inline constexpr int64_t version_max = 14;
/// That of Valkey 9, whose files begin with VALKEY.
inline constexpr int64_t valkey_version = 80;
/// What is written is the oldest version that holds the data. These are those of Redis 2.6; of 4.0, for a value of a
/// module, such as JSON; of 7.0, for a stream or a function; and of 7.4, for a field that expires.
inline constexpr uint16_t plain_version = 6, module_version = 8, full_version = 10, field_expiry_version = 12;

/// The type ReJSON-RL. Its lowest ten bits are left for the encoding of a value.
inline constexpr uint64_t json_module = 0x45e2'5238'df91'2c00, module_encoding_mask = 0x3ff;
/// RedisJSON writes text up to Redis 8.6, and CBOR from 8.8 on. It reads both.
inline constexpr uint64_t json_as_text = 3, json_as_cbor = 4;

/// The number before each part of a module's value.
namespace module_part {
inline constexpr uint64_t end = 0, signed_integer = 1, unsigned_integer = 2, real_32 = 3, real_64 = 4, string = 5;
}  // namespace module_part

/// The byte that begins a record: the type and encoding of a key's value, or an opcode.
namespace record {
inline constexpr uint8_t string = 0, list = 1, set = 2, zset_text_scores = 3, hash = 4, zset = 5, module = 7;
inline constexpr uint8_t hash_zipmap = 9, list_ziplist = 10, set_intset = 11, zset_ziplist = 12, hash_ziplist = 13;
inline constexpr uint8_t list_of_ziplists = 14, stream_1 = 15, hash_listpack = 16, zset_listpack = 17;
inline constexpr uint8_t list_of_listpacks = 18, stream_2 = 19, set_listpack = 20, stream_3 = 21;
inline constexpr uint8_t valkey_expiring_hash = 22, expiring_hash = 24, expiring_hash_listpack = 25;
inline constexpr uint8_t stream_4 = 26, stream_5 = 27, array = 28;
/// Redis and Valkey give this opcode different meanings.
inline constexpr uint8_t key_metadata = 243, valkey_slot_import = 243;
inline constexpr uint8_t slot_info = 244, function = 245, module_data = 247, idle_time = 248, frequency = 249;
inline constexpr uint8_t auxiliary = 250, sizes = 251, expiry_ms = 252, expiry_s = 253, select = 254, end = 255;
}  // namespace record

/// The latest expiry that Redis takes for a field of a hash.
inline constexpr int64_t field_expiry_ms_max = (int64_t{1} << 46) - 1;

/// A listpack repeats the size of an element behind it, in this many bytes.
inline size_t listpack_trailer_bytes(size_t size) {
  if (size <= 127) return 1;
  if (size < 16'383) return 2;
  if (size < 2'097'151) return 3;
  return size < 268'435'455 ? 4 : 5;
}

/// Redis's CRC-64 of these bytes behind those that have the checksum `before`.
uint64_t checksum_of(BytesView bytes, uint64_t before = 0);

}  // namespace asterism::rdb
