// Avro's container files, with their records as JSON in the forms of records/avro_json.h. Pure.
#pragma once

#include <functional>
#include <map>

#include "engine/base/bytes.h"
#include "services/streams/iceberg/metadata.h"

namespace asterism::streams::iceberg {

/// Also of its unpacked blocks together.
inline constexpr size_t avro_file_bytes_max = 64 << 20;

/// Any bytes may be given. Errors: those of `take`; data_corrupted, feature_not_supported, program_limit_exceeded.
SqlStatus read_avro_file(BytesView file, const std::function<SqlStatus(const json::object&)>& take);

/// `record` yields the one at that place. Errors: those of avro_of_json().
SqlResult<Bytes> write_avro_file(std::string_view schema, std::map<std::string, std::string> header, size_t count,
                                 const std::function<json::object(size_t)>& record);

/// Avro's bytes in that JSON.
std::string json_of_bytes(BytesView bytes);
Bytes bytes_member(const json::object& object, std::string_view name);

}  // namespace asterism::streams::iceberg
