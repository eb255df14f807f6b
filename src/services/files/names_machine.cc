#include "services/files/names_machine.h"

#include <algorithm>

#include "front/service/fence.h"
#include "services/files/files.h"
#include "services/files/object_attributes.h"

namespace asterism {

using files::proto::Question;

namespace {

/// Its value is the mark of the secret that encrypted objects need: see secret_marks.h.
constexpr BytesView secret_mark_key = "ks";

/// What a limit becomes.
std::optional<uint64_t> limit_of(bool given, uint64_t wanted, std::optional<uint64_t> before) {
  if (!given) return before;
  return wanted == Files::no_limit ? std::nullopt : std::optional(wanted);
}

std::optional<WallTime> time_if(bool there, int64_t us) { return there ? std::optional(WallTime{us}) : std::nullopt; }

template <class T>
Status only_status(const Result<T>& result) {
  if (!result) return fail(result.error());
  return {};
}

}  // namespace

Names::Caller from_proto(const files::proto::Caller& caller) {
  Names::Caller out{
      .user = caller.user(),
      .groups = {caller.groups().begin(), caller.groups().end()},
      .administrator = caller.administrator(),
      .now = {caller.now_us()},
      .format = static_cast<uint8_t>(std::clamp<uint32_t>(caller.format(), Names::first_format, Names::clones_format)),
      .withheld = static_cast<uint8_t>(caller.withheld()),
      .passes_flat = caller.passes_flat()};
  return out;
}

void to_proto(const Names::Entry& entry, files::proto::Entry& out) {
  out.set_kind(static_cast<uint32_t>(entry.kind));
  out.set_id(entry.id);
  out.set_mode(entry.mode);
  out.set_owner(entry.owner);
  out.set_group(entry.group);
  out.set_modified_us(entry.modified.us);
  out.set_accessed_us(entry.accessed.us);
  out.set_changed_us(entry.changed.us);
  out.set_bytes(entry.bytes);
  out.set_children(entry.children);
  out.set_copies(entry.copies);
  out.set_version(entry.version);
  out.set_device(entry.device);
  out.set_block_bytes(entry.block_bytes);
  if (entry.links != 1) out.set_links(entry.links);
}

Names::Entry from_proto(const files::proto::Entry& entry) {
  return {.kind = static_cast<Names::Kind>(entry.kind()),
          .id = entry.id(),
          .mode = static_cast<uint16_t>(entry.mode()),
          .owner = entry.owner(),
          .group = entry.group(),
          .modified = {entry.modified_us()},
          .accessed = {entry.accessed_us()},
          .changed = {entry.changed_us()},
          .bytes = entry.bytes(),
          .children = entry.children(),
          .copies = static_cast<uint8_t>(entry.copies()),
          .version = entry.version(),
          .device = entry.device(),
          .links = entry.has_links() ? entry.links() : 1,
          .block_bytes = entry.block_bytes(),
          .writer = entry.writer()};
}

void to_proto(const Names::Quota& quota, files::proto::Quota& out) {
  if (quota.names_max) out.set_names_max(*quota.names_max);
  if (quota.bytes_max) out.set_bytes_max(*quota.bytes_max);
  out.set_names(quota.names);
  out.set_bytes(quota.bytes);
  out.set_counted(quota.counted);
}

Names::Quota from_proto(const files::proto::Quota& quota) {
  return {.names_max = quota.has_names_max() ? std::optional(quota.names_max()) : std::nullopt,
          .bytes_max = quota.has_bytes_max() ? std::optional(quota.bytes_max()) : std::nullopt,
          .names = quota.names(),
          .bytes = quota.bytes(),
          .counted = quota.counted()};
}

// Steps.

Result<Bytes> NamesMachine::take(const group::Entry& entry, BytesView command) {
  Step step;
  if (!step.ParseFromArray(command.data(), static_cast<int>(command.size())))
    return fail(ErrorCode::invalid_argument, "a malformed step of names");
  if (step.caller().has_fence()) TRY_STATUS(pass_fence(step.caller()));
  TRY(const Answer answer, step.has_take_pieces() ? take_pieces(step.take_pieces(), entry.term) : take_step(step));
  return answer.SerializeAsString();
}

/// Stores the writer's highest epoch under the key `z <writer>`.
Status NamesMachine::pass_fence(const files::proto::Caller& caller) {
  files::proto::Fence fence = caller.fence();
  const Bytes key = "z" + fence.writer();
  TRY(const auto stored, map_.get(key));
  files::proto::Fence highest;
  if (stored && !highest.ParseFromString(*stored)) return fail(ErrorCode::corrupt, "a malformed fence");
  if (stored && fence.epoch() == highest.epoch()) return {};
  // A delayed step keeps its old time. A new step has a lower epoch only if its service has lost its count of epochs.
  const bool is_old = caller.now_us() < highest.since_us() + fence_kept / 1us;
  if (fence.epoch() < highest.epoch() && is_old) return fenced_off(fence.writer());
  fence.set_since_us(caller.now_us());
  return map_.apply(std::vector<OrderedMap::Change>{{key, fence.SerializeAsString()}});
}

/// A group that has lost entries has forgotten ids whose pieces are still on disks. It has skipped terms too.
Result<NamesMachine::Answer> NamesMachine::take_pieces(const Step::TakePieces& wanted, group::Term term) {
  const uint64_t least = wanted.by_term() ? term.value / group::terms_skipped_after_loss << 32 : 0;
  TRY(const uint64_t first, places_.take_ids(wanted.count(), least));
  Answer answer;
  answer.set_first_piece(first);
  return answer;
}

/// The first one that is offered stays for good, under the key `k`: see encryption.h.
Result<NamesMachine::Answer> NamesMachine::keep_key(const Bytes& offered) {
  TRY(const auto stored, map_.get("k"));
  if (!stored) TRY_STATUS(map_.apply(std::vector<OrderedMap::Change>{{"k", offered}}));
  Answer answer;
  answer.set_small(stored.value_or(offered));
  TRY(const auto mark, map_.get(secret_mark_key));
  answer.set_secret_mark(mark.value_or(""));
  return answer;
}

Result<NamesMachine::Answer> NamesMachine::keep_secret(const Step::KeepSecret& asked) {
  TRY(const auto mark, map_.get(secret_mark_key));
  const auto wanted = asked.wanted().empty() ? std::nullopt : std::optional(asked.wanted());
  if (mark.value_or("") == asked.expected())
    TRY_STATUS(map_.apply(std::vector<OrderedMap::Change>{{Bytes(secret_mark_key), wanted}}));
  return describe_secret();
}

Result<NamesMachine::Answer> NamesMachine::describe_secret() const {
  TRY(const auto key, map_.get("k"));
  TRY(const auto mark, map_.get(secret_mark_key));
  Answer answer;
  answer.set_has_key(key.has_value());
  answer.set_secret_mark(mark.value_or(""));
  return answer;
}

Result<NamesMachine::Answer> NamesMachine::take_step(const Step& step) {
  const Names::Caller caller = from_proto(step.caller());
  switch (step.step_case()) {
    case Step::kMake:
      return make(caller, step);
    case Step::kCreate:
      return create(caller, step);
    case Step::kAppend:
      return append(caller, step);
    case Step::kWrite:
      return write(caller, step);
    case Step::kEdit:
      return edit(caller, step);
    case Step::kLink: {
      Answer answer;
      TRY(const Names::Entry linked, names_.link(caller, step.path(), step.link().to()));
      to_proto(linked, *answer.add_entries());
      return answer;
    }
    case Step::kClone:
      return clone(caller, step);
    case Step::kObject:
      return change_object(caller, step);
    case Step::kSetQuota:
      return set_quota(caller, step);
    case Step::kKeepKey:
      return keep_key(step.keep_key());
    case Step::kKeepSecret:
      return keep_secret(step.keep_secret());
    case Step::kRenew:
      TRY_STATUS(renew(caller, step));
      break;
    case Step::kTruncate:
      TRY_STATUS(truncate(caller, step.path(), step.truncate().bytes()));
      break;
    case Step::kConcatenate:
      TRY_STATUS(concatenate(caller, step));
      break;
    case Step::kChangeFlat:
      TRY_STATUS(change_flat(caller, step));
      break;
    case Step::kEndLease:
      TRY_STATUS(recover(caller, step.path()));
      break;
    case Step::kTidy:
      TRY_STATUS(tidy(caller.now));
      break;
    case Step::kForget:
    case Step::kLost:
    case Step::kCopied:
    case Step::kRecode:
    case Step::kWishCoding:
      TRY_STATUS(piece_records_.take(step));
      break;
    default:
      return change_or_count(caller, step);
  }
  return Answer();
}

/// A directory that leaves a quota, or comes to one, is counted first where it holds much.
Result<NamesMachine::Answer> NamesMachine::change_or_count(const Names::Caller& caller, const Step& step) {
  Answer answer;
  const Status changed = change_entry(caller, step);
  if (changed && step.tells_flat()) {
    TRY(const Names::Attributes attributes, names_.attributes(as_administrator(caller), step.path()));
    answer.set_is_flat_bucket(attributes.contains(object_attribute::flat));
  }
  if (changed) return answer;
  if (changed.error().code != ErrorCode::overloaded) return fail(changed.error());
  TRY(std::ignore, names_.count(as_administrator(caller), step.path()));
  answer.set_counting(true);
  return answer;
}

Status NamesMachine::change_flat(const Names::Caller& caller, const Step& step) {
  const Step::ChangeFlat& asked = step.change_flat();
  files::proto::FlatBucket bucket;
  if (!bucket.ParseFromString(asked.wanted())) return fail(ErrorCode::invalid_argument, "a malformed flat bucket");
  Names::FlatChange change{
      .expected = asked.expected(), .wanted = asked.wanted(), .needs_empty = !bucket.is_converting()};
  if (asked.has_new_mode()) {
    change.new_mode = static_cast<uint16_t>(asked.new_mode());
  } else if (asked.expected().empty()) {
    TRY(const Names::Entry directory, names_.find(as_administrator(caller), step.path()));
    TRY(const bool has_uploads, objects_.has_uploads(directory.id));
    if (has_uploads)
      return fail(ErrorCode::already_exists, "{} has multipart uploads: complete or abort them first", step.path());
  }
  return names_.change_flat(caller, step.path(), change);
}

Result<NamesMachine::Answer> NamesMachine::set_quota(const Names::Caller& caller, const Step& step) {
  const auto& wanted = step.set_quota();
  TRY(const Names::Quota before, names_.quota(caller, step.path()));
  const auto names_max = limit_of(wanted.has_names_max(), wanted.names_max(), before.names_max);
  const auto bytes_max = limit_of(wanted.has_bytes_max(), wanted.bytes_max(), before.bytes_max);
  TRY_STATUS(names_.set_quota(caller, step.path(), names_max, bytes_max));
  Answer answer;
  if (!names_max && !bytes_max) return answer;
  TRY(const bool more, names_.count(caller, step.path()));
  answer.set_counting(more);
  return answer;
}

Status NamesMachine::change_entry(const Names::Caller& caller, const Step& step) {
  const std::string& path = step.path();
  switch (step.step_case()) {
    case Step::kMakeDirectory:
      return names_.make_directory(caller, path, static_cast<uint16_t>(step.make_directory().mode()),
                                   step.make_directory().parents());
    case Step::kRemove:
      return names_.remove(caller, path, step.remove().recursive(), step.remove().keep());
    case Step::kRename:
      return names_.rename(caller, path, step.rename().to(), step.rename().replace(), step.rename().keep());
    case Step::kSetMode:
      return names_.set_mode(caller, path, static_cast<uint16_t>(step.set_mode()));
    case Step::kSetOwner:
      return names_.set_owner(caller, path, step.set_owner().owner(), step.set_owner().group());
    case Step::kSetTimes:
      return set_times(caller, step);
    case Step::kSetCopies:
      return set_copies(caller, path, static_cast<uint8_t>(step.set_copies()));
    case Step::kSetAttribute: {
      const auto& attribute = step.set_attribute();
      return names_.set_attribute(caller, path, attribute.name(),
                                  attribute.has_value() ? std::optional(attribute.value()) : std::nullopt);
    }
    default:
      return fail(ErrorCode::unsupported, "an unknown step of names");
  }
}

Status NamesMachine::renew(const Names::Caller& caller, const Step& step) {
  for (const auto& lease : step.renew().leases()) {
    TRY(const auto held, leases_.find(lease.file()));
    if (held && held->writer == lease.writer()) TRY_STATUS(put_lease(lease.file(), lease.writer(), caller.now));
  }
  return {};
}

Status NamesMachine::set_times(const Names::Caller& caller, const Step& step) {
  TRY(const Names::Entry entry, names_.find(caller, step.path()));
  const auto& times = step.set_times();
  return names_.set_times(caller, step.path(),
                          time_if(times.has_modified_us(), times.modified_us()).value_or(entry.modified),
                          time_if(times.has_accessed_us(), times.accessed_us()).value_or(entry.accessed));
}

Status NamesMachine::set_copies(const Names::Caller& caller, const std::string& path, uint8_t copies) {
  if (copies == 0) return fail(ErrorCode::invalid_argument, "{}: a file has at least one copy", path);
  TRY_STATUS(names_.set_copies(caller, path, copies));
  TRY(const Names::Content content, names_.read(as_administrator(caller), path));
  for (const Extent& extent : content.extents()) {
    TRY(auto place, places_.find(extent.piece));
    if (!place) continue;
    TRY(const bool is_shared, names_.is_shared(extent.piece));
    place->copies = is_shared ? std::max(copies, Names::usual_copies) : copies;
    TRY_STATUS(places_.put(extent.piece, *place));
  }
  return {};
}

// What has ended.

Result<bool> NamesMachine::untidy(WallTime now) const {
  TRY(const auto forsaken, names_.forsaken({now.us - unlinked_kept / 1us}));
  bool found = forsaken.has_value();
  TRY_STATUS(map_.scan("d", "e", [&](BytesView, BytesView) { return !(found = true); }));
  TRY_STATUS(leases_.scan(0, [&](uint64_t, const FileLeases::Lease& lease) {
    found |= lease.until <= now;
    return !found;
  }));
  return found;
}

Status NamesMachine::tidy(WallTime now) {
  TRY_STATUS(only_status(names_.sweep(entries_swept_at_once)));
  const Names::Caller root{.user = "root", .groups = {}, .administrator = true, .now = now};
  TRY(const auto forsaken, names_.forsaken({now.us - unlinked_kept / 1us}));
  if (forsaken) TRY_STATUS(names_.remove(root, Names::path_by_id(*forsaken), false));
  std::vector<uint64_t> ended;
  TRY_STATUS(leases_.scan(0, [&](uint64_t file, const FileLeases::Lease& lease) {
    if (lease.until <= now) ended.push_back(file);
    return ended.size() < leases_ended_at_once;
  }));
  for (const uint64_t file : ended) TRY_STATUS(leases_.remove(file));
  return {};
}

// Questions.

Status NamesMachine::list(const Names::Caller& caller, const Question& question, Answer& answer) const {
  TRY(const Names::Page page, names_.list(caller, question.path(), question.list().after(), question.list().max()));
  for (const auto& [name, entry] : page.entries) {
    auto& listed = *answer.add_entries();
    TRY_STATUS(describe(entry, caller.now, listed));
    listed.set_name(name);
  }
  answer.set_more(page.more);
  answer.set_is_flat_bucket(page.is_flat);
  return {};
}

Status NamesMachine::open(const Names::Caller& caller, const Question& question, Answer& answer) const {
  TRY(Names::File file, names_.read_file(caller, question.path()));
  auto& [entry, content] = file;
  if (question.bytes() != 0) content = content.range(question.offset(), question.bytes());
  TRY_STATUS(describe(entry, caller.now, *answer.add_entries()));
  return piece_records_.add_extents(content, answer);
}

Result<Bytes> NamesMachine::answer(BytesView bytes) const {
  Question question;
  if (!question.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return fail(ErrorCode::invalid_argument, "a malformed question about names");
  TRY(const Answer found, answer(question));
  return found.SerializeAsString();
}

Result<NamesMachine::Answer> NamesMachine::answer(const Question& question) const {
  const Names::Caller caller = from_proto(question.caller());
  const std::string& path = question.path();
  Answer answer;
  switch (question.question_case()) {
    case Question::kFind: {
      TRY(const Names::Entry entry, names_.find(caller, path));
      TRY_STATUS(describe(entry, caller.now, *answer.add_entries()));
      break;
    }
    case Question::kList:
      TRY_STATUS(list(caller, question, answer));
      break;
    case Question::kOpen:
      TRY_STATUS(open(caller, question, answer));
      break;
    case Question::kAttributes: {
      TRY(const Names::Attributes attributes, names_.attributes(caller, path));
      to_proto(attributes, *answer.mutable_attributes());
      break;
    }
    case Question::kCheckAccess:
      TRY_STATUS(names_.check_access(caller, path, static_cast<uint16_t>(question.check_access())));
      break;
    case Question::kQuota: {
      TRY(const Names::Quota quota, names_.quota(caller, path));
      to_proto(quota, *answer.mutable_quota());
      break;
    }
    case Question::kLocate:
    case Question::kHeld:
    case Question::kLost:
    case Question::kStranded:
      TRY_STATUS(piece_records_.answer(question, answer));
      break;
    case Question::kSecret:
      return describe_secret();
    case Question::kIsWritten:
      TRY_STATUS(find_writer(caller, path, answer));
      break;
    case Question::kWrittenAfter:
      TRY_STATUS(list_written(caller, question.written_after(), answer));
      break;
    case Question::kPathOf: {
      TRY(*answer.add_entries()->mutable_name(), names_.path_of(question.path_of()));
      break;
    }
    case Question::kObject: {
      TRY(const Names::Content opened, objects_.answer(caller, question, answer));
      TRY_STATUS(piece_records_.add_extents(opened, answer));
      if (question.object().has_get() && answer.entries_size() == 1)
        TRY_STATUS(describe(from_proto(answer.entries(0)), caller.now, *answer.mutable_entries(0)));
      break;
    }
    case Question::QUESTION_NOT_SET:
      return fail(ErrorCode::unsupported, "an unknown question about names");
  }
  return answer;
}

}  // namespace asterism
