// Avro's container files, with their records as JSON in the forms of records/avro_json.h. Pure.
#pragma once

#include <functional>
#include <map>

#include "engine/base/bytes.h"
#include "services/streams/iceberg/metadata.h"

namespace asterism::streams::iceberg {

/// Limits both the file's size and the total size of its decompressed blocks.
inline constexpr size_t avro_file_bytes_max = 64 << 20;

/// The file may be untrusted. Errors: those of `take`; data_corrupted, feature_not_supported, program_limit_exceeded.
SqlStatus read_avro_file(BytesView file, const std::function<SqlStatus(const json::object&)>& take);

/// Encodes `count` records; `record` returns the record at an index. Errors: those of avro_of_json().
SqlResult<Bytes> write_avro_file(std::string_view schema, std::map<std::string, std::string> header, size_t count,
                                 const std::function<json::object(size_t)>& record);

/// These convert a value of Avro's type `bytes` to and from its JSON form.
std::string json_of_bytes(BytesView bytes);
Bytes bytes_member(const json::object& object, std::string_view name);

}  // namespace asterism::streams::iceberg
