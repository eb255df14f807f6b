#include "services/files/flat/objects.h"

#include "services/files/flat/listing.h"
#include "services/files/flat/locks.h"
#include "services/files/object_attributes.h"

namespace asterism::flat {

namespace {

ObjectAnswer refused(ObjectAnswer::Refusal refusal) { return NamesObjects::refused(refusal); }

ObjectAnswer outcome_of(const ObjectVersion& version) {
  ObjectAnswer outcome;
  outcome.set_etag(Bytes(etag_of(version)));
  outcome.set_modified_us(version.modified_us());
  outcome.set_number(version.number());
  outcome.set_is_null(version.is_null());
  outcome.set_is_marker(version.is_marker());
  outcome.set_bytes(version.bytes());
  return outcome;
}

/// `etag`: of the object that is tested; none if there is no such object.
ObjectAnswer::Refusal test_condition(const ObjectStep::Condition& condition, std::optional<BytesView> etag,
                                     int64_t modified_us) {
  if (!etag) return condition.matches().empty() ? ObjectAnswer::NONE : ObjectAnswer::NO_KEY;
  const auto fits = [&](const std::string& given) { return given == "*" || given == *etag; };
  const bool matches = condition.matches().empty() || std::ranges::any_of(condition.matches(), fits);
  const bool is_old = !condition.has_modified_before_us() || modified_us < condition.modified_before_us();
  const bool holds = matches && is_old && std::ranges::none_of(condition.differs(), fits);
  return holds ? ObjectAnswer::NONE : ObjectAnswer::CONDITION_FAILED;
}

ObjectAnswer::Refusal test_latest(const ObjectStep::Condition& condition, const KeyVersions& key) {
  if (condition.has_latest() && condition.latest() != key.head().latest()) return ObjectAnswer::CONDITION_FAILED;
  const auto etag = key.has_object() ? std::optional<BytesView>(key.head().etag()) : std::nullopt;
  return test_condition(condition, etag, key.head().modified_us());
}

ObjectAnswer::Refusal test_version(const ObjectStep::Condition& condition, const KeyHead& head,
                                   const ObjectVersion& version) {
  if (condition.is_noncurrent() && version.number() == head.latest()) return ObjectAnswer::CONDITION_FAILED;
  if (condition.is_sole() && head.versions() > 1) return ObjectAnswer::CONDITION_FAILED;
  return test_condition(condition, etag_of(version), version.modified_us());
}

/// A retention ends when both the leader's clock and the sender's say so.
WallTime time_for_locks(const ObjectStep& step, WallTime now) { return {std::min(now.us, step.trusted_now_us())}; }

bool is_kept(const ObjectVersion& version, const ObjectStep& step, WallTime now) {
  return is_locked(from_proto(version.attributes()), time_for_locks(step, now), step.bypasses_governance());
}

void set_content(ObjectVersion& version, const Content& content) {
  version.set_bytes(content.bytes());
  version.clear_content();
  ByteWriter out(*version.mutable_content());
  content.encode(out);
}

/// Gives a version the content of its saved copy. Its locks and tags stay as they are.
Result<ObjectAnswer> repair(KeyVersions& key, ObjectVersion present, const ObjectVersion& saved,
                            const Content& content) {
  if (present.is_marker() || etag_of(present) != etag_of(saved) || present.bytes() != content.bytes())
    return refused(ObjectAnswer::CONDITION_FAILED);
  TRY_STATUS(key.remove(present, content));
  set_content(present, content);
  key.add(present);
  TRY_STATUS(key.commit());
  return outcome_of(present);
}

Result<ObjectAnswer> remove_version(const ObjectStep& step, KeyVersions& key, uint64_t named, WallTime now) {
  TRY(const std::optional<ObjectVersion> version, key.find(named));
  if (!version) return ObjectAnswer();  // what is not there counts as removed
  if (const auto refusal = test_version(step.condition(), key.head(), *version)) return refused(refusal);
  if (is_kept(*version, step, now)) return refused(ObjectAnswer::LOCKED);
  TRY_STATUS(key.remove(*version));
  TRY_STATUS(key.commit());
  return outcome_of(*version);
}

std::optional<uint64_t> named_version(const auto& message) {
  return message.has_version() ? std::optional(message.version()) : std::nullopt;
}

}  // namespace

// Steps.

Result<Answer> Objects::take(const files::proto::Step& step, WallTime now) {
  Answer answer;
  if (!step.has_object()) {
    TRY_STATUS(piece_records_.take(step));
    return answer;
  }
  const ObjectStep& object = step.object();
  if (object.has_end_import()) {
    TRY(const bool more, end_import(object));
    answer.set_more(more);
    return answer;
  }
  if (object.has_forget_events()) {
    TRY_STATUS(events_.forget(object.forget_events()));
    return answer;
  }
  TRY_STATUS(events_.check_room(object));
  TRY(*answer.mutable_object(), change({.user = step.caller().user(), .groups = {}, .now = now}, object));
  if (answer.object().refusal() != ObjectAnswer::NONE) return answer;
  TRY_STATUS(events_.add(object, answer.object(), now));
  // A put has placed its pieces itself, unless it was a repeated one.
  if (object.has_put()) return answer;
  for (const auto& piece : object.pieces()) TRY_STATUS(piece_records_.put_place(piece));
  return answer;
}

Result<ObjectAnswer> Objects::change(const Names::Caller& caller, const ObjectStep& step) {
  if (step.has_close()) return close_if_empty(step);
  if (step.has_sweep()) return uploads_.take(caller, "", step);
  // The bucket of an abandoned upload may be gone.
  if (step.has_abort()) return uploads_.take_upload_step(caller, step);
  if (step.key().empty() || step.key().contains('\0') || step.key().contains(past_all_keys))
    return fail(ErrorCode::invalid_argument, "a key is UTF-8 without NUL");
  TRY(const uint64_t closed, closed_generation(step.bucket()));
  if (step.generation() <= closed) return refused(ObjectAnswer::CLOSED);
  switch (step.step_case()) {
    case ObjectStep::kPut:
      return put_once(step, caller.now);
    case ObjectStep::kRemove:
      return remove(step, caller.now);
    case ObjectStep::kDescribe:
      return describe(step, caller.now);
    case ObjectStep::kImportVersion:
      return import_version(step, caller.now);
    case ObjectStep::kBeginUpload:
    case ObjectStep::kPutPart:
      return uploads_.take_upload_step(caller, step);
    default:
      return fail(ErrorCode::unsupported, "an unknown step of a flat bucket");
  }
}

/// A repeated request gets its first outcome. Its own pieces stay unknown, so the inventory removes them.
Result<ObjectAnswer> Objects::put_once(const ObjectStep& step, WallTime now) {
  if (step.request() == 0) return put(step, now);
  const Bytes request_key = names::key_of('R', step.request());
  TRY(const auto remembered, map_.get(request_key));
  if (remembered) return decode_record<ObjectAnswer>(request_key, *remembered);
  TRY(ObjectAnswer outcome, put(step, now));
  if (outcome.refusal() != ObjectAnswer::NONE) return outcome;

  TRY(const auto stored_count, map_.get("N"));
  const uint64_t count = stored_count ? ByteReader(*stored_count).u64_be() : 0;
  const Bytes slot_key = names::key_of('Q', count % requests_remembered);
  TRY(const auto oldest, map_.get(slot_key));
  Names::Changes changes;
  if (oldest) changes.push_back({*oldest, std::nullopt});
  changes.push_back({slot_key, request_key});
  changes.push_back({request_key, outcome.SerializeAsString()});
  changes.push_back({"N", big_endian_of<uint64_t>(count + 1)});
  TRY_STATUS(map_.apply(changes));
  return outcome;
}

Result<ObjectAnswer> Objects::put(const ObjectStep& step, WallTime now) {
  TRY(KeyVersions key, KeyVersions::read(map_, pieces_, step.bucket(), step.key()));
  ObjectAnswer::Refusal refusal = test_latest(step.condition(), key);
  if (refusal != ObjectAnswer::NONE) return refused(refusal);
  TRY(const Content content, gather_content(step, key, refusal));
  if (refusal != ObjectAnswer::NONE) return refused(refusal);
  TRY_STATUS(names::check_content(content, step.key()));
  TRY_STATUS(NamesObjects::check_attributes(from_proto(step.put().attributes())));
  ObjectVersion version;
  version.set_modified_us(now.us);
  version.set_mode(step.put().mode());
  *version.mutable_attributes() = step.put().attributes();
  TRY(ObjectAnswer outcome, push(step, key, std::move(version), content));
  if (outcome.refusal() != ObjectAnswer::NONE) return outcome;
  for (const auto& piece : step.pieces()) TRY_STATUS(piece_records_.put_place(piece));
  return outcome;
}

Result<Content> Objects::gather_content(const ObjectStep& step, KeyVersions& key,
                                        ObjectAnswer::Refusal& refusal) const {
  if (!step.upload().empty()) return uploads_.join_parts(step, key.changes(), refusal);
  if (!step.put().has_source()) return NamesObjects::content_of(step);
  TRY(const std::optional<ObjectVersion> source,
      read_version(map_, step.bucket(), step.key(), step.put().source().id()));
  if (source) return content_of(*source);
  refusal = ObjectAnswer::SOURCE_CHANGED;
  return Content();
}

Result<ObjectAnswer> Objects::push(const ObjectStep& step, KeyVersions& key, ObjectVersion version,
                                   const Content& content) {
  const WallTime now{version.modified_us()};
  version.set_number(std::max(static_cast<uint64_t>(std::max<int64_t>(now.us, 0)), key.head().latest() + 1));
  version.set_is_null(step.versioning() != FlatBucket::ENABLED);
  set_content(version, content);
  Content replaced;
  if (version.is_null() && key.head().null_number() != 0) {
    TRY(const std::optional<ObjectVersion> old, key.find(null_version));
    if (!old) return names::malformed(step.key());
    if (is_kept(*old, step, now)) return refused(ObjectAnswer::LOCKED);
    TRY(replaced, key.remove(*old, content));
  }
  if (step.put().has_source()) TRY_STATUS(pieces_.share(key.changes(), content, replaced));
  key.add(version);
  TRY_STATUS(key.commit());
  return outcome_of(version);
}

Result<ObjectAnswer> Objects::remove(const ObjectStep& step, WallTime now) {
  if (step.bars_import()) TRY_STATUS(map_.write(names::key_of('X', step.bucket(), step.key()), Bytes()));
  TRY(KeyVersions key, KeyVersions::read(map_, pieces_, step.bucket(), step.key()));
  if (step.has_version()) return remove_version(step, key, step.version(), now);
  const ObjectAnswer::Refusal refusal = test_latest(step.condition(), key);
  if (refusal == ObjectAnswer::NO_KEY) return ObjectAnswer();
  if (refusal != ObjectAnswer::NONE) return refused(refusal);
  // A step that was sent before versioning began may find versions.
  const bool has_only_null = key.head().versions() == (key.head().null_number() != 0 ? 1 : 0);
  if (step.versioning() == FlatBucket::OFF && has_only_null) return remove_version(step, key, null_version, now);
  ObjectVersion marker;
  marker.set_is_marker(true);
  marker.set_modified_us(now.us);
  return push(step, key, std::move(marker), Content());
}

Result<ObjectAnswer> Objects::describe(const ObjectStep& step, WallTime now) {
  TRY(const KeyVersions key, KeyVersions::read(map_, pieces_, step.bucket(), step.key()));
  TRY(std::optional<ObjectVersion> version, key.find(named_version(step)));
  if (!version) return refused(step.has_version() ? ObjectAnswer::NO_VERSION : ObjectAnswer::NO_KEY);
  if (version->is_marker()) return refused(ObjectAnswer::IS_MARKER);
  Names::Attributes attributes = from_proto(version->attributes());
  const Retention before = Retention::of(attributes);
  for (const auto& attribute : step.describe().attributes()) {
    attributes.erase(attribute.name());
    if (!attribute.value().empty()) attributes[attribute.name()] = attribute.value();
  }
  if (!before.may_become(Retention::of(attributes), time_for_locks(step, now), step.bypasses_governance()))
    return refused(ObjectAnswer::LOCKED);
  TRY_STATUS(NamesObjects::check_attributes(attributes));
  version->clear_attributes();
  to_proto(attributes, *version->mutable_attributes());
  if (step.describe().has_mode()) version->set_mode(step.describe().mode());
  TRY_STATUS(map_.write(version_key(step.bucket(), step.key(), version->number()), version->SerializeAsString()));
  return outcome_of(*version);
}

/// The version keeps its number and its time. CONDITION_FAILED: the key has it already, or one in its place.
Result<ObjectAnswer> Objects::import_version(const ObjectStep& step, WallTime now) {
  const ObjectStep::Import& wanted = step.import_version();
  ObjectVersion version = wanted.version();
  if (version.number() == 0 || version.number() > INT64_MAX)
    return fail(ErrorCode::invalid_argument, "the version has no valid number");
  const Content content = NamesObjects::content_of(step);
  TRY_STATUS(names::check_content(content, step.key()));
  version.clear_key();
  set_content(version, content);
  TRY(KeyVersions key, KeyVersions::read(map_, pieces_, step.bucket(), step.key()));
  if (wanted.is_once()) {
    const Bytes mark = names::key_of('X', step.bucket(), step.key());
    TRY(const auto marked, map_.get(mark));
    if (marked) return refused(ObjectAnswer::CONDITION_FAILED);
    key.changes().push_back({mark, Bytes()});
  }
  TRY(const std::optional<ObjectVersion> same, key.find(version.number()));
  if (same) return wanted.repairs() ? repair(key, *same, version, content) : refused(ObjectAnswer::CONDITION_FAILED);
  TRY(const std::optional<ObjectVersion> old_null, key.find(null_version));
  if (version.is_null() && old_null) {
    if (!wanted.replaces_null()) return refused(ObjectAnswer::CONDITION_FAILED);
    if (is_kept(*old_null, step, now)) return refused(ObjectAnswer::LOCKED);
    TRY_STATUS(key.remove(*old_null));
  }
  key.add(version);
  TRY_STATUS(key.commit());
  return outcome_of(version);
}

// Generations.

Result<uint64_t> Objects::closed_generation(uint64_t bucket) const {
  TRY(const auto stored, map_.get(names::key_of('B', bucket)));
  return stored ? ByteReader(*stored).u64_be() : 0;
}

Status Objects::close(const ObjectStep& step) {
  TRY(const uint64_t closed, closed_generation(step.bucket()));
  return map_.write(names::key_of('B', step.bucket()), big_endian_of<uint64_t>(std::max(closed, step.generation())));
}

Result<ObjectAnswer> Objects::close_if_empty(const ObjectStep& step) {
  bool has_version = false;
  const Bytes begin = names::key_of('V', step.bucket());
  TRY_STATUS(map_.scan(begin, begin + past_all_keys, [&](BytesView, BytesView) { return !(has_version = true); }));
  if (has_version) return refused(ObjectAnswer::NOT_EMPTY);
  TRY_STATUS(close(step));
  return ObjectAnswer();
}

Result<bool> Objects::end_import(const ObjectStep& step) {
  TRY_STATUS(close(step));
  Names::Changes changes;
  const Bytes begin = names::key_of('X', step.bucket());
  TRY_STATUS(map_.scan(begin, begin + past_all_keys, [&](BytesView key, BytesView) {
    changes.push_back({Bytes(key), std::nullopt});
    return changes.size() < imports_forgotten_at_once;
  }));
  TRY_STATUS(map_.apply(changes));
  return changes.size() == imports_forgotten_at_once;
}

// Questions.

Result<Answer> Objects::answer(const files::proto::Question& question) const {
  const ObjectQuestion& query = question.object();
  Answer answer;
  if (!question.has_object()) {
    TRY_STATUS(piece_records_.answer(question, answer));
  } else if (query.has_get()) {
    TRY_STATUS(get(question, answer));
  } else if (query.has_list()) {
    TRY_STATUS(list_keys(map_, query.bucket(), query.list(), answer));
  } else if (query.has_uploads()) {
    TRY_STATUS(uploads_.list_uploads(query, answer));
  } else if (query.has_parts()) {
    TRY_STATUS(uploads_.list_parts(query, answer));
  } else if (query.has_may_put()) {
    TRY(const KeyVersions key, KeyVersions::read(map_, pieces_, query.bucket(), query.key()));
    answer.mutable_object()->set_refusal(test_latest(query.may_put(), key));
  } else {
    return fail(ErrorCode::unsupported, "an unknown question about a flat bucket");
  }
  return answer;
}

/// A delete marker is found like an object.
Status Objects::get(const files::proto::Question& question, Answer& out) const {
  const ObjectQuestion& query = question.object();
  TRY(const KeyVersions key, KeyVersions::read(map_, pieces_, query.bucket(), query.key()));
  TRY(std::optional<ObjectVersion> version, key.find(named_version(query.get())));
  if (!version) {
    out.mutable_object()->set_refusal(query.get().has_version() ? ObjectAnswer::NO_VERSION : ObjectAnswer::NO_KEY);
    return {};
  }
  *out.mutable_object() = outcome_of(*version);
  files::proto::Entry& entry = *out.add_entries();
  entry.set_kind(static_cast<uint32_t>(Names::Kind::file));
  entry.set_version(version->number());
  entry.set_mode(version->mode());
  entry.set_bytes(version->bytes());
  entry.set_modified_us(version->modified_us());
  *out.mutable_attributes() = std::move(*version->mutable_attributes());
  if (!query.get().with_content()) return {};
  TRY(const Content content, content_of(*version));
  if (question.bytes() == 0) return piece_records_.add_extents(content, out);
  const uint64_t last_begin = version->bytes() - std::min(version->bytes(), question.bytes());
  const uint64_t begin = query.get().from_end() ? last_begin : question.offset();
  return piece_records_.add_extents(content.range(begin, question.bytes()), out);
}

}  // namespace asterism::flat
