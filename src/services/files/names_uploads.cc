// Multipart uploads. Their parts own pieces as files do, and a completed upload hands them to its object.
#include "services/files/names_objects.h"
#include "services/files/names_records.h"

namespace asterism {

using namespace names;
using files::proto::Upload;
using files::proto::UploadPart;

namespace {

Bytes upload_key(uint64_t bucket, BytesView key, BytesView id) { return (key_of('u', bucket, key) + '\0').append(id); }

Bytes upload_part_key(BytesView upload, uint32_t number) {
  Bytes key = Bytes("v").append(upload);
  ByteWriter(key).u32_be(number);
  return key;
}

Result<Content> content_of_part(BytesView key, const UploadPart& part) {
  ByteReader in(part.content());
  Content content = Content::decode(in);
  if (in.failed()) return malformed(key);
  return content;
}

/// Gives `take` the first `max` messages in [from, to), and says whether there are more.
template <class Message, class Take>
Result<bool> scan_stored(const OrderedMap& map, BytesView from, BytesView to, size_t max, Take take) {
  Status status;
  bool more = false;
  if (from >= to) return false;
  TRY_STATUS(map.scan(from, to, [&](BytesView key, BytesView value) {
    more = max-- == 0;
    if (more) return false;
    auto message = decode_record<Message>(key, value);
    if (message) take(std::move(*message));
    if (!message) status = fail(message.error());
    return status.has_value();
  }));
  TRY_STATUS(std::move(status));
  return more;
}

void end_upload(std::vector<OrderedMap::Change>& changes, const NamesObjects::Step& step) {
  changes.push_back({upload_key(step.bucket(), step.key(), step.upload()), std::nullopt});
  changes.push_back({"t" + step.upload(), Bytes()});
}

}  // namespace

Result<std::optional<Upload>> NamesObjects::find_upload(uint64_t bucket, BytesView key, BytesView id) const {
  if (id.size() != upload_id_bytes) return std::nullopt;
  const Bytes stored_key = upload_key(bucket, key, id);
  TRY(const auto stored, map_.get(stored_key));
  if (!stored) return std::nullopt;
  return decode_record<Upload>(stored_key, *stored);
}

/// Whoever may write the key may change its uploads.
Result<NamesObjects::Outcome> NamesObjects::change_upload(const Names::Caller& caller, const std::string& path,
                                                          const Step& step) {
  // The bucket of an abandoned upload may be gone.
  if (step.has_abort() && caller.administrator) return abort(step);
  TRY(const Outcome::Refusal refusal, test_put(caller, path, step.bucket(), step.key(), {}));
  if (refusal != Outcome::NONE) return refused(refusal);
  return take_upload_step(caller, step);
}

Result<NamesObjects::Outcome> NamesObjects::take_upload_step(const Names::Caller& caller, const Step& step) {
  if (step.has_abort()) return abort(step);
  TRY(std::optional<Upload> upload, find_upload(step.bucket(), step.key(), step.upload()));
  if (step.has_put_part()) return upload ? put_part(caller, step, std::move(*upload)) : refused(Outcome::NO_UPLOAD);
  if (upload || step.upload().size() != upload_id_bytes)
    return fail(ErrorCode::invalid_argument, "{}: an upload needs a new id of {} bytes", step.key(), upload_id_bytes);
  Upload begun = step.begin_upload();
  begun.set_id(step.upload());
  begun.set_bucket(step.bucket());
  begun.set_key(step.key());
  begun.set_owner(caller.user);
  begun.set_begun_us(caller.now.us);
  begun.set_touched_us(caller.now.us);
  TRY_STATUS(map_.apply(Changes{{upload_key(step.bucket(), step.key(), step.upload()), begun.SerializeAsString()}}));
  return Outcome();
}

Result<NamesObjects::Outcome> NamesObjects::put_part(const Names::Caller& caller, const Step& step, Upload upload) {
  UploadPart part = step.put_part();
  if (part.number() == 0 || part.number() > parts_max)
    return fail(ErrorCode::invalid_argument, "the number of a part is 1 to {}", parts_max);
  const Content content = content_of(step);
  TRY_STATUS(check_content(content, step.key()));
  part.set_bytes(content.bytes());
  part.set_modified_us(caller.now.us);
  ByteWriter encoded(*part.mutable_content());
  content.encode(encoded);

  Changes changes;
  const Bytes key = upload_part_key(step.upload(), part.number());
  TRY(const auto stored, map_.get(key));
  if (stored) {
    TRY(const UploadPart old, decode_record<UploadPart>(key, *stored));
    TRY(const Content old_content, content_of_part(key, old));
    TRY_STATUS(names_.release(changes, old_content, content));
  }
  upload.set_touched_us(caller.now.us);
  changes.push_back({key, part.SerializeAsString()});
  changes.push_back({upload_key(step.bucket(), step.key(), step.upload()), upload.SerializeAsString()});
  TRY_STATUS(map_.apply(changes));
  Outcome outcome;
  outcome.set_modified_us(caller.now.us);
  return outcome;
}

Result<NamesObjects::Outcome> NamesObjects::abort(const Step& step) {
  TRY(const std::optional<Upload> upload, find_upload(step.bucket(), step.key(), step.upload()));
  if (!upload) return refused(Outcome::NO_UPLOAD);
  if (step.abort().has_touched_before_us() && upload->touched_us() >= step.abort().touched_before_us())
    return refused(Outcome::CONDITION_FAILED);
  Changes changes;
  end_upload(changes, step);
  TRY_STATUS(map_.apply(changes));
  return Outcome();
}

Result<Content> NamesObjects::join_parts(const Step& step, Changes& changes, Outcome::Refusal& refusal) const {
  TRY(const std::optional<Upload> upload, find_upload(step.bucket(), step.key(), step.upload()));
  refusal = upload ? Outcome::PART_CHANGED : Outcome::NO_UPLOAD;
  if (!upload) return Content();
  Content whole;
  uint32_t last_number = 0;
  uint64_t last_bytes = part_bytes_min;
  for (const UploadPart& wanted : step.put().parts()) {
    // The node has checked order and sizes: this keeps a piece from getting two owners.
    if (wanted.number() <= last_number || last_bytes < part_bytes_min) return Content();
    const Bytes key = upload_part_key(step.upload(), wanted.number());
    TRY(const auto stored, map_.get(key));
    if (!stored) return Content();
    TRY(const UploadPart part, decode_record<UploadPart>(key, *stored));
    if (part.md5() != wanted.md5()) return Content();
    TRY(const Content content, content_of_part(key, part));
    for (const Extent& extent : content.extents()) whole.append(extent);
    changes.push_back({key, std::nullopt});
    last_number = wanted.number();
    last_bytes = part.bytes();
  }
  end_upload(changes, step);
  refusal = Outcome::NONE;
  return whole;
}

Result<bool> NamesObjects::has_uploads(uint64_t bucket) const {
  bool found = false;
  TRY_STATUS(
      map_.scan(key_of('u', bucket), key_of('u', bucket + 1), [&](BytesView, BytesView) { return !(found = true); }));
  return found;
}

Result<bool> NamesObjects::has_ended_uploads() const {
  bool found = false;
  TRY_STATUS(map_.scan("t", "u", [&](BytesView, BytesView) { return !(found = true); }));
  return found;
}

Status NamesObjects::sweep() {
  std::vector<Bytes> ended;
  TRY_STATUS(map_.scan("t", "u", [&](BytesView key, BytesView) {
    ended.emplace_back(key.substr(1));
    return ended.size() < parts_swept_at_once;
  }));
  Changes changes;
  size_t left = parts_swept_at_once;
  for (const Bytes& upload : ended) {
    std::vector<UploadPart> parts;
    const auto keep = [&](UploadPart part) { parts.push_back(std::move(part)); };
    const Bytes begin = upload_part_key(upload, 0), end = upload_part_key(upload, UINT32_MAX);
    TRY(const bool more, scan_stored<UploadPart>(map_, begin, end, left, keep));
    for (const UploadPart& part : parts) {
      const Bytes key = upload_part_key(upload, part.number());
      TRY(const Content content, content_of_part(key, part));
      TRY_STATUS(names_.release(changes, content));
      changes.push_back({key, std::nullopt});
    }
    if (more) break;
    left -= parts.size();
    changes.push_back({"t" + upload, std::nullopt});
  }
  return map_.apply(changes);
}

Result<std::vector<Upload>> NamesObjects::uploads_after(const Upload& after, size_t max) const {
  std::vector<Upload> uploads;
  const auto keep = [&](Upload upload) {
    upload.clear_attributes();
    uploads.push_back(std::move(upload));
  };
  const Bytes begin = upload_key(after.bucket(), after.key(), after.id()) + '\0';
  TRY(std::ignore, scan_stored<Upload>(map_, begin, "v", max, keep));
  return uploads;
}

/// The node groups them by the delimiter.
Status NamesObjects::list_uploads(const Query& query, files::proto::Answer& out) const {
  const Query::List& wanted = query.uploads();
  const Bytes first = key_of('u', query.bucket(), wanted.prefix());
  const BytesView after_id = wanted.after_upload().empty() ? BytesView("\xff") : wanted.after_upload();
  const Bytes begin = std::max(first, upload_key(query.bucket(), wanted.after(), after_id) + '\0');
  const auto keep = [&](Upload upload) {
    upload.clear_attributes();
    *out.mutable_object()->add_uploads() = std::move(upload);
  };
  const size_t max = std::min<size_t>(wanted.max(), Names::page_entries_max);
  TRY(const bool more, scan_stored<Upload>(map_, begin, first + '\xff', max, keep));
  out.set_more(more);
  return {};
}

/// With the upload itself.
Status NamesObjects::list_parts(const Query& query, files::proto::Answer& out) const {
  const Query::Parts& wanted = query.parts();
  Outcome& outcome = *out.mutable_object();
  TRY(std::optional<Upload> upload, find_upload(query.bucket(), query.key(), wanted.upload()));
  if (!upload) {
    outcome.set_refusal(Outcome::NO_UPLOAD);
    return {};
  }
  *outcome.add_uploads() = std::move(*upload);
  const auto keep = [&](UploadPart part) {
    ByteReader in(part.content());
    for (const Content content = Content::decode(in); const Extent& extent : content.extents())
      if (!extent.nonce.empty()) part.add_nonces(extent.nonce);
    part.clear_content();
    *outcome.add_parts() = std::move(part);
  };
  const Bytes begin = upload_part_key(wanted.upload(), wanted.after()) + '\0';
  const size_t max = std::min<size_t>(wanted.max(), Names::page_entries_max);
  TRY(const bool more, scan_stored<UploadPart>(map_, begin, upload_part_key(wanted.upload(), UINT32_MAX), max, keep));
  out.set_more(more);
  return {};
}

}  // namespace asterism
