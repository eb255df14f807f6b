#include "services/files/s3/bodies.h"

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/parse_as.h"
#include "engine/runtime/compute.h"
#include "engine/runtime/slices.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"
#include "services/files/s3/chunks.h"

namespace asterism::s3 {

namespace {

/// Of what is hashed or read at a time; the second while the memory of the service is used up.
constexpr size_t usual_bytes = 512 << 10, scarce_bytes = Names::small_bytes_max + 1;

/// Hashes one batch outside the core while the next one arrives.
class Hashing {
 public:
  Hashing(Call& call, const std::vector<ChecksumKind>& kinds)
      : compute_(call.context.compute), held_(&call.store.memory()), task_(call.context.executor) {
    for (const ChecksumKind kind : kinds) sums_->try_emplace(kind, kind);
  }

  Task<void> add(Buffer bytes) {
    batch_bytes_ += bytes.size();
    batch_.push_back(std::move(bytes));
    if (batch_bytes_ < (held_.share_is_used_up() ? scarce_bytes : usual_bytes)) co_return;
    held_.set(2 * batch_bytes_);  // this batch and the next
    co_await task_.join();
    task_.spawn(hash_outside(std::exchange(batch_, {}), std::exchange(batch_bytes_, 0)));
  }

  Task<std::map<ChecksumKind, Bytes>> finish() {
    if (task_.size() > 0) co_await task_.join();
    if (batch_bytes_ > Names::small_bytes_max)
      co_await hash_outside(std::move(batch_), batch_bytes_);
    else
      hash(*sums_, batch_);
    std::map<ChecksumKind, Bytes> finished;
    for (auto& [kind, sum] : *sums_) finished[kind] = sum.finish();
    co_return finished;
  }

 private:
  using Sums = std::map<ChecksumKind, Checksum>;

  static void hash(Sums& sums, const Buffers& batch) {
    for (const Buffer& bytes : batch)
      for (auto& [kind, sum] : sums) sum.add(bytes);
  }

  Task<void> hash_outside(Buffers batch, size_t bytes) {
    const Status done = co_await run_computation(compute_, 2ns * bytes, [sums = sums_, batch] {
      hash(*sums, batch);
      return Status();
    });
    if (!done) hash(*sums_, batch);  // too many computations wait
  }

  Compute& compute_;
  MemoryShare::Hold held_;
  const std::shared_ptr<Sums> sums_ = std::make_shared<Sums>();
  Buffers batch_;
  size_t batch_bytes_ = 0;
  TaskGroup task_;
};

std::unexpected<Fault> entity_too_large(uint64_t bytes_max) {
  return fault(400, "EntityTooLarge", fmt::format("The body of this request has at most {} bytes.", bytes_max));
}

/// What the head of a request says about its body.
struct Announced {
  bool is_framed = false;
  std::optional<uint64_t> bytes{};
  Bytes md5{};
  std::string sha256{};  // in hexadecimal
  std::optional<ChecksumKind> kind{};
  std::string checksum{};  // in base64; empty where it comes in the trailer, or not at all
  bool has_trailer = false;
};

Done read_announced_checksum(const Request& request, Announced& announced) {
  // The checksum of CompleteMultipartUpload is that of the object.
  if (request.http().method == HttpMethod::post && request.has("uploadId")) return {};
  for (const auto& [name, value] : request.headers()) {
    const auto kind = name.starts_with("x-amz-checksum-") ? find_checksum(name) : std::nullopt;
    if (!kind) continue;
    if (announced.kind) return invalid_request("Expecting a single x-amz-checksum- header.");
    announced.kind = kind;
    announced.checksum = value;
  }
  if (announced.kind) return {};
  const std::string_view trailer = request.header("x-amz-trailer");
  announced.has_trailer = !trailer.empty();
  TRY(announced.kind, parse_checksum_kind(trailer.empty() ? request.header("x-amz-sdk-checksum-algorithm") : trailer));
  return {};
}

Checked<Announced> read_announced(const Request& request) {
  constexpr size_t md5_bytes = 16, sha256_digits = 64;
  Announced announced;
  const std::string_view payload = request.header("x-amz-content-sha256");
  announced.is_framed = payload.starts_with("STREAMING-");
  if (payload.size() == sha256_digits)
    announced.sha256 = folded(payload);
  else if (!announced.is_framed && !payload.empty() && payload != "UNSIGNED-PAYLOAD")
    return invalid_argument("x-amz-content-sha256 must be UNSIGNED-PAYLOAD, STREAMING-… or a SHA-256 in hexadecimal.");
  announced.bytes =
      parse_as<uint64_t>(request.header(announced.is_framed ? "x-amz-decoded-content-length" : "content-length"));
  if (const std::string* md5 = request.find_header("content-md5"))
    if (!from_base64(*md5, announced.md5) || announced.md5.size() != md5_bytes)
      return fault(400, "InvalidDigest", "The Content-MD5 you specified is not valid.");
  TRY_STATUS(read_announced_checksum(request, announced));
  return announced;
}

Done check_received(const Announced& announced, const HttpHeaders& trailer, const Received& received) {
  if (announced.bytes && *announced.bytes != received.bytes)
    return fault(400, "IncompleteBody", "You did not provide the number of bytes specified by the request's headers.");
  if (!announced.sha256.empty() && announced.sha256 != to_hex(received.sums.at(ChecksumKind::sha256)))
    return fault(400, "XAmzContentSHA256Mismatch",
                 "The provided 'x-amz-content-sha256' header does not match what was computed.");
  if (!announced.md5.empty() && announced.md5 != received.md5()) return bad_digest("Content-MD5");
  if (!announced.kind) return {};
  const ChecksumNames& names = names_of(*announced.kind);
  const auto field = std::ranges::find(trailer, names.header, &HttpHeaders::value_type::first);
  if (announced.has_trailer && field == trailer.end())
    return fault(400, "MalformedTrailerError", fmt::format("The trailer lacks {}.", names.header));
  const std::string& given = field != trailer.end() ? field->second : announced.checksum;
  return given.empty() || given == to_base64(received.sums.at(*announced.kind)) ? Done() : bad_digest(names.name);
}

Task<Checked<Bytes>> read_unframed(HttpExchange& exchange, std::optional<ChunkDecoder>& chunks) {
  while (true) {
    auto bytes = co_await exchange.read();
    if (!bytes) co_return fault(400, "IncompleteBody", "The body has broken off: " + bytes.error().message);
    if (!chunks) co_return std::move(*bytes);
    const bool is_end = bytes->empty();
    CO_TRY_STATUS(is_end ? chunks->finish() : chunks->decode(*bytes));
    if (is_end || !bytes->empty()) co_return std::move(*bytes);
  }
}

Task<Checked<Bytes>> read_next(FileReader& reader, MemoryShare::Hold& held, Files::Range& left) {
  if (left.bytes == 0) co_return Bytes();
  held.set(std::min<uint64_t>(left.bytes, held.share_is_used_up() ? scarce_bytes : usual_bytes));
  CO_TRY(Bytes bytes, co_await reader.read(left.offset, held.bytes()));
  if (bytes.empty()) co_return fault(500, "InternalError", "The object is shorter than it should be.");
  left = {.offset = left.offset + bytes.size(), .bytes = left.bytes - bytes.size()};
  co_return bytes;
}

/// `claim` counts the text among the node's large requests.
Task<Checked<Bytes>> receive_claimed(Call& call, uint64_t bytes_max, LargeRequests::Claim& claim) {
  Bytes text;
  const auto keep = [&](Buffer bytes) -> Task<Status> {
    text += bytes.view();
    if (!claim.set(text.size())) co_await claim.wait();
    co_return Status();
  };
  CO_TRY_STATUS(co_await receive_body(call, keep, bytes_max));
  co_return text;
}

}  // namespace

Checked<std::optional<ChecksumKind>> parse_checksum_kind(std::string_view name) {
  const std::optional<ChecksumKind> kind = find_checksum(name);
  if (!kind && !name.empty()) return invalid_request(fmt::format("The checksum {} is unknown.", name));
  return kind;
}

std::unexpected<Fault> bad_digest(std::string_view name) {
  return fault(400, "BadDigest", fmt::format("The {} you specified did not match the calculated checksum.", name));
}

Digests Received::digests() const { return {.kind = kind, .checksum = kind ? sums.at(*kind) : ""}; }

Task<Checked<Received>> pass_bytes(Call& call, ByteSource source, ByteSink sink, uint64_t bytes_max,
                                   std::vector<ChecksumKind> kinds) {
  kinds.push_back(ChecksumKind::md5);
  Hashing hashing(call, kinds);
  Received received;
  while (true) {
    CO_TRY(const Buffer bytes, co_await source());
    if (bytes.empty()) break;
    received.bytes += bytes.size();
    if (received.bytes > bytes_max) co_return entity_too_large(bytes_max);
    co_await hashing.add(bytes);
    CO_TRY_STATUS(co_await sink(bytes));
  }
  received.sums = co_await hashing.finish();
  co_return received;
}

Task<Checked<Received>> receive_body(Call& call, ByteSink sink, uint64_t bytes_max,
                                     std::optional<ChecksumKind> wanted) {
  CO_TRY(const Announced announced, read_announced(call.request));
  if (announced.bytes > bytes_max) co_return entity_too_large(bytes_max);
  std::vector<ChecksumKind> kinds;
  if (!announced.sha256.empty()) kinds.push_back(ChecksumKind::sha256);
  if (announced.kind) kinds.push_back(*announced.kind);
  if (wanted) kinds.push_back(*wanted);
  std::optional<ChunkDecoder> chunks;
  if (announced.is_framed) chunks.emplace(call.signer.chunks);
  const auto source = [&] { return read_unframed(call.exchange, chunks); };
  CO_TRY(Received received, co_await pass_bytes(call, source, std::move(sink), bytes_max, std::move(kinds)));
  CO_TRY_STATUS(check_received(announced, chunks ? chunks->trailer() : HttpHeaders(), received));
  received.kind = wanted ? wanted : announced.kind;
  co_return received;
}

Task<Checked<Bytes>> receive_text(Call& call, uint64_t bytes_max) {
  LargeRequests::Claim claim(call.context.large_requests);
  co_return co_await receive_claimed(call, bytes_max, claim);
}

Task<Checked<XmlElement>> receive_document(Call& call, std::string_view root) {
  constexpr size_t large_document_bytes = 64 << 10;
  LargeRequests::Claim claim(call.context.large_requests);
  CO_TRY(const Bytes text, co_await receive_claimed(call, document_bytes_max, claim));
  Checked<XmlElement> document;
  co_await in_slices_if(text.size() >= large_document_bytes, [&] { document = parse_document(text, root); });
  co_return document;
}

// Objects that exist.

Digests OpenObject::digests() const { return Digests::decode(attribute_of(attributes, object_attribute::digests)); }

ByteSource OpenObject::source_of(Files::Range range) const {
  return [this, range]() mutable { return read_next(*reader, *held, range); };
}

Task<Checked<OpenObject>> open_object(Call& call, FileUser user, const Bucket& bucket, std::string_view key,
                                      Opening opening) {
  if (!bucket.check_key(key)) co_return no_such_key();
  const std::optional<HttpRange>& range = opening.range;
  ObjectQuestion query;
  if (opening.version) query.mutable_get()->set_version(*opening.version);
  query.mutable_get()->set_with_content(opening.with_content);
  query.mutable_get()->set_from_end(range && !range->first);
  Files::Range part;
  if (range && range->first) {
    part.offset = std::min(*range->first, Names::file_bytes_max);
    part.bytes = std::min(range->last.value_or(UINT64_MAX), Names::file_bytes_max) - part.offset + 1;
  } else if (range) {
    part.bytes = *range->last;
  }
  CO_TRY(const files::proto::Answer answer, co_await call.store.ask(std::move(user), bucket, key, query, part));
  if (answer.object().is_marker()) {
    call.common_headers.emplace_back("x-amz-delete-marker", "true");
    call.common_headers.emplace_back("x-amz-version-id", version_id_of(answer.object()));
    co_return opening.version ? is_delete_marker() : no_such_key();
  }
  OpenObject object{.entry = from_proto(answer.entries(0)),
                    .etag = answer.object().etag(),
                    .version = answer.object(),
                    .attributes = from_proto(answer.attributes())};
  if (query.get().from_end() && part.bytes > 0)
    part.offset = object.entry.bytes - std::min(object.entry.bytes, part.bytes);
  if (!opening.with_content) co_return object;
  object.reader = std::make_unique<ClusterReader>(call.store.files(), answer, part.offset);
  object.held = std::make_unique<MemoryShare::Hold>(&call.store.memory());
  co_return object;
}

Task<Checked<OpenObject>> open_named(Call& call) {
  return open_object(call, call.user, call.bucket, call.key(), {.version = call.version});
}

/// A policy may go by an object's tags, so a copy that takes those of its source must be allowed to read and set them.
static Task<Done> authorize_copied_tags(Call& call, const Bucket& bucket, const CopiedObject& named,
                                        const OpenObject& source) {
  const Pairs tags = decode_pairs(attribute_of(source.attributes, object_attribute::tags));
  if (tags.empty() || continues_upload(call.request) || call.request.header("x-amz-tagging-directive") == "REPLACE")
    co_return Done();
  CO_TRY_STATUS(
      co_await authorize(call, bucket, {.action = "GetObjectTagging", .key = named.key, .version = named.version}));
  HttpHeaders copied = headers_for_policies(call.request.headers());
  copied.emplace_back("x-amz-tagging", tags_header(tags));
  co_return authorize_also(call, {.action = "PutObjectTagging", .key = call.key(), .described_by = &copied}, false);
}

Task<Checked<CopySource>> open_copy_source(Call& call, std::optional<HttpRange> range) {
  CO_TRY(const CopiedObject named, CopiedObject::parse(call.request.header("x-amz-copy-source")));
  const std::string& key = named.key;
  const Opening opening{.version = named.version, .with_content = true, .range = range};
  CO_TRY(const Bucket bucket, co_await call.store.find_bucket(named.bucket));
  CO_TRY_STATUS(call.check_expected_owner("x-amz-source-expected-bucket-owner", bucket));
  CO_TRY_STATUS(check_version(bucket, opening.version));
  Checked<OpenObject> source = co_await open_to_read(call, bucket, key, opening);
  if (!source && source.error().status == 405)
    co_return invalid_request("The source of a copy may not be a delete marker.");
  if (!source) co_return std::unexpected(source.error());
  if (test_conditions(call.request, "x-amz-copy-source-", source->etag, source->entry.modified) != Freshness::wanted)
    co_return precondition_failed();
  const bool has_same_key = bucket.path == call.bucket.path && key == call.key();
  const bool names_version = bucket.flat && opening.version;
  if (!has_same_key || names_version) CO_TRY_STATUS(co_await authorize_copied_tags(call, bucket, named, *source));
  if (bucket.has_versions())
    call.common_headers.emplace_back("x-amz-copy-source-version-id", version_id_of(source->version));
  co_return CopySource{.object = std::move(*source),
                       .is_in_directory = !bucket.flat,
                       .has_same_coding = bucket.wants_coding() == call.bucket.wants_coding(),
                       .has_same_key = has_same_key,
                       .names_version = names_version};
}

}  // namespace asterism::s3
