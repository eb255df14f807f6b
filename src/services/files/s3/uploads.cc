// Multipart uploads.
#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/digest.h"
#include "engine/base/parse_as.h"
#include "engine/runtime/slices.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"

namespace asterism::s3 {

using files::proto::Upload;
using files::proto::UploadPart;

namespace {

/// The kind and type of checksum that the upload has named.
Digests digests_of_upload(const Upload& upload) {
  return Digests::decode(attribute_of(from_proto(upload.attributes()), object_attribute::digests));
}

ObjectStep step_of_upload(const Call& call) {
  ObjectStep step;
  step.set_upload(std::string(call.request.parameter("uploadId")));
  return step;
}

/// The upload, and up to `max` of its parts.
Task<Checked<files::proto::Answer>> ask_parts(Call& call, const FileUser& user, uint32_t after, uint32_t max) {
  CO_TRY_STATUS(call.check_new_key(call.key()));
  ObjectQuestion query;
  query.mutable_parts()->set_upload(std::string(call.request.parameter("uploadId")));
  query.mutable_parts()->set_after(after);
  query.mutable_parts()->set_max(max);
  co_return co_await call.store.ask(user, call.bucket, call.key(), std::move(query));
}

/// Sets the user of a request that adds a part or completes the upload. Only the request that began the upload has
/// the headers that describe the object, so policies are asked with those.
Task<Done> authorize_in_upload(Call& call) {
  HttpHeaders first;
  Act act{.action = "PutObject", .key = call.key(), .described_by = &first};
  if (has_any_policy(call)) {
    const auto found = co_await ask_parts(call, administrator, NamesObjects::parts_max, 0);
    if (!found && found.error().status >= 500) co_return std::unexpected(found.error());
    act.lacks_upload = !found && found.error().code == no_upload_code;
    if (found) {
      const Names::Attributes attributes = from_proto(found->object().uploads(0).attributes());
      first = decode_pairs(attribute_of(attributes, object_attribute::first_headers));
      first.emplace_back("x-amz-tagging", tags_header(decode_pairs(attribute_of(attributes, object_attribute::tags))));
    }
  }
  CO_TRY(call.user, co_await authorize(call, call.bucket, act));
  co_return Done();
}

Checked<Digests> read_wanted_checksum(const Request& request) {
  Digests digests;
  TRY(digests.kind, parse_checksum_kind(request.header("x-amz-checksum-algorithm")));
  const std::string_view type = request.header("x-amz-checksum-type");
  if (!digests.kind) return digests;
  digests.is_composite = type.empty() ? digests.kind != ChecksumKind::crc64nvme : type == "COMPOSITE";
  const bool is_possible = digests.is_composite ? digests.kind != ChecksumKind::crc64nvme : is_crc(*digests.kind);
  if (!is_possible || (!type.empty() && type != digests.type_text()))
    return invalid_request(fmt::format("The checksum type {} cannot be used with this algorithm.", type));
  return digests;
}

Task<Response> begin_upload(Call& call) {
  CO_TRY_STATUS(call.check_new_key(call.key()));
  CO_TRY(const ObjectStep put, call.new_put(call.key(), call.request.headers()));
  CO_TRY(Names::Attributes attributes, describe_object(call.request.headers()));
  CO_TRY(const Digests digests, read_wanted_checksum(call.request));
  attributes[object_attribute::digests] = digests.encode();
  attributes.merge(from_proto(put.put().attributes()));
  // An older node that completes the upload would leave this attribute on the object.
  const HttpHeaders first = headers_for_policies(call.request.headers());
  if (!first.empty() && call.context.member.cluster.level() >= ownership_feature_level)
    attributes[object_attribute::first_headers] = encode_pairs(first);
  call.report_encryption(is_encrypted(put.put().attributes()));
  // The uploads of a key are listed in the order in which they began.
  const std::string id =
      fmt::format("{:016x}{:016x}", static_cast<uint64_t>(call.now().us), call.context.random.next());
  ObjectStep step;
  step.set_upload(id);
  step.mutable_begin_upload()->set_mode(put.put().mode());
  to_proto(attributes, *step.mutable_begin_upload()->mutable_attributes());
  CO_TRY_STATUS(co_await call.store.take(call.user, call.bucket, call.key(), std::move(step)));
  XmlWriter xml("InitiateMultipartUploadResult");
  xml.text("Bucket", call.bucket.name).text("Key", call.key()).text("UploadId", id);
  HttpResponse response = xml_response(xml.finish());
  if (!digests.kind) co_return response;
  response.headers.emplace_back("x-amz-checksum-algorithm", names_of(*digests.kind).name);
  response.headers.emplace_back("x-amz-checksum-type", digests.type_text());
  co_return response;
}

Task<Checked<Received>> copy_part(Call& call, ByteSink sink, std::optional<ChecksumKind> kind) {
  const std::string_view header = call.request.header("x-amz-copy-source-range");
  const std::optional<HttpRange> range = HttpRange::parse(header);
  if (!header.empty() && (!range || !range->first || !range->last))
    co_return invalid_argument("The x-amz-copy-source-range value must be of the form bytes=first-last.");
  CO_TRY(const CopySource opened, co_await open_copy_source(call, range));
  const OpenObject& source = opened.object;
  if (range && *range->last >= source.entry.bytes)
    co_return fault(400, "InvalidRange",
                    fmt::format("Range specified is not valid for source object of size: {}", source.entry.bytes));
  Files::Range copied{.bytes = source.entry.bytes};
  if (range) copied = {.offset = *range->first, .bytes = *range->last - *range->first + 1};
  CO_TRY(Received received, co_await pass_bytes(call, source.source_of(copied), std::move(sink), put_bytes_max,
                                                kind ? std::vector{*kind} : std::vector<ChecksumKind>()));
  received.kind = kind;
  co_return received;
}

Task<Response> upload_part(Call& call) {
  CO_TRY_STATUS(co_await authorize_in_upload(call));
  CO_TRY(const uint32_t number, part_number_of(call.request));
  CO_TRY(const files::proto::Answer found, co_await ask_parts(call, call.user, NamesObjects::parts_max, 0));
  const std::optional<ChecksumKind> kind = digests_of_upload(found.object().uploads(0)).kind;
  const bool copies = call.request.find_header("x-amz-copy-source") != nullptr;
  const StoredAttributes& described = found.object().uploads(0).attributes();
  call.report_encryption(is_encrypted(described));
  NewContent content(call.store.files(), call.store.owner_of_pieces(call.bucket, call.key()), described);
  const auto sink = [&](Buffer bytes) { return content.write(std::move(bytes)); };
  CO_TRY(const Received received,
         co_await (copies ? copy_part(call, sink, kind) : receive_body(call, sink, put_bytes_max, kind)));
  const Digests digests = received.digests();
  ObjectStep step = step_of_upload(call);
  step.mutable_put_part()->set_number(number);
  step.mutable_put_part()->set_md5(received.md5());
  if (kind) step.mutable_put_part()->set_checksum(digests.checksum);
  CO_TRY(const ObjectAnswer stored, co_await call.store.take(call.user, call.bucket, call.key(), step, &content));
  const std::string etag = quoted(to_hex(received.md5()));
  if (copies) {
    XmlWriter xml("CopyPartResult");
    xml.text("LastModified", iso_time({stored.modified_us()}, true)).text("ETag", etag);
    if (kind) xml.text(names_of(*kind).element, digests.checksum_text());
    co_return xml_response(xml.finish());
  }
  HttpResponse response{.status = 200, .headers = {{"ETag", etag}}, .body = {}};
  if (digests.kind) response.headers.emplace_back(names_of(*digests.kind).header, digests.checksum_text());
  co_return response;
}

Task<Response> abort_upload(Call& call) {
  CO_TRY_STATUS(call.check_new_key(call.key()));
  ObjectStep step = step_of_upload(call);
  step.mutable_abort();
  CO_TRY_STATUS(co_await call.store.take(call.user, call.bucket, call.key(), std::move(step)));
  co_return empty_response(204);
}

Task<Response> list_parts(Call& call) {
  const Request& request = call.request;
  CO_TRY(const uint32_t max, request.count("max-parts", Names::page_entries_max));
  CO_TRY(uint32_t after, request.count("part-number-marker", NamesObjects::parts_max));
  if (request.parameter("part-number-marker").empty()) after = 0;
  CO_TRY(const files::proto::Answer answer, co_await ask_parts(call, call.user, after, max));
  const Upload& upload = answer.object().uploads(0);
  const auto& parts = answer.object().parts();
  const Digests digests = digests_of_upload(upload);
  XmlWriter xml("ListPartsResult");
  xml.text("Bucket", call.bucket.name).text("Key", call.key()).text("UploadId", upload.id());
  add_owner(xml, "Initiator", upload.owner());
  add_owner(xml, "Owner", upload.owner());
  xml.text("StorageClass", "STANDARD").number("PartNumberMarker", after);
  xml.number("NextPartNumberMarker", parts.empty() ? 0 : parts.rbegin()->number());
  xml.number("MaxParts", max).flag("IsTruncated", answer.more() && max > 0);
  if (digests.kind)
    xml.text("ChecksumAlgorithm", names_of(*digests.kind).name).text("ChecksumType", digests.type_text());
  for (const UploadPart& part : parts) {
    xml.open("Part").number("PartNumber", part.number()).text("LastModified", iso_time({part.modified_us()}, true));
    xml.text("ETag", quoted(to_hex(part.md5()))).number("Size", part.bytes());
    if (digests.kind) xml.text(names_of(*digests.kind).element, to_base64(part.checksum()));
    xml.close();
  }
  co_return xml_response(xml.finish());
}

// Completion.

/// An upload with all of its parts, by their numbers.
struct WholeUpload {
  Upload upload{};
  std::map<uint32_t, UploadPart> parts{};
};

Task<Checked<WholeUpload>> ask_all_parts(Call& call) {
  WholeUpload whole;
  for (bool more = true; more;) {
    const uint32_t after = whole.parts.empty() ? 0 : whole.parts.rbegin()->first;
    CO_TRY(const files::proto::Answer answer, co_await ask_parts(call, call.user, after, Names::page_entries_max));
    whole.upload = answer.object().uploads(0);
    for (const UploadPart& part : answer.object().parts()) whole.parts[part.number()] = part;
    more = answer.more();
  }
  co_return whole;
}

Checked<std::vector<const UploadPart*>> choose_parts(const XmlElement& document, const WholeUpload& whole,
                                                     std::optional<ChecksumKind> kind) {
  std::vector<const UploadPart*> chosen;
  for (const XmlElement& wanted : document.all("Part")) {
    spend_work(10);
    const uint64_t number = parse_as<uint64_t>(trim(wanted.text_of("PartNumber"))).value_or(0);
    if (!chosen.empty() && number <= chosen.back()->number())
      return fault(400, "InvalidPartOrder", "The list of parts was not in ascending order.");
    const auto found = whole.parts.find(static_cast<uint32_t>(std::min<uint64_t>(number, UINT32_MAX)));
    const std::string_view checksum = kind ? trim(wanted.text_of(names_of(*kind).element)) : "";
    if (found == whole.parts.end() || plain_etag(wanted.text_of("ETag")) != to_hex(found->second.md5()) ||
        (!checksum.empty() && checksum != to_base64(found->second.checksum())))
      return fault(400, "InvalidPart",
                   fmt::format("Part {} was not uploaded, or has another ETag or checksum.", number));
    if (!chosen.empty() && chosen.back()->bytes() < NamesObjects::part_bytes_min)
      return fault(400, "EntityTooSmall",
                   fmt::format("Each part but the last has at least {} bytes.", NamesObjects::part_bytes_min));
    chosen.push_back(&found->second);
  }
  return chosen;
}

Bytes checksum_of_parts(const Digests& digests) {
  Checksum composite(*digests.kind);
  Bytes whole = digests.parts.front().checksum;
  for (const Digests::Part& part : digests.parts) {
    spend_work(50);
    composite.add(part.checksum);
    if (!digests.is_composite && &part != digests.parts.data())
      whole = join_crcs(*digests.kind, whole, part.checksum, part.bytes);
  }
  return digests.is_composite ? composite.finish() : whole;
}

/// Fills the step that joins the parts, and gives the digests of the object.
Checked<Digests> plan_completion(const Request& request, const XmlElement& document, const WholeUpload& whole,
                                 ObjectStep::Put& put) {
  Digests digests = digests_of_upload(whole.upload);
  TRY(const auto chosen, choose_parts(document, whole, digests.kind));
  Bytes md5s;
  uint64_t bytes = 0;
  for (const UploadPart* part : chosen) {
    UploadPart& named = *put.add_parts();
    named.set_number(part->number());
    named.set_md5(part->md5());
    md5s += part->md5();
    bytes += part->bytes();
    digests.parts.push_back({.bytes = part->bytes(), .checksum = part->checksum()});
  }
  if (parse_as<uint64_t>(request.header("x-amz-mp-object-size")).value_or(bytes) != bytes)
    return invalid_request("The provided 'x-amz-mp-object-size' header value does not match what was computed.");
  digests.upload = whole.upload.id();
  digests.part_count = static_cast<uint32_t>(chosen.size());
  if (digests.kind) {
    digests.checksum = checksum_of_parts(digests);
    const std::string_view given = request.header(names_of(*digests.kind).header);
    if (!given.empty() && given != digests.checksum_text() && given != to_base64(digests.checksum))
      return bad_digest(names_of(*digests.kind).name);
  }
  Names::Attributes attributes = from_proto(whole.upload.attributes());
  attributes.erase(object_attribute::first_headers);
  attributes[object_attribute::etag] = fmt::format("{}-{}", to_hex(md5(md5s)), chosen.size());
  attributes[object_attribute::digests] = digests.encode();
  to_proto(attributes, *put.mutable_attributes());
  put.set_mode(whole.upload.mode());
  return digests;
}

HttpResponse completion_result(const Call& call, const ObjectAnswer& stored, const Digests& digests) {
  XmlWriter xml("CompleteMultipartUploadResult");
  xml.text("Location", call.location_of(call.key())).text("Bucket", call.bucket.name).text("Key", call.key());
  add_checksum(xml.text("ETag", quoted(stored.etag())), digests);
  HttpResponse response = xml_response(xml.finish());
  add_new_version(response.headers, stored);
  return response;
}

Task<Response> join_upload(Call& call, const XmlElement& document) {
  constexpr size_t many_parts = 100;
  CO_TRY(const WholeUpload whole, co_await ask_all_parts(call));
  ObjectStep step = call.new_put();
  step.set_upload(whole.upload.id());
  call.set_condition(step);
  Checked<Digests> digests;
  co_await in_slices_if(whole.parts.size() > many_parts,
                        [&] { digests = plan_completion(call.request, document, whole, *step.mutable_put()); });
  CO_TRY_STATUS(digests);
  for (const UploadPart& chosen : step.put().parts())
    for (const Bytes& nonce : whole.parts.at(chosen.number()).nonces()) {
      CO_TRY(const bool has_key, co_await call.store.files().content_keys().still_has_key(nonce));
      if (!has_key)
        co_return fault(400, "InvalidPart",
                        fmt::format("The cluster has lost the key that encrypts part {}. Upload that part again.",
                                    chosen.number()));
    }
  CO_TRY(const ObjectAnswer stored, co_await call.store.take(call.user, call.bucket, call.key(), std::move(step)));
  call.report_encryption(is_encrypted(whole.upload.attributes()));
  co_return completion_result(call, stored, *digests);
}

Task<Response> complete_upload(Call& call) {
  CO_TRY_STATUS(co_await authorize_in_upload(call));
  CO_TRY(const XmlElement document, co_await receive_document(call, "CompleteMultipartUpload"));
  if (document.find("Part") == nullptr) co_return malformed_xml("it names no part");
  Response response = co_await join_upload(call, document);
  if (response || (response.error().code != no_upload_code && response.error().status != 412)) co_return response;
  // A client whose answer was lost asks again.
  const Checked<OpenObject> object = co_await open_object(call, call.user, call.bucket, call.key());
  if (!object && object.error().status >= 500) co_return std::unexpected(object.error());
  const Digests digests = object ? object->digests() : Digests();
  if (digests.upload.empty() || digests.upload != call.request.parameter("uploadId")) co_return response;
  call.report_encryption(object->attributes.contains(object_attribute::encrypted));
  co_return completion_result(call, object->version, digests);
}

}  // namespace

std::span<const Operation> upload_operations() {
  using enum HttpMethod;
  static constexpr Operation all[] = {{post, "uploads", begin_upload, "PutObject"},
                                      {put, "uploadId", upload_part, Operation::asks_itself},
                                      {post, "uploadId", complete_upload, Operation::asks_itself},
                                      {delete_, "uploadId", abort_upload, "AbortMultipartUpload"},
                                      {get, "uploadId", list_parts, "ListMultipartUploadParts"}};
  return all;
}

}  // namespace asterism::s3
