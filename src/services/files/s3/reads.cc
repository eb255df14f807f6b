// GetObject, HeadObject and GetObjectAttributes.
#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/parse_as.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"

namespace asterism::s3 {

namespace {

/// The bytes of an object that a response has.
struct Selection {
  Files::Range range{};
  bool is_partial = false;
  Bytes part_checksum{};
};

Checked<Selection> select_part(const Request& request, const OpenObject& object, const Digests& digests) {
  TRY(const uint32_t number, part_number_of(request));
  if (number > std::max(digests.part_count, 1u))
    return fault(416, "InvalidPartNumber", "The requested partnumber is not satisfiable");
  // An object that was not uploaded in parts is its own first part.
  if (digests.part_count == 0)
    return Selection{.range = {.bytes = object.entry.bytes},
                     .is_partial = object.entry.bytes > 0,
                     .part_checksum = digests.checksum};
  if (digests.parts.empty()) return not_implemented("Reading by parts of an object with so many sizes of parts");
  const Digests::Part& part = digests.parts[number - 1];
  Selection selection{.range = {.bytes = part.bytes}, .is_partial = part.bytes > 0, .part_checksum = part.checksum};
  for (size_t i = 0; i + 1 < number; ++i) selection.range.offset += digests.parts[i].bytes;
  return selection;
}

Checked<Selection> select_range(Call& call, const std::optional<HttpRange>& range, uint64_t bytes) {
  // The last bytes of an empty object are all of it (RFC 9110 14.1.1).
  if (!range || (bytes == 0 && !range->first && *range->last > 0)) return Selection{.range = {.bytes = bytes}};
  const auto [offset, size] = range->within(bytes);
  if (size == 0) {
    call.common_headers.emplace_back("Content-Range", fmt::format("bytes */{}", bytes));
    return fault(416, "InvalidRange", "The requested range is not satisfiable");
  }
  return Selection{.range = {.offset = offset, .bytes = size}, .is_partial = true};
}

/// The stored headers, or what the request wants in their place.
Checked<HttpHeaders> headers_of_object(const Call& call, const OpenObject& object) {
  constexpr std::string_view prefix = "response-";
  constexpr std::string_view replaceable[] = {"cache-control",    "content-disposition", "content-encoding",
                                              "content-language", "content-type",        "expires"};
  HttpHeaders headers = decode_pairs(attribute_of(object.attributes, object_attribute::headers));
  for (const auto& [parameter, value] : call.request.http().query) {
    if (!parameter.starts_with(prefix)) continue;
    const std::string name = parameter.substr(prefix.size());
    if (std::ranges::count(replaceable, name) == 0) continue;
    if (call.has_logins() && call.signer.name.empty())
      return invalid_request("Request specific response headers cannot be used for anonymous GET requests.");
    std::erase_if(headers, [&](const auto& header) { return header.first == name; });
    headers.emplace_back(name, value);
  }
  if (std::ranges::count(headers, "content-type", &HttpHeaders::value_type::first) == 0)
    headers.emplace_back("Content-Type", "binary/octet-stream");
  headers.emplace_back("ETag", quoted(object.etag));
  headers.emplace_back("Last-Modified", http_time(object.entry.modified));
  headers.emplace_back("Accept-Ranges", "bytes");
  if (const BytesView tags = attribute_of(object.attributes, object_attribute::tags); !tags.empty())
    headers.emplace_back("x-amz-tagging-count", std::to_string(decode_pairs(tags).size()));
  call.add_version(headers, object.version);
  add_locks(headers, object.attributes);
  if (object.attributes.contains(object_attribute::encrypted))
    headers.emplace_back(encryption_header, encryption_algorithm);
  return headers;
}

/// A range never has the checksum of the whole: clients would compare it with what they get.
void describe_selection(const Request& request, const OpenObject& object, const Digests& digests,
                        const Selection& selection, HttpResponse& response) {
  HttpHeaders& headers = response.headers;
  if (selection.is_partial) {
    response.status = 206;
    const Files::Range& range = selection.range;
    headers.emplace_back("Content-Range", fmt::format("bytes {}-{}/{}", range.offset, range.offset + range.bytes - 1,
                                                      object.entry.bytes));
  }
  if (request.has("partNumber") && digests.part_count > 0)
    headers.emplace_back("x-amz-mp-parts-count", std::to_string(digests.part_count));
  if (request.header("x-amz-checksum-mode") != "ENABLED" || !digests.kind) return;
  if (!selection.is_partial) return add_checksum(headers, digests);
  if (selection.part_checksum.empty()) return;
  headers.emplace_back(names_of(*digests.kind).header, to_base64(selection.part_checksum));
  headers.emplace_back("x-amz-checksum-type", digests.type_text());
}

Task<Response> send_content(Call& call, const OpenObject& object, Files::Range range, HttpResponse response) {
  const ByteSource next = object.source_of(range);
  // Read before the status is sent, so that an object without copies is an error and not a short answer.
  CO_TRY(Bytes bytes, co_await next());
  if (bytes.size() == range.bytes) {
    response.body = std::move(bytes);
    co_return response;
  }
  CO_TRY_STATUS(co_await call.begin_response(std::move(response), range.bytes));
  while (!bytes.empty()) {
    CO_TRY_STATUS(co_await call.exchange.write(std::move(bytes)));
    CO_TRY(bytes, co_await next());
  }
  co_return HttpResponse();
}

void add_object_parts(const Request& request, const Digests& digests, XmlWriter& xml) {
  const uint64_t max = std::min<uint64_t>(parse_as<uint64_t>(request.header("x-amz-max-parts")).value_or(1000), 1000);
  const uint64_t after = parse_as<uint64_t>(request.header("x-amz-part-number-marker")).value_or(0);
  const uint64_t begin = std::min<uint64_t>(after, digests.parts.size());
  const uint64_t end = std::min<uint64_t>(begin + max, digests.parts.size());
  xml.open("ObjectParts").number("PartsCount", digests.part_count).number("PartNumberMarker", after);
  xml.number("NextPartNumberMarker", end).number("MaxParts", max).flag("IsTruncated", end < digests.parts.size());
  for (uint64_t i = begin; i < end; ++i) {
    const Digests::Part& part = digests.parts[i];
    xml.open("Part").number("PartNumber", i + 1).number("Size", part.bytes);
    if (digests.kind && !part.checksum.empty()) xml.text(names_of(*digests.kind).element, to_base64(part.checksum));
    xml.close();
  }
  xml.close();
}

}  // namespace

Task<Response> get_object(Call& call) {
  const Request& request = call.request;
  const bool is_head = request.http().method == HttpMethod::head;
  std::optional<HttpRange> range = HttpRange::parse(request.header("range"));
  if (range && request.has("partNumber"))
    co_return invalid_request("Cannot specify both Range header and partNumber query parameter");
  if (request.find_header(encryption_header) != nullptr)
    co_return invalid_argument("x-amz-server-side-encryption header is not supported for this operation.");
  const std::string_view if_range = request.header("if-range");
  const Opening opening{
      .version = call.version, .with_content = !is_head, .range = if_range.empty() ? range : std::nullopt};
  CO_TRY(const OpenObject object, co_await open_to_read(call, call.bucket, call.key(), opening));
  if (!if_range.empty() && plain_etag(if_range) != object.etag && if_range != http_time(object.entry.modified))
    range.reset();
  const Freshness freshness = test_conditions(request, "", object.etag, object.entry.modified);
  if (freshness == Freshness::failed) co_return precondition_failed();
  HttpResponse response;
  CO_TRY(response.headers, headers_of_object(call, object));
  if (freshness == Freshness::not_modified) {
    response.status = 304;
    co_return response;
  }
  const Digests digests = object.digests();
  CO_TRY(const Selection selection, request.has("partNumber") ? select_part(request, object, digests)
                                                              : select_range(call, range, object.entry.bytes));
  describe_selection(request, object, digests, selection, response);
  if (!is_head) co_return co_await send_content(call, object, selection.range, std::move(response));
  CO_TRY_STATUS(co_await call.begin_response(std::move(response), selection.range.bytes));
  co_return HttpResponse();
}

Task<Response> get_object_attributes(Call& call) {
  CO_TRY(const OpenObject object,
         co_await open_to_read(call, call.bucket, call.key(), {.version = call.version}, "GetObjectAttributes"));
  const std::vector<std::string_view> wanted = list_items(call.request.header("x-amz-object-attributes"));
  const auto wants = [&](std::string_view name) { return std::ranges::count(wanted, name) > 0; };
  const Digests digests = object.digests();
  XmlWriter xml("GetObjectAttributesResponse");
  if (wants("ETag")) xml.text("ETag", object.etag);
  if (wants("Checksum") && digests.kind) {
    add_checksum(xml.open("Checksum"), digests);
    xml.close();
  }
  if (wants("ObjectParts") && digests.part_count > 0) add_object_parts(call.request, digests, xml);
  if (wants("StorageClass")) xml.text("StorageClass", "STANDARD");
  if (wants("ObjectSize")) xml.number("ObjectSize", object.entry.bytes);
  HttpResponse response = xml_response(xml.finish());
  response.headers.emplace_back("Last-Modified", http_time(object.entry.modified));
  call.add_version(response.headers, object.version);
  co_return response;
}

}  // namespace asterism::s3
