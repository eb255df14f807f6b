#include "services/files/s3/expiry.h"

#include "services/files/object_attributes.h"
#include "services/files/s3/call.h"

namespace asterism::s3 {

static constexpr uint32_t expired_at_once = 200;

Expiry::Expiry(ServiceContext& context, Store& store, Conversions& conversions)
    : context_(context), store_(store), conversions_(conversions), tasks_(context.executor) {
  tasks_.spawn(tend_uploads());
  tasks_.spawn(tend_buckets());
}

const NamesObjects* Expiry::led(uint32_t owner) const {
  if (owner == 0) {
    const NamesMachine* machine = store_.files().names().led();
    return machine != nullptr ? &machine->objects() : nullptr;
  }
  const flat::Objects* objects = store_.flat().groups().led(owner);
  return objects != nullptr ? &objects->uploads() : nullptr;
}

Task<Result<files::proto::Answer>> Expiry::take_in(uint32_t owner, ObjectStep step) {
  files::proto::Step whole;
  *whole.mutable_object() = std::move(step);
  if (owner == 0) return store_.files().names().take(administrator, std::move(whole));
  return store_.flat().groups().take(owner, std::move(whole));
}

void Expiry::report(MetricsPage& page) const {
  const char* help = "Objects and multipart uploads that this node has removed by itself, by reason.";
  page.counter("asterism_s3_discarded_total", help, abandoned_uploads_.total(), {{"reason", "abandoned_upload"}});
  page.counter("asterism_s3_discarded_total", help, expired_uploads_.total(), {{"reason", "expired_upload"}});
  page.counter("asterism_s3_discarded_total", help, expired_objects_.total(), {{"reason", "expired_object"}});
}

// What fails is tried again at the next look.

Task<void> Expiry::tend_uploads() {
  for (Instant next = context_.executor.now();;) {
    co_await sleep_for(look_every);
    const bool is_due = context_.executor.now() >= next && context_.clock.is_trusted();
    bool has_failed = false;
    for (const uint32_t owner : store_.files().piece_owners().led()) {
      if (is_due && !co_await abort_abandoned(owner)) has_failed = true;
      (void)co_await sweep(owner);
    }
    if (is_due && !has_failed) next = context_.executor.now() + uploads_every;
  }
}

Task<Done> Expiry::abort_abandoned(uint32_t owner) {
  constexpr size_t uploads_at_once = 200;
  const Duration kept = std::chrono::minutes(*context_.settings.number(s3_upload_minutes));
  const int64_t before_us = context_.clock.wall_now().us - kept / 1us;
  files::proto::Upload after;
  while (const NamesObjects* objects = led(owner)) {
    CO_TRY(const auto uploads, objects->uploads_after(after, uploads_at_once));
    if (uploads.empty()) break;
    after = uploads.back();
    for (const files::proto::Upload& upload : uploads) {
      if (upload.touched_us() >= before_us) continue;
      ObjectStep step;
      step.set_upload(upload.id());
      step.mutable_abort()->set_touched_before_us(before_us);
      step.set_bucket(upload.bucket());
      step.set_key(upload.key());
      CO_TRY(const files::proto::Answer aborted, co_await take_in(owner, std::move(step)));
      if (aborted.object().refusal() != ObjectAnswer::NONE) continue;
      abandoned_uploads_.add(1, context_.log, context_.executor.now(), [&] {
        return fmt::format("the multipart upload of {:?} was aborted: it got no part for s3_upload_minutes",
                           upload.key());
      });
    }
    co_await yield_now();
  }
  co_return Done();
}

Task<Done> Expiry::sweep(uint32_t owner) {
  while (led(owner) != nullptr && led(owner)->has_ended_uploads().value_or(false)) {
    ObjectStep step;
    step.set_sweep(true);
    CO_TRY_STATUS(co_await take_in(owner, std::move(step)));
  }
  co_return Done();
}

Task<void> Expiry::tend_buckets() {
  for (Instant next = context_.executor.now();;) {
    co_await sleep_for(look_every);
    if (led() != nullptr && context_.executor.now() >= next && co_await note_all_buckets())
      next = context_.executor.now() + buckets_every;
    for (const std::string& name : std::exchange(due_, {}))
      if (const Done done = co_await apply_rules(name); !done && done.error().status != 404)
        context_.log.warning("the lifecycle rules of bucket {} wait for the next hour: {}", name, done.error().message);
  }
}

Task<Done> Expiry::note_all_buckets() {
  for (std::string after;;) {
    const auto page =
        co_await store_.files().list(administrator, std::string(buckets_path), after, Names::page_entries_max);
    if (!page && page.error().code == ErrorCode::not_found) co_return Done();
    CO_TRY_STATUS(page);
    for (const auto& [name, entry] : page->entries) due_.insert(name);
    if (!page->more) co_return Done();
    after = page->entries.back().first;
  }
}

Task<Done> Expiry::apply_rules(std::string name) {
  CO_TRY(const Bucket bucket, co_await store_.find_bucket(name));
  if (bucket.flat && bucket.flat->is_converting() && !conversions_.go_on(name).runs) conversions_.go_on(name);
  const BytesView document = attribute_of(bucket.attributes, object_attribute::lifecycle);
  if (document.empty()) co_return Done();
  CO_TRY(const std::vector<LifecycleRule> rules, LifecycleRule::parse(document));
  for (const LifecycleRule& rule : rules) {
    if (!context_.clock.is_trusted()) co_return fail(ErrorCode::unavailable, "this node's clock may be wrong");
    const WallTime now = context_.clock.wall_now();
    const bool marks_objects = !rule.removes_all_versions || !bucket.has_versions();
    if (const auto before = rule.expired_before(now); before && marks_objects)
      CO_TRY_STATUS(co_await expire_objects(bucket, rule, *before));
    if (bucket.has_versions()) CO_TRY_STATUS(co_await expire_versions(bucket, rule, now));
    if (rule.upload_age)
      CO_TRY_STATUS(co_await expire_uploads(bucket, rule.prefix, aged_before(now, *rule.upload_age)));
  }
  co_return Done();
}

/// A locked version stays, and so does one that the bucket's owner may not remove.
Task<void> Expiry::expire(const Bucket& bucket, const LifecycleRule& rule, std::string key, ObjectStep step) {
  const FileUser owner = owner_of(context_, bucket);
  if (!rule.tags.empty()) {
    ObjectQuestion query;
    query.mutable_get();
    if (step.has_version()) query.mutable_get()->set_version(step.version());
    const auto found = co_await store_.ask(owner, bucket, key, std::move(query));
    if (!found) co_return;
    const Names::Attributes attributes = from_proto(found->attributes());
    if (!rule.has_tags(decode_pairs(attribute_of(attributes, object_attribute::tags)))) co_return;
  }
  const std::string_view what = step.has_version() ? "a version of the object" : "the object";
  step.set_remove(true);
  if (!co_await store_.take(owner, bucket, key, std::move(step))) co_return;
  expired_objects_.add(1, context_.log, context_.executor.now(), [&] {
    return fmt::format("a lifecycle rule of bucket {} has removed {} {:?}", bucket.name, what, key);
  });
}

Task<Done> Expiry::expire_objects(const Bucket& bucket, const LifecycleRule& rule, WallTime before) {
  ObjectQuestion query;
  query.mutable_list()->set_prefix(rule.prefix);
  query.mutable_list()->set_max(expired_at_once);
  TaskGroup removals(context_.executor);
  while (true) {
    CO_TRY(const files::proto::Answer page, co_await store_.ask(owner_of(context_, bucket), bucket, "", query));
    for (const ObjectAnswer::Listed& listed : page.object().listed()) {
      if (listed.modified_us() >= before.us || !rule.has_size(listed.bytes())) continue;
      // An object that is written meanwhile stays.
      ObjectStep step;
      step.mutable_condition()->set_modified_before_us(before.us);
      if (bucket.flat) step.mutable_condition()->set_latest(listed.number());
      removals.spawn(expire(bucket, rule, listed.key(), std::move(step)));
    }
    co_await removals.join();
    if (!page.more()) co_return Done();
    query.mutable_list()->set_after(page.object().listed().rbegin()->key());
  }
}

/// A latest version goes only as its key's last one, since an older one would take its place. One that this look
/// leaves alone with its key goes at the next one.
Task<Done> Expiry::expire_versions(const Bucket& bucket, const LifecycleRule& rule, WallTime now) {
  if (!rule.noncurrent_age && !rule.removes_sole_markers && !rule.age && !rule.removes_all_versions) co_return Done();
  ObjectQuestion query;
  query.mutable_list()->set_prefix(rule.prefix);
  query.mutable_list()->set_max(expired_at_once);
  query.mutable_list()->set_with_versions(true);
  VersionExpiry versions(rule, now);
  TaskGroup removals(context_.executor);
  while (true) {
    CO_TRY(const files::proto::Answer page, co_await store_.ask(administrator, bucket, "", query));
    const auto& all = page.object().listed();
    std::vector<std::pair<std::string, ObjectStep>> latest;
    for (int i = 0; i < all.size(); ++i) {
      const ObjectAnswer::Listed& listed = all[i];
      const bool may_be_sole = i + 1 == all.size() || all[i + 1].key() != listed.key();
      const VersionExpiry::Version version{.modified = {listed.modified_us()},
                                           .bytes = listed.bytes(),
                                           .is_marker = listed.is_marker(),
                                           .is_latest = !listed.is_noncurrent(),
                                           .may_be_sole = may_be_sole};
      if (!versions.is_expired(version)) continue;
      ObjectStep step;
      step.set_version(listed.number());
      step.mutable_condition()->set_is_noncurrent(listed.is_noncurrent());
      step.mutable_condition()->set_is_sole(!listed.is_noncurrent());
      if (listed.is_noncurrent())
        removals.spawn(expire(bucket, rule, listed.key(), std::move(step)));
      else
        latest.emplace_back(listed.key(), std::move(step));
    }
    co_await removals.join();
    for (auto& [key, step] : latest) removals.spawn(expire(bucket, rule, std::move(key), std::move(step)));
    co_await removals.join();
    if (!page.more()) co_return Done();
    query.mutable_list()->set_after(all.rbegin()->key());
    query.mutable_list()->set_after_version(all.rbegin()->number());
  }
}

Task<Done> Expiry::expire_uploads(const Bucket& bucket, const std::string& prefix, WallTime before) {
  ObjectQuestion query;
  query.mutable_uploads()->set_prefix(prefix);
  query.mutable_uploads()->set_max(Names::page_entries_max);
  for (bool more = true; more;) {
    CO_TRY(const files::proto::Answer page, co_await store_.ask(administrator, bucket, "", query));
    more = page.more();
    for (const files::proto::Upload& upload : page.object().uploads()) {
      query.mutable_uploads()->set_after(upload.key());
      query.mutable_uploads()->set_after_upload(upload.id());
      if (upload.begun_us() >= before.us) continue;
      ObjectStep step;
      step.set_upload(upload.id());
      step.mutable_abort();
      if (!co_await store_.take(administrator, bucket, upload.key(), std::move(step))) continue;
      expired_uploads_.add(1, context_.log, context_.executor.now(), [&] {
        return fmt::format("a lifecycle rule of bucket {} has aborted the multipart upload of {:?}", bucket.name,
                           upload.key());
      });
    }
  }
  co_return Done();
}

}  // namespace asterism::s3
