#include "services/applications/objects/table.h"

#include "engine/base/hash.h"
#include "services/applications/defects.h"

namespace asterism::applications::objects {

namespace {

// Keys. Numbers have 64 bits in big-endian order; <object> is the object's key behind its length as a varint.
//   e                              the Head
//   a <id>                         the application's Usage
//   o <id> h <key>                 the object's Size
//   o <id> t <time> <object> <name>  nothing: the timers in the order of their times
//   o <id> v <object> <key>        a value
//   o <id> w <object> <name>       a Timer
constexpr BytesView head_key = "e";
constexpr char size_kind = 'h', time_kind = 't', value_kind = 'v', timer_kind = 'w';

Bytes with_id(char kind, uint64_t application) { return kind + big_endian_of<uint64_t>(application); }

Bytes usage_key(uint64_t application) { return with_id('a', application); }
Bytes prefix_of(uint64_t application, char kind) { return with_id('o', application) + kind; }
Bytes size_key(uint64_t application, BytesView object) { return prefix_of(application, size_kind).append(object); }

Bytes member_key(uint64_t application, char kind, BytesView object, BytesView name) {
  Bytes key = prefix_of(application, kind);
  ByteWriter(key).sized(object);
  return key.append(name);
}

Bytes times_from(uint64_t application, uint64_t time_us) {
  Bytes key = prefix_of(application, time_kind);
  ByteWriter(key).u64_be(time_us);
  return key;
}

Bytes time_key(uint64_t application, BytesView object, const proto::Timer& timer) {
  Bytes key = times_from(application, timer.time_us());
  ByteWriter(key).sized(object);
  return key.append(timer.name());
}

struct RecordKey {
  uint64_t application = 0;
  char kind = 0;
  BytesView object{};
};

/// Of a key behind its `o`.
RecordKey parse_record_key(BytesView key) {
  ByteReader in(key);
  RecordKey parts{.application = in.u64_be(), .kind = static_cast<char>(in.u8())};
  if (parts.kind == time_kind) in.u64_be();
  parts.object = parts.kind == size_kind ? in.rest() : in.sized();
  return parts;
}

/// Visits the keys that begin with the prefix, from prefix + from on. The visitor gets them without the prefix.
Status scan_below(const OrderedMap& map, const Bytes& prefix, BytesView from, const OrderedMap::Visit& visit) {
  return map.scan(Bytes(prefix).append(from), after_prefix(prefix),
                  [&](BytesView key, BytesView value) { return visit(key.substr(prefix.size()), value); });
}

template <class Message>
Result<std::optional<Message>> stored_at(const OrderedMap& map, BytesView key) {
  TRY(const auto stored, map.get(key));
  if (!stored) return std::nullopt;
  return parsed<Message>(*stored);
}

uint64_t entries_of(const proto::Size& size) { return size.keys() + size.timers(); }

void account(proto::Usage& usage, const proto::Size& before, const proto::Size& after) {
  usage.set_objects(usage.objects() + (entries_of(after) > 0 ? 1 : 0) - (entries_of(before) > 0 ? 1 : 0));
  usage.set_keys(usage.keys() + after.keys() - before.keys());
  usage.set_timers(usage.timers() + after.timers() - before.timers());
  usage.set_bytes(usage.bytes() + after.bytes() - before.bytes());
}

}  // namespace

bool owns(const proto::Head& head, BytesView object) {
  return head.modulus() == 0 || xxh3(object) % head.modulus() == head.remainder();
}

Table::Table(OrderedMap& map, Defects defects, std::function<void()> on_earlier_timer)
    : map_(map), defects_(std::move(defects)), on_earlier_timer_(std::move(on_earlier_timer)) {}

Status Table::load() {
  TRY(const auto head, stored_at<proto::Head>(map_, head_key));
  head_ = head.value_or(proto::Head());
  applications_.clear();
  Status read;
  TRY_STATUS(scan_below(map_, "a", "", [&](BytesView id, BytesView stored) {
    proto::Usage usage;
    read = parse_into(stored, usage);
    if (read && !usage.dropped()) applications_[ByteReader(id).u64_be()] = {.usage = std::move(usage)};
    return read.has_value();
  }));
  on_earlier_timer_();
  return read;
}

Status Table::claim(uint32_t node) {
  head_.set_epoch(head_.epoch() + 1);
  head_.set_holder(node);
  return save_head();
}

Status Table::release(uint64_t epoch) {
  TRY_STATUS(check_epoch(epoch));
  return claim(0);
}

Status Table::save_head() { return map_.apply(Changes{{Bytes(head_key), head_.SerializeAsString()}}); }

Status Table::keep_share(uint32_t modulus, uint32_t remainder) {
  head_.set_modulus(modulus);
  head_.set_remainder(remainder);
  return save_head();
}

Result<std::optional<Bytes>> Table::sweep(BytesView from) {
  Changes changes;
  std::optional<Bytes> next;
  size_t seen = 0;
  Status read;
  TRY_STATUS(scan_below(map_, "o", from, [&](BytesView key, BytesView stored) {
    if (++seen > dropped_at_once) {
      next = key;
      return false;
    }
    const RecordKey record = parse_record_key(key);
    if (owns(head_, record.object)) return true;
    changes.push_back({Bytes("o").append(key), std::nullopt});
    const auto application = applications_.find(record.application);
    if (record.kind != size_kind || application == applications_.end()) return true;
    proto::Size size;
    read = parse_into(stored, size);
    account(application->second.usage, size, proto::Size());
    changes.push_back({usage_key(record.application), application->second.usage.SerializeAsString()});
    return read.has_value();
  }));
  TRY_STATUS(read);
  TRY_STATUS(map_.apply(changes));
  return next;
}

Status Table::check_epoch(uint64_t epoch) const {
  if (epoch == head_.epoch() || defects_.has(defect::keep_claimed_objects)) return {};
  return fail(ErrorCode::wrong_epoch, "another node has taken the object over");
}

Result<proto::Usage> Table::usage_of(uint64_t application) const {
  if (const auto found = applications_.find(application); found != applications_.end()) return found->second.usage;
  TRY(const auto stored, stored_at<proto::Usage>(map_, usage_key(application)));
  return stored.value_or(proto::Usage());
}

Status Table::write(uint64_t application, BytesView name, const proto::Command::Write& write) {
  TRY_STATUS(check_epoch(write.epoch()));
  return change(application, name, write.change());
}

Status Table::change(uint64_t application, BytesView name, const proto::Object& change) {
  TRY(proto::Usage usage, usage_of(application));
  if (usage.dropped()) return fail(ErrorCode::not_found, "the application {} was removed", name);
  TRY(const auto stored, stored_at<proto::Size>(map_, size_key(application, change.key())));
  const proto::Size before = stored.value_or(proto::Size());
  proto::Size after = before;
  Changes changes;
  TRY_STATUS(change_values(application, change, after, changes));
  TRY_STATUS(change_timers(application, change, after, changes));
  if (entries_of(after) > entries_max || after.bytes() > bytes_max)
    return fail(ErrorCode::too_large, "an object has at most {} keys and timers, with {} MiB", entries_max,
                bytes_max >> 20);

  const bool is_resized =
      after.keys() != before.keys() || after.timers() != before.timers() || after.bytes() != before.bytes();
  if (is_resized) {
    const auto size = entries_of(after) > 0 ? std::optional(after.SerializeAsString()) : std::nullopt;
    changes.push_back({size_key(application, change.key()), size});
  }
  if (is_resized || usage.name() != name) {
    usage.set_name(Bytes(name));
    account(usage, before, after);
    changes.push_back({usage_key(application), usage.SerializeAsString()});
  }
  head_.set_writes(head_.writes() + 1);
  changes.push_back({Bytes(head_key), head_.SerializeAsString()});
  TRY_STATUS(map_.apply(changes));

  Application& kept = applications_.try_emplace(application, Application{.no_timer_before = no_timer}).first->second;
  kept.usage = std::move(usage);
  for (const proto::Timer& timer : change.timers()) {
    const WallTime time{static_cast<int64_t>(timer.time_us())};
    if (!timer.has_encoded() || time >= kept.no_timer_before) continue;
    kept.no_timer_before = time;
    on_earlier_timer_();
  }
  return {};
}

Status Table::change_values(uint64_t application, const proto::Object& change, proto::Size& size,
                            Changes& changes) const {
  const bool had_keys = size.keys() > 0;
  for (const proto::Value& value : change.values()) {
    Bytes key = member_key(application, value_kind, change.key(), value.key());
    std::optional<Bytes> before;
    if (had_keys) {
      TRY(before, map_.get(key));
    }
    if (before) {
      size.set_keys(size.keys() - 1);
      size.set_bytes(size.bytes() - value.key().size() - before->size());
    }
    if (value.has_encoded()) {
      size.set_keys(size.keys() + 1);
      size.set_bytes(size.bytes() + value.key().size() + value.encoded().size());
    }
    changes.push_back({std::move(key), value.has_encoded() ? std::optional(value.encoded()) : std::nullopt});
  }
  return {};
}

Status Table::change_timers(uint64_t application, const proto::Object& change, proto::Size& size,
                            Changes& changes) const {
  for (const proto::Timer& timer : change.timers()) {
    const Bytes key = member_key(application, timer_kind, change.key(), timer.name());
    TRY(const auto before, stored_at<proto::Timer>(map_, key));
    if (before) {
      size.set_timers(size.timers() - 1);
      size.set_bytes(size.bytes() - timer.name().size() - before->encoded().size());
      changes.push_back({time_key(application, change.key(), *before), std::nullopt});
      changes.push_back({key, std::nullopt});
    }
    if (!timer.has_encoded()) continue;
    size.set_timers(size.timers() + 1);
    size.set_bytes(size.bytes() + timer.name().size() + timer.encoded().size());
    changes.push_back({time_key(application, change.key(), timer), Bytes()});
    changes.push_back({key, timer.SerializeAsString()});
  }
  return {};
}

Result<std::optional<Bytes>> Table::drop(uint64_t application, BytesView from) {
  proto::Usage usage;
  usage.set_dropped(true);
  Changes changes{{usage_key(application), usage.SerializeAsString()}};
  const Bytes prefix = with_id('o', application);
  std::optional<Bytes> next;
  TRY_STATUS(scan_below(map_, prefix, from, [&](BytesView key, BytesView) {
    if (changes.size() > dropped_at_once) {
      next = key;
      return false;
    }
    changes.push_back({Bytes(prefix).append(key), std::nullopt});
    return true;
  }));
  TRY_STATUS(map_.apply(changes));
  applications_.erase(application);
  return next;
}

Result<proto::Answer> Table::answer(const proto::Question& question) const {
  const uint64_t application = question.application();
  proto::Answer answer;
  switch (question.kind()) {
    case proto::Question::HEAD:
      *answer.mutable_head() = head_;
      return answer;
    case proto::Question::VALUE: {
      TRY_STATUS(check_epoch(question.epoch()));
      TRY(auto value, map_.get(member_key(application, value_kind, question.object(), question.name())));
      if (value) answer.set_encoded(std::move(*value));
      return answer;
    }
    case proto::Question::KEYS:
      TRY_STATUS(check_epoch(question.epoch()));
      TRY_STATUS(list_keys(question, answer));
      return answer;
    case proto::Question::TIMER: {
      TRY_STATUS(check_epoch(question.epoch()));
      const Bytes key = member_key(application, timer_kind, question.object(), question.name());
      TRY(auto timer, stored_at<proto::Timer>(map_, key));
      if (timer) *answer.mutable_timer() = std::move(*timer);
      return answer;
    }
    case proto::Question::USAGE: {
      TRY(*answer.mutable_usage(), usage_of(application));
      return answer;
    }
    case proto::Question::OBJECTS:
    case proto::Question::CONTENTS:
      TRY_STATUS(list_objects(question, answer));
      return answer;
    default:
      return fail(ErrorCode::unsupported, "an unknown question about objects");
  }
}

Status Table::list_keys(const proto::Question& question, proto::Answer& answer) const {
  const Bytes values = member_key(question.application(), value_kind, question.object(), "");
  return scan_below(map_, values, std::max(question.name(), question.from()), [&](BytesView key, BytesView) {
    // Keys are sorted, so no later key has the prefix.
    if (!key.starts_with(question.name())) return false;
    answer.add_keys(Bytes(key));
    return static_cast<uint32_t>(answer.keys_size()) < question.most();
  });
}

Status Table::list_objects(const proto::Question& question, proto::Answer& answer) const {
  const bool with_contents = question.kind() == proto::Question::CONTENTS;
  uint64_t bytes = 0;
  Status read;
  TRY_STATUS(
      scan_below(map_, size_key(question.application(), ""), question.from(), [&](BytesView key, BytesView stored) {
        if (!owns(head_, key)) return true;
        const bool is_full =
            static_cast<uint32_t>(answer.objects_size()) >= question.most() || bytes >= contents_bytes_wanted;
        answer.set_more(is_full);
        if (is_full) return false;
        answer.add_objects()->set_key(Bytes(key));
        proto::Size size;
        read = parse_into(stored, size);
        if (with_contents) bytes += size.bytes();
        return read.has_value();
      }));
  TRY_STATUS(read);
  if (!with_contents) return {};
  for (proto::Object& object : *answer.mutable_objects()) TRY_STATUS(fill(question.application(), object));
  return {};
}

Status Table::fill(uint64_t application, proto::Object& object) const {
  const auto add_value = [&](BytesView key, BytesView encoded) {
    proto::Value& value = *object.add_values();
    value.set_key(Bytes(key));
    value.set_encoded(Bytes(encoded));
    return true;
  };
  TRY_STATUS(scan_below(map_, member_key(application, value_kind, object.key(), ""), "", add_value));
  Status read;
  const auto add_timer = [&](BytesView, BytesView stored) {
    read = parse_into(stored, *object.add_timers());
    return read.has_value();
  };
  TRY_STATUS(scan_below(map_, member_key(application, timer_kind, object.key(), ""), "", add_timer));
  return read;
}

Result<std::vector<Table::DueTimer>> Table::due(uint64_t application, WallTime now, size_t most,
                                                const std::optional<DueTimer>& after) {
  std::vector<DueTimer> timers;
  const auto found = applications_.find(application);
  if (found == applications_.end()) return timers;
  // The scan does not pass the tombstones of earlier timers again.
  Bytes from;
  ByteWriter(from).u64_be(static_cast<uint64_t>(found->second.no_timer_before.us));
  if (after && after->time >= found->second.no_timer_before) {
    from.clear();
    ByteWriter(from).u64_be(static_cast<uint64_t>(after->time.us));
    ByteWriter(from).sized(after->object);
    from += after->name + '\0';
  }
  WallTime first = no_timer;
  TRY_STATUS(scan_below(map_, prefix_of(application, time_kind), from, [&](BytesView key, BytesView) {
    ByteReader in(key);
    const WallTime time{static_cast<int64_t>(in.u64_be())};
    first = std::min(first, time);
    if (time > now || timers.size() == most) return false;
    const BytesView object = in.sized();
    if (owns(head_, object)) timers.push_back({.time = time, .object = Bytes(object), .name = Bytes(in.rest())});
    return true;
  }));
  if (!after) found->second.no_timer_before = first;
  return timers;
}

}  // namespace asterism::applications::objects
