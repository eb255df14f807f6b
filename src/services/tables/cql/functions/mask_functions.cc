#include "services/tables/cql/functions/mask_functions.h"

#include <algorithm>
#include <array>

#include "engine/base/ascii.h"
#include "engine/base/digest.h"
#include "engine/base/utf8.h"
#include "services/tables/language/duration.h"
#include "services/tables/language/literal.h"

namespace asterism::cql {

namespace {

Bytes default_mask(const DataType& type) {
  if (is_text(type.kind())) return "****";
  if (type.is_collection()) return int_value(0);
  switch (type.kind()) {
    case TypeKind::blob:
      return {};
    case TypeKind::boolean:
      return Bytes(1, '\0');
    case TypeKind::date:
      return date_of_ms(0);
    case TypeKind::duration:
      return tables::DurationValue().to_bytes();
    case TypeKind::inet:
      return Bytes(4, '\0');
    case TypeKind::uuid:
      return Bytes(16, '\0');
    case TypeKind::timeuuid:
      return make_timeuuid(timeuuid_ticks(0), 0x8080808080808080);  // min_timeuuid(0)
    case TypeKind::vector:
      return join_vector(type, std::vector<MaybeBytes>(type.dimension(), default_mask(type.element())));
    case TypeKind::tuple:
    case TypeKind::udt: {
      std::vector<MaybeBytes> fields;
      for (const DataType& field : type.arguments()) fields.emplace_back(default_mask(field));
      return join_collection(TypeKind::tuple, fields);
    }
    default:
      return from_text(type, "0").value_or(Bytes());
  }
}

Answer<Overloads> constant_mask_function(const Call& call) {
  TRY(const DataType type, first_argument_type(call));
  const auto body = [type, is_null = call.name == "mask_null"](const FunctionContext&, Values) {
    return is_null ? MaybeBytes() : default_mask(type);
  };
  return Overloads{make_function(call.name, {type}, type, body)};
}

Answer<Overloads> replacing_mask_function(const Call& call) {
  TRY(const DataType type, first_argument_type(call, 2, 2));
  const auto body = [](const FunctionContext&, Values values) { return MaybeBytes(values[1]); };
  return Overloads{make_function(call.name, {type, type}, type, body)};
}

/// The values are the text, the numbers of characters before and behind its inner part, and optionally the padding.
Answer<MaybeBytes> mask_characters(const DataType& type, bool inner, Values values) {
  const BytesView padding = values.size() > 3 && values[3] ? *values[3] : "*";
  if (count_characters(padding) != 1 || !validate(type, padding)) {
    return invalid("The padding argument should be a single character of type {}", type.to_string());
  }
  if (!values[0]) return std::nullopt;
  const BytesView text = *values[0];
  const auto count = [](MaybeView value) { return is_missing(TypeKind::int_, value) ? 0 : load_integer(*value); };
  const int64_t begin = count(values[1]);
  const int64_t end = static_cast<int64_t>(count_characters(text)) - count(values[2]);
  Bytes masked;
  int64_t position = -1;
  for (const char byte : text) {
    if (!is_continuation(byte)) ++position;
    const bool is_inside = position >= begin && position < end;
    if (is_inside != inner) {
      masked += byte;
    } else if (!is_continuation(byte)) {
      masked += padding;
      TRY_STATUS(check_computed_size(masked.size()));
    }
  }
  return masked;
}

Answer<Overloads> partial_mask_function(const Call& call) {
  DataType type = TypeKind::text;
  if (!call.arguments.empty()) type = call.arguments[0].type.value_or(type);
  if (!is_text(type.kind())) return wrong_first_argument(call, "a text");
  std::vector<DataType> parameters = {type, TypeKind::int_, TypeKind::int_};
  if (call.arguments.size() > parameters.size()) parameters.emplace_back(TypeKind::text);
  const auto body = [type, inner = call.name == "mask_inner"](const FunctionContext&, Values values) {
    return mask_characters(type, inner, values);
  };
  return Overloads{make_function(call.name, std::move(parameters), type, body)};
}

/// By Java's names.
std::optional<Digest> find_digest(std::string_view algorithm) {
  const std::string name = folded(algorithm);
  if (name == "md5") return Digest::md5;
  if (name == "sha-1") return Digest::sha1;
  if (name == "sha-224") return Digest::sha224;
  if (name == "sha-256") return Digest::sha256;
  if (name == "sha-384") return Digest::sha384;
  if (name == "sha-512") return Digest::sha512;
  if (name == "sha3-224") return Digest::sha3_224;
  if (name == "sha3-256") return Digest::sha3_256;
  if (name == "sha3-384") return Digest::sha3_384;
  if (name == "sha3-512") return Digest::sha3_512;
  return std::nullopt;
}

Answer<MaybeBytes> mask_by_hash(const FunctionContext&, Values values) {
  const BytesView algorithm = values.size() > 1 && values[1] ? *values[1] : "SHA-256";
  const std::optional<Digest> digest = find_digest(algorithm);
  if (!digest) return invalid("Hash algorithm not found: {}", algorithm);
  if (!values[0]) return std::nullopt;
  return digest_of(*digest, *values[0]);
}

Answer<Overloads> hashing_mask_function(const Call& call) {
  TRY(const DataType type, first_argument_type(call, 1, 2));
  std::vector<DataType> parameters = {type};
  if (call.arguments.size() == 2) parameters.emplace_back(TypeKind::text);
  return Overloads{make_function(call.name, std::move(parameters), TypeKind::blob, mask_by_hash)};
}

}  // namespace

Answer<Overloads> mask_functions(const Call& call) {
  if (call.name == "mask_null" || call.name == "mask_default") return constant_mask_function(call);
  if (call.name == "mask_replace") return replacing_mask_function(call);
  if (call.name == "mask_inner" || call.name == "mask_outer") return partial_mask_function(call);
  if (call.name == "mask_hash") return hashing_mask_function(call);
  return Overloads();
}

}  // namespace asterism::cql
