#include "services/files/s3/chunks.h"

#include <charconv>

#include "engine/base/ascii.h"
#include "engine/base/digest.h"

namespace asterism::s3 {

static std::unexpected<Fault> malformed_chunks(std::string_view why) {
  return fault(400, "IncompleteBody", fmt::format("The body is not in the encoding aws-chunked: {}.", why));
}

Done ChunkDecoder::decode(Bytes& bytes) {
  size_t kept = 0;
  for (BytesView rest = bytes; !rest.empty();) {
    if (place_ == Place::data) {
      const BytesView data = rest.substr(0, missing_bytes_);
      if (hash_) hash_->add(data);
      if (data.data() != bytes.data() + kept) std::memmove(bytes.data() + kept, data.data(), data.size());
      kept += data.size();
      rest.remove_prefix(data.size());
      missing_bytes_ -= data.size();
      if (missing_bytes_ == 0) place_ = Place::after_data;
      continue;
    }
    const size_t end = std::min(rest.find('\n'), rest.size());
    if (line_.size() + end > line_bytes_max) return malformed_chunks("a line is too long");
    line_ += rest.substr(0, end);
    if (end == rest.size()) break;
    rest.remove_prefix(end + 1);
    TRY_STATUS(take_line(trim(std::exchange(line_, {}))));
  }
  bytes.resize(kept);
  return {};
}

Done ChunkDecoder::take_line(std::string_view line) {
  if (place_ == Place::size) return begin_chunk(line);
  if (place_ == Place::after_data) {
    if (!line.empty()) return malformed_chunks("a chunk is longer than its size");
    place_ = Place::size;
    return end_chunk();
  }
  if (line.empty()) return {};
  const size_t colon = line.find(':');
  if (colon == line.npos || trailer_.size() == trailer_fields_max) return malformed_chunks("its trailer is malformed");
  std::string name = folded(line.substr(0, colon));
  if (name == "x-amz-trailer-signature")
    signature_ = trim(line.substr(colon + 1));
  else
    trailer_.emplace_back(std::move(name), trim(line.substr(colon + 1)));
  return {};
}

Done ChunkDecoder::begin_chunk(std::string_view line) {
  constexpr std::string_view mark = ";chunk-signature=";
  const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), missing_bytes_, 16);
  line.remove_prefix(static_cast<size_t>(end - line.data()));
  if (error != std::errc() || (!line.empty() && !line.starts_with(';'))) return malformed_chunks("a size is missing");
  signature_ = line.starts_with(mark) ? line.substr(mark.size()) : "";
  if (signing_) hash_.emplace(ChecksumKind::sha256);
  place_ = missing_bytes_ > 0 ? Place::data : Place::trailer;
  return missing_bytes_ > 0 ? Done() : end_chunk();
}

Done ChunkDecoder::end_chunk() {
  if (!signing_) return {};
  static const std::string hash_of_nothing = to_hex(sha256(""));
  return check_signature("PAYLOAD", hash_of_nothing + '\n' + to_hex(hash_->finish()), std::exchange(signature_, {}));
}

Done ChunkDecoder::check_signature(std::string_view kind, std::string_view hashes, std::string_view signature) {
  const std::string text = fmt::format("{}-{}\n{}\n{}\n{}", AwsSignature::algorithm, kind, signing_->time_and_scope,
                                       signing_->previous, hashes);
  signing_->previous = to_hex(hmac_sha256(signing_->key, text));
  if (equal_in_constant_time(signing_->previous, signature)) return {};
  return fault(403, "SignatureDoesNotMatch", "The signature of a chunk or of the trailer does not match.");
}

Done ChunkDecoder::finish() {
  if (!line_.empty()) TRY_STATUS(take_line(trim(std::exchange(line_, {}))));
  if (place_ != Place::trailer) return malformed_chunks("its last chunk is missing");
  if (!signing_ || trailer_.empty()) return {};
  std::string fields;
  for (const auto& [name, value] : trailer_) fields += fmt::format("{}:{}\n", name, value);
  return check_signature("TRAILER", to_hex(sha256(fields)), signature_);
}

}  // namespace asterism::s3
