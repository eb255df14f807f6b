#include "services/keys/redis/machine.h"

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
  for (const Bytes& subject : keys.subjects) notify(subject);
  return {};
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
  proto::Entry entry;
  TRY_STATUS(parse(command, entry));
  spend_work(work_of_copy(command.size()));
  if (entry.has_restore()) return take_restore(entry.restore());
  TRY_STATUS(check_whole());
  const uint64_t version = head_.version;
  const std::optional<uint64_t> tidying = Keyspace::next_tidying_ms(head_);
  Result<Bytes> outcome = take_entry(entry);
  if (head_.version != version) {
    TRY_STATUS(records_.write(layout::head(), head_.encode()));
    room_.note_change();
  }
  if (entry.has_tidy() || Keyspace::next_tidying_ms(head_) != tidying) TRY_STATUS(schedule_tidying());
  return outcome;
}

Result<Bytes> Machine::take_entry(const proto::Entry& entry) {
  if (entry.has_calls()) {
    hot_keys_.note(entry.calls(), clock_.now());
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
    return run_calls(stage, entry.calls()).SerializeAsString();
  }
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
  TRY_STATUS(records_.write(layout::head(), head_.encode()));
  TRY_STATUS(schedule_tidying());
  notify(Keyspace::any_subject);
  notify(channels::subject);
  return Bytes();
}

proto::Outcome Machine::read(const proto::Calls& calls, Stage::Mode mode, std::function<void()> on_costly) const {
  const Stage stage{.map = records_,
                    .head = head_,
                    .now_ms = clock_ms(),
                    .group = number(),
                    .mode = mode,
                    .on_costly = std::move(on_costly)};
  return run_calls(stage, calls);
}

Bytes Machine::answer_reads(const proto::Reads& reads) const {
  proto::Outcomes answer;
  size_t bytes = 0;
  bool was_costly = false;
  for (const proto::Calls& calls : reads.calls()) {
    hot_keys_.note(calls, clock_.now());
    const proto::Outcome& outcome = *answer.add_outcomes() = read(calls, Stage::Mode::read, [&] { was_costly = true; });
    bytes += outcome.ByteSizeLong();
    if (bytes >= answers_bytes_wanted || was_costly || !spend_work(1)) break;
  }
  return answer.SerializeAsString();
}

Result<std::optional<Bytes>> Machine::answer(BytesView bytes) const {
  proto::Question question;
  TRY_STATUS(parse(bytes, question));
  TRY_STATUS(check_whole());
  switch (question.kind_case()) {
    case proto::Question::kReads:
      return answer_reads(question.reads());
    case proto::Question::kIsReady:
      return read(question.is_ready(), Stage::Mode::trial).has_block() ? std::nullopt : std::optional(Bytes());
    case proto::Question::kMessages: {
      Keyspace keys(records_, head_, clock_ms());
      TRY(const auto messages, channels::messages_after(keys, question.messages()));
      return messages ? std::optional(messages->SerializeAsString()) : std::nullopt;
    }
    case proto::Question::kHead:
      return head_.encode();
    case proto::Question::KIND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "a question of an unknown kind");
}

}  // namespace asterism::keys
