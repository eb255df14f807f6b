#include "services/files/s3/expiry.h"

#include "services/files/object_attributes.h"
#include "services/files/s3/call.h"

namespace asterism::s3 {

Expiry::Expiry(ServiceContext& context, Store& store) : context_(context), store_(store), tasks_(context.executor) {
  tasks_.spawn(tend_uploads());
  tasks_.spawn(tend_buckets());
}

const NamesMachine* Expiry::led() const {
  return context_.member.cluster.level() >= objects_feature_level ? store_.files().names().led() : nullptr;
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
    if (is_due && co_await abort_abandoned()) next = context_.executor.now() + uploads_every;
    (void)co_await sweep();
  }
}

Task<Done> Expiry::abort_abandoned() {
  constexpr size_t uploads_at_once = 200;
  const Duration kept = std::chrono::minutes(*context_.settings.number(s3_upload_minutes));
  const int64_t before_us = context_.clock.wall_now().us - kept / 1us;
  files::proto::Upload after;
  while (const NamesMachine* machine = led()) {
    CO_TRY(const auto uploads, machine->objects().uploads_after(after, uploads_at_once));
    if (uploads.empty()) break;
    after = uploads.back();
    for (const files::proto::Upload& upload : uploads) {
      if (upload.touched_us() >= before_us) continue;
      ObjectStep step;
      step.set_upload(upload.id());
      step.mutable_abort()->set_touched_before_us(before_us);
      Bucket bucket;
      bucket.entry.id = upload.bucket();
      const auto aborted = co_await store_.take(administrator, bucket, upload.key(), std::move(step));
      if (!aborted && aborted.error().status >= 500) co_return std::unexpected(aborted.error());
      if (!aborted) continue;
      abandoned_uploads_.add(1, context_.log, context_.executor.now(), [&] {
        return fmt::format("the multipart upload of {:?} was aborted: it got no part for s3_upload_minutes",
                           upload.key());
      });
    }
    co_await yield_now();
  }
  co_return Done();
}

Task<Done> Expiry::sweep() {
  while (led() != nullptr && led()->objects().has_ended_uploads().value_or(false)) {
    ObjectStep step;
    step.set_sweep(true);
    CO_TRY_STATUS(co_await store_.take(administrator, Bucket(), "", std::move(step)));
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
  const BytesView document = attribute_of(bucket.attributes, object_attribute::lifecycle);
  if (document.empty()) co_return Done();
  CO_TRY(const std::vector<LifecycleRule> rules, LifecycleRule::parse(document));
  for (const LifecycleRule& rule : rules) {
    if (!context_.clock.is_trusted()) co_return fail(ErrorCode::unavailable, "this node's clock may be wrong");
    const WallTime now = context_.clock.wall_now();
    if (const auto before = rule.expired_before(now))
      CO_TRY_STATUS(co_await expire_objects(bucket, rule.prefix, *before));
    if (rule.upload_age) CO_TRY_STATUS(co_await expire_uploads(bucket, rule.prefix, {now.us - *rule.upload_age / 1us}));
  }
  co_return Done();
}

Task<Done> Expiry::expire_objects(const Bucket& bucket, const std::string& prefix, WallTime before) {
  constexpr uint32_t expired_at_once = 200;
  const FileUser owner = owner_of(context_, bucket);
  // An object that is written meanwhile stays, and so does one that the owner may not remove.
  const auto expire = [&](std::string key) -> Task<void> {
    ObjectStep step;
    step.set_remove(true);
    step.mutable_condition()->set_modified_before_us(before.us);
    if (!co_await store_.take(owner, bucket, key, std::move(step))) co_return;
    expired_objects_.add(1, context_.log, context_.executor.now(), [&] {
      return fmt::format("a lifecycle rule of bucket {} has removed the object {:?}", bucket.name, key);
    });
  };
  ObjectQuestion query;
  query.mutable_list()->set_prefix(prefix);
  query.mutable_list()->set_max(expired_at_once);
  TaskGroup removals(context_.executor);
  while (true) {
    CO_TRY(const files::proto::Answer page, co_await store_.ask(owner, bucket, "", query));
    for (const ObjectAnswer::Listed& listed : page.object().listed())
      if (listed.modified_us() < before.us) removals.spawn(expire(listed.key()));
    co_await removals.join();
    if (!page.more()) co_return Done();
    query.mutable_list()->set_after(page.object().listed().rbegin()->key());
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
