// The store's steps and questions for flat buckets. Their groups know no users, so rights are checked here: by the
// owner, group and mode of the bucket's directory, and by the mode of an object.
#include "services/files/flat/listing.h"
#include "services/files/flat/locks.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/conversion.h"
#include "services/files/s3/description.h"
#include "services/files/s3/notification_rules.h"

namespace asterism::s3 {

using files::proto::Answer;

namespace {

/// For a new version that names no retention.
void add_default_retention(const flat::FlatBucket& state, WallTime now, ObjectStep::Put& put) {
  using namespace std::chrono;
  const auto& attributes = put.attributes();
  if (state.retention_mode() == 0 ||
      std::ranges::count(attributes, object_attribute::retention, &files::proto::Attribute::name) > 0)
    return;
  const Duration kept = days(state.retention_days()) + ceil<days>(years(state.retention_years()));
  // In milliseconds, as clients are told it and may send it back.
  const flat::Retention retention{.mode = static_cast<flat::Retention::Mode>(state.retention_mode()),
                                  .until = {now.us / 1000 * 1000 + kept / 1us}};
  to_proto({{object_attribute::retention, retention.encode()}}, *put.mutable_attributes());
}

/// Replaces the event of the request by those that the bucket's rules ask for.
void address_events(const AccessState& access, const Bucket& bucket, ObjectStep& step) {
  if (step.events().empty()) return;
  const flat::ObjectEvent cause = step.events(0);
  step.clear_events();
  const BytesView document = attribute_of(bucket.attributes, object_attribute::notifications);
  if (document.empty()) return;
  std::vector<std::string_view> possible{cause.name()};
  if (step.has_remove()) possible.push_back(event_name::mark);
  for (const NotificationRule& rule : NotificationRule::parse(document).value_or(std::vector<NotificationRule>())) {
    for (const std::string_view name : possible) {
      if (!rule.covers(name, step.key())) continue;
      flat::ObjectEvent& event = *step.add_events() = cause;
      event.set_name(std::string(name));
      event.set_is_of_new_marker(name == event_name::mark);
      event.set_topic(rule.topic);
      event.set_rule(rule.id);
      if (step.has_put() && !NotificationRule::is_of_aws(rule.topic))
        event.set_headers(Bytes(attribute_of(from_proto(step.put().attributes()), object_attribute::headers)));
      event.set_bucket_name(bucket.path.substr(bucket.path.rfind('/') + 1));
      event.set_writer(writer_of_notifications(access, bucket));
    }
  }
}

}  // namespace

std::string writer_of_notifications(const AccessState& access, const Bucket& bucket) {
  // The command line creates buckets for "root" if it has the folder's secret. The empty name may do everything.
  const std::string& owner = bucket.entry.owner;
  return owner == administrator.name && access.role(owner) == nullptr ? "" : owner;
}

uint32_t Store::owner_of_pieces(const Bucket& bucket, std::string_view key) const {
  return bucket.flat ? flat_.groups().owner_of(bucket.flat->id(), key) : 0;
}

Status Store::check_flat_access(const FileUser& user, const Bucket& bucket, uint16_t access) const {
  if (user.administrator) return {};
  const Names::Caller caller = files_.names().caller_at(user, bucket.path);
  // All objects belong to the bucket's owner, and in a sticky directory nobody else could replace them.
  const bool is_kept_out =
      (access & names::writable) != 0 && (bucket.entry.mode & names::sticky) != 0 && user.name != bucket.entry.owner;
  if (!is_kept_out && names::may(caller, bucket.entry, access | names::passable)) return {};
  return names::denied(caller, bucket.path, (access & names::writable) != 0 ? "write there" : "read there");
}

Task<Checked<Answer>> Store::take_flat(FileUser user, const Bucket& begun_in, ObjectStep step) {
  constexpr int attempts_max = 5;
  const uint64_t id = begun_in.flat->id();
  const Clock& clock = files_.context().clock;
  step.set_bucket(id);
  step.set_request(user.request);
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    // Versioning may have begun while a body was received.
    CO_TRY(const Bucket bucket, co_await find_bucket(begun_in.name));
    if (!bucket.flat || bucket.flat->id() != id) co_return no_such_bucket();
    CO_TRY_STATUS(check_flat_access(user, bucket, names::writable));
    const bool changes_key = step.has_put() || step.has_remove() || step.has_describe();
    // A deletion must work when the object cannot move: the disks are full, or it has lost its bytes.
    const bool drops_unmoved = step.has_remove() && !step.has_condition() && !step.has_version() &&
                               bucket.flat->is_converting() && bucket.flat->generation() == generation_of_imports &&
                               files_.context().member.cluster.level() >= flat_repairs_feature_level;
    if (changes_key && bucket.flat->is_converting() && !drops_unmoved)
      CO_TRY_STATUS(co_await move_object(*this, bucket, step.key()));
    files::proto::Step whole;
    whole.mutable_caller()->set_user(user.name);
    ObjectStep& sent = *whole.mutable_object() = step;
    sent.set_generation(bucket.flat->generation());
    sent.set_bars_import(drops_unmoved);
    sent.set_versioning(bucket.flat->versioning());
    sent.set_trusted_now_us(clock.is_trusted() ? clock.wall_now().us : 0);
    for (auto& piece : *sent.mutable_pieces()) piece.set_wants_coding(bucket.wants_coding());
    address_events(files_.context().access, bucket, sent);
    if (sent.has_put()) add_default_retention(*bucket.flat, clock.wall_now(), *sent.mutable_put());
    CO_TRY(Answer answer, co_await flat_.groups().take(owner_of_pieces(bucket, step.key()), std::move(whole)));
    if (drops_unmoved && answer.object().refusal() == ObjectAnswer::NONE)
      CO_TRY_STATUS(co_await remove_from_directory(*this, bucket, step.key()));
    if (answer.object().refusal() != ObjectAnswer::CLOSED) co_return answer;
    CO_TRY_STATUS(co_await flat_.reopen(bucket.path, *bucket.flat));
  }
  co_return fault(409, "OperationAborted", "The bucket is being deleted.");
}

Task<Checked<Answer>> Store::ask_flat(FileUser user, const Bucket& bucket, ObjectQuestion query, Files::Range part) {
  const bool lists = query.has_list() || query.has_uploads();
  CO_TRY_STATUS(check_flat_access(user, bucket, lists ? names::readable : query.has_get() ? 0 : names::writable));
  if (lists) co_return co_await list_flat(std::move(user), bucket, std::move(query));
  // A key leaves the directory before anything changes it in its group, so the directory is asked first.
  if (bucket.flat->is_converting() && query.has_get() && query.get().version() == 0 && check_key(query.key())) {
    user.passes_flat = true;
    CO_TRY(Answer unmoved, co_await ask_directory(user, bucket, query, part));
    if (unmoved.object().refusal() == ObjectAnswer::NONE) co_return unmoved;
  }
  files::proto::Question question;
  question.set_offset(part.offset);
  question.set_bytes(part.bytes);
  *question.mutable_object() = query;
  question.mutable_object()->set_bucket(bucket.flat->id());
  CO_TRY(Answer answer, co_await flat_.groups().ask(owner_of_pieces(bucket, query.key()), std::move(question)));
  if (answer.entries().empty()) co_return answer;
  files::proto::Entry& entry = *answer.mutable_entries(0);
  entry.set_owner(bucket.entry.owner);
  entry.set_group(bucket.entry.group);
  if (user.administrator || answer.object().is_marker()) co_return answer;
  const std::string path = bucket.path_of(query.key());
  const Names::Caller caller = files_.names().caller_at(user, path);
  if (!names::may(caller, from_proto(entry), names::readable)) co_return names::denied(caller, path, "read it");
  co_return answer;
}

Task<Checked<Answer>> Store::list_flat(FileUser user, const Bucket& bucket, ObjectQuestion query) {
  std::vector<Answer> pages;
  if (bucket.flat->is_converting() && query.has_list()) {
    query.mutable_list()->set_with_versions(false);  // it has none yet
    user.passes_flat = true;
    CO_TRY(Answer unmoved, co_await ask_directory(std::move(user), bucket, query, {}));
    for (ObjectAnswer::Listed& listed : *unmoved.mutable_object()->mutable_listed()) {
      listed.set_is_null(true);
      if (!listed.is_prefix()) listed.set_number(number_of_moved({listed.modified_us()}));
    }
    pages.push_back(std::move(unmoved));
  }
  query.set_bucket(bucket.flat->id());
  CO_TRY(Answer page, co_await flat_.groups().list(query));
  if (!pages.empty()) {
    pages.push_back(std::move(page));
    page = flat::merge_pages(std::move(pages), query.list().max());
  }
  for (ObjectAnswer::Listed& listed : *page.mutable_object()->mutable_listed()) listed.set_owner(bucket.entry.owner);
  co_return page;
}

}  // namespace asterism::s3
