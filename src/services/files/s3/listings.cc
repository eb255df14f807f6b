// The listings of a bucket: of objects in three forms, and of multipart uploads.
#include "engine/base/base64.h"
#include "engine/runtime/slices.h"
#include "services/files/flat/listing.h"
#include "services/files/s3/call.h"

namespace asterism::s3 {

namespace {

/// A page of any listing, and its document.
class ListedPage {
 public:
  ListedPage(Call& call, std::string_view root) : xml(root), call_(call), request_(call.request) {}

  /// Reads the parameters that all listings share.
  Done prepare(std::string_view max_parameter, std::string after) {
    const std::string_view encoding = request_.parameter("encoding-type");
    if (!encoding.empty() && encoding != "url") return invalid_argument("Invalid Encoding Method specified in Request");
    is_encoded_ = !encoding.empty();
    TRY(const uint32_t max, request_.count(max_parameter, Names::page_entries_max));
    wanted.set_max(max);
    wanted.set_prefix(std::string(request_.parameter("prefix")));
    wanted.set_delimiter(std::string(request_.parameter("delimiter")));
    wanted.set_after(std::move(after));
    return {};
  }

  Task<Done> ask(bool of_uploads = false) {
    ObjectQuestion query;
    *(of_uploads ? query.mutable_uploads() : query.mutable_list()) = wanted;
    CO_TRY(answer, co_await call_.store.ask(call_.user, call_.bucket, "", std::move(query)));
    co_return Done();
  }

  bool is_truncated() const { return answer.more() && wanted.max() > 0; }
  const std::string& last_key() const { return answer.object().listed().rbegin()->key(); }

  XmlWriter& add_key(std::string_view element, std::string_view key) {
    return is_encoded_ ? xml.text(element, percent_encode(key, "/")) : xml.text(element, key);
  }

  void add_parameters(std::string_view max_element) {
    add_key("Prefix", wanted.prefix());
    if (!wanted.delimiter().empty()) add_key("Delimiter", wanted.delimiter());
    if (is_encoded_) xml.text("EncodingType", "url");
    xml.number(max_element, wanted.max()).flag("IsTruncated", is_truncated());
  }

  Task<Response> finish_with_objects(std::string_view element, bool with_owners) {
    Slicer slicer;
    for (const ObjectAnswer::Listed& listed : answer.object().listed()) {
      co_await slicer.after(20);
      if (listed.is_prefix()) continue;
      xml.open(listed.is_marker() ? "DeleteMarker" : element);
      add_key("Key", listed.key());
      if (element == "Version") xml.text("VersionId", version_id_of(listed)).flag("IsLatest", !listed.is_noncurrent());
      // Whole seconds, as the header Last-Modified has them: clients compare the two.
      xml.text("LastModified", iso_time({listed.modified_us() / 1'000'000 * 1'000'000}, true));
      if (!listed.is_marker())
        xml.text("ETag", quoted(listed.etag())).number("Size", listed.bytes()).text("StorageClass", "STANDARD");
      if (with_owners) add_owner(xml, "Owner", listed.owner());
      xml.close();
    }
    for (const ObjectAnswer::Listed& listed : answer.object().listed())
      if (listed.is_prefix()) add_common_prefix(listed.key());
    co_return xml_response(xml.finish());
  }

  void add_common_prefix(std::string_view prefix) {
    xml.open("CommonPrefixes");
    add_key("Prefix", prefix).close();
  }

  ObjectQuestion::List wanted;
  files::proto::Answer answer;
  XmlWriter xml;

 private:
  Call& call_;
  const Request& request_;
  bool is_encoded_ = false;
};

Task<Response> list_objects(Call& call) {
  ListedPage page(call, "ListBucketResult");
  CO_TRY_STATUS(page.prepare("max-keys", std::string(call.request.parameter("marker"))));
  CO_TRY_STATUS(co_await page.ask());
  page.xml.text("Name", call.bucket.name);
  page.add_parameters("MaxKeys");
  page.add_key("Marker", page.wanted.after());
  if (page.is_truncated()) page.add_key("NextMarker", page.last_key());
  co_return co_await page.finish_with_objects("Contents", true);
}

Task<Response> list_objects_2(Call& call) {
  const Request& request = call.request;
  const std::string_view token = request.parameter("continuation-token");
  Bytes after(token.empty() ? request.parameter("start-after") : "");
  if (!token.empty() && !from_base64(token, after, token.size()))
    co_return invalid_argument("The continuation token provided is incorrect");
  ListedPage page(call, "ListBucketResult");
  CO_TRY_STATUS(page.prepare("max-keys", std::move(after)));
  CO_TRY_STATUS(co_await page.ask());
  page.xml.text("Name", call.bucket.name).number("KeyCount", static_cast<uint64_t>(page.answer.object().listed_size()));
  page.add_parameters("MaxKeys");
  if (request.has("continuation-token")) page.xml.text("ContinuationToken", token);
  if (request.has("start-after")) page.add_key("StartAfter", request.parameter("start-after"));
  if (page.is_truncated()) page.xml.text("NextContinuationToken", to_base64(page.last_key()));
  co_return co_await page.finish_with_objects("Contents", request.parameter("fetch-owner") == "true");
}

/// A directory has each key once, with the version "null".
Task<Response> list_versions(Call& call) {
  ListedPage page(call, "ListVersionsResult");
  CO_TRY_STATUS(page.prepare("max-keys", std::string(call.request.parameter("key-marker"))));
  const std::string_view marker = call.request.parameter("version-id-marker");
  if (call.bucket.flat) page.wanted.set_with_versions(true);
  if (call.bucket.flat && !marker.empty()) {
    CO_TRY(const uint64_t version, parse_version(marker));
    page.wanted.set_after_version(version);
  }
  CO_TRY_STATUS(co_await page.ask());
  page.xml.text("Name", call.bucket.name);
  page.add_parameters("MaxKeys");
  page.add_key("KeyMarker", page.wanted.after()).text("VersionIdMarker", marker);
  if (page.is_truncated()) {
    // The number keeps its place in the order after a null version has been deleted.
    const uint64_t number = call.bucket.has_versions() ? page.answer.object().listed().rbegin()->number() : 0;
    page.add_key("NextKeyMarker", page.last_key()).text("NextVersionIdMarker", version_text(number));
  }
  co_return co_await page.finish_with_objects("Version", true);
}

/// Uploads with a common prefix count for the page one by one, so it may be shorter than was asked for.
Task<Response> list_uploads(Call& call) {
  const std::string marker(call.request.parameter("key-marker"));
  ListedPage page(call, "ListMultipartUploadsResult");
  CO_TRY_STATUS(page.prepare("max-uploads", marker));
  if (!marker.empty()) page.wanted.set_after_upload(std::string(call.request.parameter("upload-id-marker")));
  if (const std::string common{flat::common_prefix_of(page.wanted, marker)}; !common.empty())
    page.wanted.set_after(common + '\xff');
  CO_TRY_STATUS(co_await page.ask(true));
  const auto& uploads = page.answer.object().uploads();
  page.xml.text("Bucket", call.bucket.name);
  page.add_parameters("MaxUploads");
  page.add_key("KeyMarker", marker).text("UploadIdMarker", page.wanted.after_upload());
  if (!uploads.empty())
    page.add_key("NextKeyMarker", uploads.rbegin()->key()).text("NextUploadIdMarker", uploads.rbegin()->id());
  std::set<std::string> prefixes;
  for (const files::proto::Upload& upload : uploads) {
    if (std::string common{flat::common_prefix_of(page.wanted, upload.key())}; !common.empty()) {
      prefixes.insert(std::move(common));
      continue;
    }
    page.xml.open("Upload");
    page.add_key("Key", upload.key()).text("UploadId", upload.id());
    add_owner(page.xml, "Initiator", upload.owner());
    add_owner(page.xml, "Owner", upload.owner());
    page.xml.text("StorageClass", "STANDARD").text("Initiated", iso_time({upload.begun_us()}, true)).close();
  }
  for (const std::string& prefix : prefixes) page.add_common_prefix(prefix);
  co_return xml_response(page.xml.finish());
}

}  // namespace

std::span<const Operation> listing_operations() {
  static constexpr Operation all[] = {{HttpMethod::get, "uploads", list_uploads, "ListBucketMultipartUploads"},
                                      {HttpMethod::get, "versions", list_versions, "ListBucketVersions"},
                                      {HttpMethod::get, "list-type", list_objects_2, "ListBucket"},
                                      {HttpMethod::get, "", list_objects, "ListBucket"}};
  return all;
}

}  // namespace asterism::s3
