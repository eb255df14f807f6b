#include "services/keys/redis/machine.h"

#include "engine/base/proto_fields.h"
#include "engine/base/work.h"
#include "services/keys/commands/channels.h"
#include "services/keys/defects.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {

namespace {

constexpr size_t answers_bytes_wanted = 512 << 10, cleared_at_once = 10'000;

Status parse(BytesView bytes, google::protobuf::MessageLite& message) {
  if (message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return {};
  return fail(ErrorCode::corrupt, "a malformed {}", message.GetTypeName());
}

Bytes holder_timer(uint64_t holder) { return layout::of('o', {holder}); }

}  // namespace

Status Machine::load() {
  records_.forget();
  has_unsaved_head_ = false;
  TRY(const std::optional<Bytes> token, records_.get(layout::restoring()));
  restoring_ = token ? layout::number_in(*token, 0) : 0;
  TRY(const std::optional<Bytes> head, records_.get(layout::head()));
  TRY(head_, head && !defects_.has(defect::forget_key_counts) ? Head::decode(*head) : Head());
  return {};
}

Status Machine::check_whole() const {
  if (restoring_ == 0) return {};
  return fail(ErrorCode::unavailable,
              "the keys are being restored; if that was interrupted, run asterism restore again with --replace");
}

Status Machine::commit(Keyspace& keys) {
  if (keys.head.version == head_.version) return {};
  TRY_STATUS(keys.draft.apply_to(records_));
  head_ = keys.head;
  has_unsaved_head_ = true;
  for (const Bytes& subject : keys.subjects) notify(subject);
  return {};
}

Status Machine::save_head() {
  if (!std::exchange(has_unsaved_head_, false)) return {};
  room_.note_change();
  return records_.write(layout::head(), head_.encode());
}

Status Machine::schedule_tidying() {
  const std::optional<uint64_t> due_ms = Keyspace::next_tidying_ms(head_);
  if (!due_ms) return {};
  proto::Entry tidy;
  tidy.set_tidy(true);
  // A timer that is due within this entry would leave clients no turn.
  const auto due_us = static_cast<int64_t>(std::min<uint64_t>(*due_ms, INT64_MAX / 1000)) * 1000;
  return set_timer("tidy", {std::max(due_us, now().us + 1)}, tidy.SerializeAsString());
}

Result<Bytes> Machine::take(BytesView command) {
  const std::optional<uint64_t> tidying = Keyspace::next_tidying_ms(head_);
  Result<Bytes> outcome;
  bool has_tidied = false;
  if (ProtoReader kind(command); kind.next() && kind.number() == proto::Entry::kCallsFieldNumber) {
    TRY_STATUS(check_whole());
    outcome = take_calls(kind.bytes());
  } else {
    proto::Entry entry;
    TRY_STATUS(parse(command, entry));
    spend_work(work_of_copy(command.size()));
    if (entry.has_restore()) return take_restore(entry.restore());
    TRY_STATUS(check_whole());
    outcome = take_other(entry);
    has_tidied = entry.has_tidy();
  }
  if (has_tidied || Keyspace::next_tidying_ms(head_) != tidying) TRY_STATUS(schedule_tidying());
  return outcome;
}

Result<Bytes> Machine::take_calls(BytesView bytes) {
  TRY(const Calls calls, Calls::in(bytes));
  hot_keys_.note(calls, clock_.now());
  const Stage stage{.map = records_,
                    .head = head_,
                    .now_ms = entry_ms(),
                    .group = number(),
                    .mode = Stage::Mode::write,
                    .commit = [this](Keyspace& keys) { return commit(keys); },
                    .level = level(),
                    .on_costly =
                        [this] {
                          if (level() >= long_commands_feature_level) end_batch();
                        }};
  Outcome outcome;
  run_calls(stage, calls, outcome);
  return outcome.encode();
}

Result<Bytes> Machine::take_other(const proto::Entry& entry) {
  if (entry.has_subscribe()) return take_subscribe(entry.subscribe());
  Keyspace keys(records_, head_, entry_ms());
  if (entry.has_tidy()) {
    TRY_STATUS(keys.tidy(level() >= long_commands_feature_level));
  } else if (entry.has_drop_holder()) {
    TRY_STATUS(channels::drop_holder(keys, entry.drop_holder()));
    TRY_STATUS(cancel_timer(holder_timer(entry.drop_holder())));
    notify(channels::subject);
  } else {
    return fail(ErrorCode::unsupported, "an entry of an unknown kind");
  }
  TRY_STATUS(commit(keys));
  return Bytes();
}

Result<Bytes> Machine::take_subscribe(const proto::Subscribe& change) {
  Keyspace keys(records_, head_, entry_ms());
  TRY(const uint64_t last_message, channels::subscribe(keys, change));
  proto::Entry drop;
  drop.set_drop_holder(change.holder());
  TRY_STATUS(set_timer(holder_timer(change.holder()), {now().us + holder_lease / 1us}, drop.SerializeAsString()));
  TRY_STATUS(commit(keys));
  proto::Outcome outcome;
  outcome.set_last_message(last_message);
  return outcome.SerializeAsString();
}

/// Returns the key to go on from, which is empty at the end.
Result<Bytes> Machine::clear_some(BytesView from) {
  std::vector<OrderedMap::Change> removals;
  TRY_STATUS(records_.scan(from, "\xff", [&](BytesView key, BytesView) {
    if (key != layout::restoring()) removals.push_back({Bytes(key), std::nullopt});
    return removals.size() < cleared_at_once;
  }));
  TRY_STATUS(records_.apply(removals));
  return removals.empty() ? Bytes() : removals.back().key;
}

Result<Bytes> Machine::take_restore(const proto::Restore& restore) {
  TRY_STATUS(save_head());
  // The head is cleared with the other records, so the mark of the restore keeps its version.
  TRY(const std::optional<Bytes> mark, records_.get(layout::restoring()));
  const uint64_t old_version = mark ? ByteReader(layout::rest_in(*mark, 1)).u64_be() : head_.version;
  if (restore.step() == proto::Restore::BEGIN) {
    restoring_ = restore.token();
    TRY_STATUS(records_.write(layout::restoring(), layout::of('r', {restoring_, old_version})));
    return Bytes();
  }
  if (restore.token() != restoring_) return fail(ErrorCode::already_exists, "another restore of the keys has begun");
  if (restore.step() == proto::Restore::CLEAR) return clear_some(restore.from());
  for (const proto::Pair& pair : restore.pairs())
    if (pair.key() != layout::restoring()) TRY_STATUS(records_.write(pair.key(), pair.value()));
  if (restore.step() == proto::Restore::PUT) return Bytes();

  TRY_STATUS(records_.write(layout::restoring(), std::nullopt));
  TRY_STATUS(load());
  // WATCH and WAIT rely on versions that never fall.
  head_.version = std::max(head_.version, old_version);
  // The subscribers of that time are gone.
  Keyspace keys(records_, head_, entry_ms());
  TRY_STATUS(keys.flush(channels_database));
  TRY_STATUS(commit(keys));
  has_unsaved_head_ = true;
  TRY_STATUS(schedule_tidying());
  notify(Keyspace::any_subject);
  notify(channels::subject);
  return Bytes();
}

OutcomePtr Machine::read(const Calls& calls, Stage::Mode mode, std::function<void()> on_costly) const {
  if (mode == Stage::Mode::read) hot_keys_.note(calls, clock_.now());
  const Stage stage{.map = records_,
                    .head = head_,
                    .now_ms = clock_ms(),
                    .group = number(),
                    .mode = mode,
                    .on_costly = std::move(on_costly)};
  auto outcome = std::make_unique<Outcome>();
  run_calls(stage, calls, *outcome);
  return outcome;
}

Result<Bytes> Machine::answer_reads(BytesView reads) const {
  Bytes answer;
  bool was_costly = false;
  ProtoReader field(reads);
  while (field.next()) {
    TRY(const Calls calls, Calls::in(field.bytes()));
    const Bytes outcome = read(calls, Stage::Mode::read, [&] { was_costly = true; })->encode();
    append_fields(answer, [&](auto& out) { out.item(proto::Outcomes::kOutcomesFieldNumber, outcome); });
    if (answer.size() >= answers_bytes_wanted || was_costly || !spend_work(1)) break;
  }
  if (field.failed()) return fail(ErrorCode::corrupt, "a malformed question");
  return answer;
}

Result<std::optional<Bytes>> Machine::answer(BytesView bytes) const {
  TRY_STATUS(check_whole());
  ProtoReader kind(bytes);
  if (!kind.next()) return fail(ErrorCode::corrupt, "a malformed question");
  switch (kind.number()) {
    case proto::Question::kReads:
      return answer_reads(kind.bytes());
    case proto::Question::kIsReady: {
      TRY(const Calls calls, Calls::in(kind.bytes()));
      return read(calls, Stage::Mode::trial)->block != nullptr ? std::nullopt : std::optional(Bytes());
    }
    case proto::Question::kMessages: {
      proto::MessagesAfter wanted;
      TRY_STATUS(parse(kind.bytes(), wanted));
      Keyspace keys(records_, head_, clock_ms());
      TRY(const auto messages, channels::messages_after(keys, wanted));
      return messages ? std::optional(messages->SerializeAsString()) : std::nullopt;
    }
    case proto::Question::kHead:
      return head_.encode();
    default:
      return fail(ErrorCode::unsupported, "a question of an unknown kind");
  }
}

}  // namespace asterism::keys
