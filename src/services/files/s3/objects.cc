// Writing, copying, tagging and deleting objects.
#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/hash.h"
#include "engine/base/parse_as.h"
#include "engine/runtime/in_parallel.h"
#include "services/files/defects.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"
#include "services/files/s3/form.h"
#include "services/files/s3/notification_rules.h"

namespace asterism::s3 {

namespace {

/// Of an object whose key ends in '/'.
constexpr uint64_t directory_body_bytes_max = 1024;
constexpr size_t deleted_keys_max = 1000, deleted_at_once = 100;

/// An object on its way into the bucket. It gets its name, with all that describes it, in one step.
class NewObject {
 public:
  NewObject(Call& call, std::string key, ObjectStep step, Names::Attributes attributes)
      : call_(call),
        key_(std::move(key)),
        step_(std::move(step)),
        attributes_(std::move(attributes)),
        content_(call.store.files(), call.store.owner_of_pieces(call.bucket, key_), step_.put().attributes()) {}

  bool is_directory() const { return !call_.bucket.flat && key_.ends_with('/'); }
  uint64_t bytes_max() const {
    if (!is_directory()) return put_bytes_max;
    // The body of a directory is an attribute, and those are not encrypted.
    return is_encrypted(step_.put().attributes()) ? 0 : directory_body_bytes_max;
  }

  /// So that no large body is sent, and stored, for a request that is refused anyway.
  Task<Done> ask_first(ObjectStep::Condition condition = {}) {
    ObjectQuestion query;
    *query.mutable_may_put() = std::move(condition);
    CO_TRY_STATUS(co_await call_.store.ask(call_.user, call_.bucket, key_, std::move(query)));
    co_return Done();
  }

  ByteSink sink() {
    return [this](Buffer bytes) {
      if (!is_directory()) return content_.write(std::move(bytes));
      attributes_[object_attribute::body] += bytes.view();
      return finished(Status());
    };
  }

  Task<Checked<ObjectAnswer>> publish(const Received& received) {
    attributes_[object_attribute::etag] = to_hex(received.md5());
    if (received.kind) attributes_[object_attribute::digests] = received.digests().encode();
    to_proto(attributes_, *step_.mutable_put()->mutable_attributes());
    FileUser user = call_.user;
    // An SDK that repeats a conditional write, whose answer it has lost, must not lose the race against itself.
    const std::string_view invocation = call_.request.header("amz-sdk-invocation-id");
    if (step_.has_condition() && !invocation.empty())
      user.request = xxh3(fmt::format("{}\n{}\n{}\n{}{}", invocation, call_.requester.name, call_.bucket.path_of(key_),
                                      received.md5(), step_.condition().SerializeAsString()));
    CO_TRY_STATUS(co_await plant_bugs());
    co_return co_await call_.store.take(std::move(user), call_.bucket, key_, std::move(step_), &content_);
  }

 private:
  Task<Done> plant_bugs() {
    const Defects& defects = call_.context.defects;
    if (defects.has(defect::test_condition_before_put)) {
      CO_TRY_STATUS(co_await ask_first(step_.condition()));
      step_.clear_condition();
    }
    if (defects.has(defect::put_name_before_content) && !step_.has_condition())
      CO_TRY_STATUS(co_await call_.store.take(call_.user, call_.bucket, key_, step_));
    if (defects.has(defect::remove_before_put) && !step_.has_condition()) {
      ObjectStep removal;
      removal.set_remove(true);
      CO_TRY_STATUS(co_await call_.store.take(call_.user, call_.bucket, key_, removal));
    }
    co_return Done();
  }

  Call& call_;
  const std::string key_;
  ObjectStep step_;
  Names::Attributes attributes_;
  NewContent content_;
};

// Copies.

/// Headers and tags, each from the source or from the request.
Checked<Names::Attributes> describe_copy(const Request& request, const OpenObject& source) {
  TRY(Names::Attributes attributes, describe_object(request.headers()));
  for (const auto& [header, name] : {std::pair("x-amz-metadata-directive", &object_attribute::headers),
                                     std::pair("x-amz-tagging-directive", &object_attribute::tags)}) {
    const std::string_view directive = request.header(header);
    if (directive == "REPLACE") continue;
    if (!directive.empty() && directive != "COPY") return invalid_argument(fmt::format("Unknown {}.", header));
    attributes.erase(*name);
    if (const BytesView value = attribute_of(source.attributes, *name); !value.empty()) attributes[*name] = value;
  }
  return attributes;
}

HttpResponse copy_result(const ObjectAnswer& stored, const Digests& digests) {
  XmlWriter xml("CopyObjectResult");
  xml.text("LastModified", iso_time({stored.modified_us()}, true)).text("ETag", quoted(stored.etag()));
  add_checksum(xml, digests);
  HttpResponse response = xml_response(xml.finish());
  add_new_version(response.headers, stored);
  return response;
}

/// The copy has the pieces of its source, and so its ETag and checksum.
Task<Response> share_content(Call& call, const OpenObject& source, ObjectStep step, Names::Attributes attributes) {
  for (const std::string* name : {&object_attribute::etag, &object_attribute::digests})
    if (const BytesView value = attribute_of(source.attributes, *name); !value.empty()) attributes[*name] = value;
  to_proto(attributes, *step.mutable_put()->mutable_attributes());
  ObjectStep::Source& shared = *step.mutable_put()->mutable_source();
  shared.set_id(call.bucket.flat ? source.version.number() : source.entry.id);
  shared.set_version(source.entry.version);
  shared.set_has_own_copies(source.entry.copies != 0);
  CO_TRY(const ObjectAnswer stored, co_await call.store.take(call.user, call.bucket, call.key(), std::move(step)));
  co_return copy_result(stored, source.digests());
}

Task<Response> copy_object(Call& call, ObjectStep step) {
  const Request& request = call.request;
  CO_TRY(const CopySource opened, co_await open_copy_source(call, std::nullopt));
  const OpenObject& source = opened.object;
  CO_TRY(std::optional<ChecksumKind> kind, parse_checksum_kind(request.header("x-amz-checksum-algorithm")));
  const bool keeps_encryption =
      is_encrypted(step.put().attributes()) == source.attributes.contains(object_attribute::encrypted);
  const bool changes = request.find_header(encryption_header) != nullptr || !keeps_encryption ||
                       request.header("x-amz-metadata-directive") == "REPLACE" || kind ||
                       request.header("x-amz-tagging-directive") == "REPLACE" ||
                       !request.header("x-amz-storage-class").empty();
  if (opened.has_same_key && !opened.names_version && !changes)
    co_return invalid_request(
        "This copy request is illegal because it is trying to copy an object to itself without "
        "changing the object's metadata, storage class or checksum.");
  CO_TRY(const Names::Attributes attributes, describe_copy(request, source));
  const std::optional<ChecksumKind> kind_of_source = source.digests().kind;
  if (!kind) kind = kind_of_source;
  // Only contents of one group share pieces.
  const bool has_same_owner = call.bucket.flat ? opened.has_same_key : opened.is_in_directory;
  const bool has_same_form = kind == kind_of_source && keeps_encryption && opened.has_same_coding;
  if (has_same_owner && has_same_form && source.entry.bytes > Names::small_bytes_max) {
    // The copy will need the keys of its source, whose parts may each have another one.
    CO_TRY_STATUS(co_await source.reader->check_keys());
    Response shared = co_await share_content(call, source, step, attributes);
    // The reader still has the content that a changed source had.
    if (shared || shared.error().code != source_changed_code) co_return shared;
  }
  NewObject copy(call, call.key(), std::move(step), attributes);
  if (source.entry.bytes > Names::small_bytes_max) CO_TRY_STATUS(co_await copy.ask_first());
  CO_TRY(Received received,
         co_await pass_bytes(call, source.source_of({.bytes = source.entry.bytes}), copy.sink(), copy.bytes_max(),
                             kind ? std::vector{*kind} : std::vector<ChecksumKind>()));
  received.kind = kind;
  CO_TRY(const ObjectAnswer stored, co_await copy.publish(received));
  co_return copy_result(stored, received.digests());
}

Task<Response> put_object(Call& call) {
  const Request& request = call.request;
  CO_TRY_STATUS(call.check_new_key(call.key()));
  if (request.has("partNumber")) co_return invalid_argument("A part needs the parameter uploadId.");
  CO_TRY(ObjectStep step, call.new_put(call.key(), request.headers()));
  call.set_condition(step);
  call.report_encryption(is_encrypted(step.put().attributes()));
  if (request.find_header("x-amz-copy-source") != nullptr) co_return co_await copy_object(call, std::move(step));
  CO_TRY(Names::Attributes attributes, describe_object(request.headers()));
  NewObject object(call, call.key(), std::move(step), std::move(attributes));
  if (parse_as<uint64_t>(request.header("content-length")).value_or(UINT64_MAX) > Names::small_bytes_max)
    CO_TRY_STATUS(co_await object.ask_first());
  CO_TRY(const Received received, co_await receive_body(call, object.sink(), object.bytes_max()));
  CO_TRY(const ObjectAnswer stored, co_await object.publish(received));
  HttpResponse response{.status = 200, .headers = {{"ETag", quoted(stored.etag())}}, .body = {}};
  add_checksum(response.headers, received.digests());
  add_new_version(response.headers, stored);
  co_return response;
}

// Forms.

/// Gives the file of a form.
class FormBody {
 public:
  FormBody(HttpExchange& exchange, FormDecoder decoder) : exchange_(exchange), decoder_(std::move(decoder)) {}

  Task<Done> read_fields() {
    while (!decoder_.has_reached_file()) CO_TRY_STATUS(co_await read_more());
    co_return Done();
  }
  Task<Checked<Bytes>> read_file() {
    while (content_.empty() && !is_at_end_) CO_TRY_STATUS(co_await read_more());
    co_return std::exchange(content_, {});
  }
  const FormDecoder& decoder() const { return decoder_; }

 private:
  Task<Done> read_more() {
    CO_TRY(content_, co_await exchange_.read());
    is_at_end_ = content_.empty();
    co_return is_at_end_ ? decoder_.finish() : decoder_.decode(content_);
  }

  HttpExchange& exchange_;
  FormDecoder decoder_;
  Bytes content_;
  bool is_at_end_ = false;
};

/// The fields of a form, with its ACL and its tags under the names that PutObject has for them.
Checked<HttpHeaders> headers_of_form(FormFields fields) {
  fields["x-amz-acl"] = fields["acl"];
  if (const std::string& tagging = fields["tagging"]; !tagging.empty()) {
    TRY(const XmlElement document, parse_document(tagging, "Tagging"));
    TRY(const Pairs tags, parse_tags(document, object_tags_max));
    fields["x-amz-tagging"] = tags_header(tags);
  }
  return HttpHeaders(fields.begin(), fields.end());
}

HttpResponse form_response(const Call& call, const std::string& key, const std::string& etag, FormFields& fields) {
  const std::string location = call.location_of(key);
  const std::string& status = fields["success_action_status"];
  HttpResponse response = empty_response(status == "200" ? 200 : 204);
  if (const std::string& target = fields["success_action_redirect"]; !target.empty()) {
    response.status = 303;
    response.headers = {
        {"Location", fmt::format("{}{}bucket={}&key={}&etag={}", target, target.contains('?') ? '&' : '?',
                                 call.bucket.name, percent_encode(key), percent_encode(etag))}};
    return response;
  }
  if (status == "201") {
    XmlWriter xml("PostResponse", false);
    xml.text("Location", location).text("Bucket", call.bucket.name).text("Key", key).text("ETag", etag);
    response = xml_response(xml.finish());
    response.status = 201;
  }
  response.headers.emplace_back("ETag", etag);
  response.headers.emplace_back("Location", location);
  return response;
}

// Deletions.

Task<Checked<ObjectAnswer>> delete_key(Call& call, FileUser user, std::string_view key, VersionId version,
                                       ObjectStep step) {
  if (!call.bucket.check_key(key)) co_return ObjectAnswer();  // no object has such a key
  // Its delete marker would be a new key.
  if (call.bucket.has_versions() && !version) CO_TRY_STATUS(call.check_new_key(key));
  step.set_remove(true);
  call.set_event(step, event_name::remove);
  if (version && call.bucket.flat) {
    CO_TRY(const bool bypasses, wants_bypass(call, key));
    step.set_version(*version);
    step.set_bypasses_governance(bypasses);
  }
  co_return co_await call.store.take(std::move(user), call.bucket, key, std::move(step));
}

Task<Response> delete_object(Call& call) {
  ObjectStep step;
  call.set_condition(step);
  CO_TRY(const ObjectAnswer removed, co_await delete_key(call, call.user, call.key(), call.version, std::move(step)));
  HttpResponse response = empty_response(204);
  call.add_version(response.headers, removed);
  if (removed.is_marker()) response.headers.emplace_back("x-amz-delete-marker", "true");
  co_return response;
}

Task<Checked<ObjectAnswer>> delete_listed(Call& call, const XmlElement& object) {
  Act act{.action = "DeleteObject", .key = object.text_of("Key")};
  if (object.find("VersionId") != nullptr) {
    const Checked<uint64_t> version = parse_version(object.text_of("VersionId"));
    if (!version || !check_version(call.bucket, *version))
      co_return fault(404, "NoSuchVersion", "The specified version does not exist.");
    act.version = *version;
  }
  if (object.find("Size") != nullptr || object.find("LastModifiedTime") != nullptr)
    co_return not_implemented("A condition other than the ETag");
  // The work of a policy's patterns grows with the key.
  if (act.key.size() > Names::path_bytes_max) CO_TRY_STATUS(call.check_new_key(act.key));
  if (object.find("ETag") != nullptr) act.etag = object.text_of("ETag");
  CO_TRY(FileUser user, co_await authorize(call, call.bucket, act));
  ObjectStep step;
  if (act.etag) step.mutable_condition()->add_matches(std::string(plain_etag(*act.etag)));
  co_return co_await delete_key(call, std::move(user), act.key, act.version, std::move(step));
}

// Tags.

Task<Response> get_object_tags(Call& call) {
  CO_TRY(const OpenObject object, co_await open_named(call));
  call.add_version(call.common_headers, object.version);
  co_return xml_response(tags_document(decode_pairs(attribute_of(object.attributes, object_attribute::tags))));
}

Task<Response> set_object_tags(Call& call) {
  const bool deletes = call.request.http().method == HttpMethod::delete_;
  Pairs tags;
  if (!deletes) {
    CO_TRY_STATUS(call.check_signed_or_policy());
    CO_TRY(const XmlElement document, co_await receive_document(call, "Tagging"));
    CO_TRY(tags, parse_tags(document, object_tags_max));
    CO_TRY_STATUS(co_await authorize_document(call, "PutObjectTagging", {{"x-amz-tagging", tags_header(tags)}}));
  }
  if (call.bucket.flat) {
    ObjectStep step;
    to_proto({{object_attribute::tags, encode_pairs(tags)}}, *step.mutable_describe()->mutable_attributes());
    CO_TRY_STATUS(co_await describe_named(call, std::move(step)));
  } else {
    CO_TRY_STATUS(co_await open_named(call));
    CO_TRY_STATUS(co_await call.store.files().set_any_attribute(call.user, call.bucket.path_of(call.key()),
                                                                object_attribute::tags, encode_pairs(tags)));
  }
  co_return empty_response(deletes ? 204 : 200);
}

}  // namespace

Task<Done> describe_named(Call& call, ObjectStep step) {
  if (!call.bucket.check_key(call.key())) co_return no_such_key();
  if (call.version) step.set_version(*call.version);
  CO_TRY(const ObjectAnswer described, co_await call.store.take(call.user, call.bucket, call.key(), std::move(step)));
  call.add_version(call.common_headers, described);
  co_return Done();
}

Task<Response> post_object(Call& call) {
  CO_TRY(FormDecoder decoder, FormDecoder::of_content_type(call.request.header("content-type")));
  FormBody body(call.exchange, std::move(decoder));
  CO_TRY_STATUS(co_await body.read_fields());
  FormFields fields = body.decoder().fields();
  CO_TRY(Signer signer, find_form_signer(fields, call.has_logins() ? &call.context.access : nullptr));
  call.act_as(std::move(signer));
  CO_TRY_STATUS(call.check_signed_or_policy());
  CO_TRY_STATUS(call.count_request());
  if (!fields.contains("key")) co_return invalid_argument("Bucket POST must contain a field named 'key'.");
  constexpr std::string_view file_name = "${filename}";
  std::string& key = fields["key"];
  if (const size_t at = key.find(file_name); at != key.npos)
    key.replace(at, file_name.size(), body.decoder().file_name());
  fields["bucket"] = call.bucket.name;
  CO_TRY(const SizeRange sizes, check_form_policy(fields, call.now()));
  CO_TRY_STATUS(call.check_new_key(key));
  CO_TRY(const HttpHeaders headers, headers_of_form(fields));
  CO_TRY(call.user,
         co_await authorize(call, call.bucket, {.action = "PutObject", .key = key, .described_by = &headers}));
  CO_TRY_STATUS(check_implemented(headers));
  CO_TRY(Names::Attributes attributes, describe_object(headers));
  CO_TRY(ObjectStep step, call.new_put(key, headers));
  call.report_encryption(is_encrypted(step.put().attributes()));
  NewObject object(call, key, std::move(step), std::move(attributes));
  CO_TRY_STATUS(co_await object.ask_first());
  std::vector<ChecksumKind> kinds;
  for (const ChecksumNames& each : all_checksums())
    if (fields.contains(std::string(each.header))) kinds.push_back(each.kind);
  CO_TRY(Received received, co_await pass_bytes(
                                call, [&] { return body.read_file(); }, object.sink(),
                                std::min(sizes.bytes_max, object.bytes_max()), kinds));
  if (received.bytes < sizes.bytes_min)
    co_return fault(400, "EntityTooSmall", "Your proposed upload is smaller than the minimum allowed size");
  for (const ChecksumKind kind : kinds) {
    const ChecksumNames& names = names_of(kind);
    if (fields[std::string(names.header)] != to_base64(received.sums.at(kind))) co_return bad_digest(names.name);
    received.kind = kind;
  }
  CO_TRY(const ObjectAnswer stored, co_await object.publish(received));
  add_new_version(call.common_headers, stored);
  co_return form_response(call, key, quoted(stored.etag()), fields);
}

Task<Response> delete_objects(Call& call) {
  CO_TRY_STATUS(call.check_signed_or_policy());
  CO_TRY(const XmlElement document, co_await receive_document(call, "Delete"));
  std::vector<const XmlElement*> objects;
  for (const XmlElement& object : document.all("Object")) objects.push_back(&object);
  if (objects.empty() || objects.size() > deleted_keys_max)
    co_return malformed_xml(fmt::format("it names 1 to {} objects", deleted_keys_max));
  // Side by side, so that they share the syncs of the names.
  std::vector<Checked<ObjectAnswer>> outcomes(objects.size());
  co_await in_parallel(objects.size(), deleted_at_once,
                       [&](size_t i) -> Task<void> { outcomes[i] = co_await delete_listed(call, *objects[i]); });

  const bool is_quiet = trim(document.text_of("Quiet")) == "true";
  XmlWriter xml("DeleteResult");
  for (size_t i = 0; i < objects.size(); ++i) {
    const Checked<ObjectAnswer>& outcome = outcomes[i];
    if (outcome && is_quiet) continue;
    xml.open(outcome ? "Deleted" : "Error").text("Key", objects[i]->text_of("Key"));
    if (const XmlElement* version = objects[i]->find("VersionId")) xml.text("VersionId", version->text);
    if (outcome && outcome->is_marker())
      xml.flag("DeleteMarker", true).text("DeleteMarkerVersionId", version_id_of(*outcome));
    if (!outcome) xml.text("Code", outcome.error().code).text("Message", outcome.error().message);
    xml.close();
  }
  co_return xml_response(xml.finish());
}

std::span<const Operation> object_operations() {
  using enum HttpMethod;
  static constexpr Operation all[] = {{get, "acl", get_acl, "GetObjectAcl"},
                                      {put, "acl", put_acl, "PutObjectAcl"},
                                      {get, "tagging", get_object_tags, "GetObjectTagging"},
                                      {put, "tagging", set_object_tags, Operation::asks_itself},
                                      {delete_, "tagging", set_object_tags, "DeleteObjectTagging"},
                                      {get, "attributes", get_object_attributes, Operation::asks_itself},
                                      {get, "", get_object, Operation::asks_itself},
                                      {head, "", get_object, Operation::asks_itself},
                                      {put, "", put_object, "PutObject"},
                                      {delete_, "", delete_object, "DeleteObject"}};
  return all;
}

}  // namespace asterism::s3
