// The commands for the expiry of a hash's fields, as in Redis 8.
#include "services/keys/commands/hashes.h"
#include "services/keys/commands/table.h"
#include "services/keys/rdb/rdb_format.h"

namespace asterism::keys::hash_expiries {

namespace {

// The replies for one field.
constexpr int64_t no_field = -2, no_expiry = -1, unchanged = 0, changed = 1, deleted = 2;

/// What a command has done to the fields, for its events.
struct Changes {
  bool has_set = false, has_deleted = false, has_expiry = false, has_persisted = false;

  /// A time that has come removes the field. Returns the field's reply.
  Result<int64_t> expire(const Call& call, HashField& field, uint64_t time_ms) {
    const bool is_due = time_ms <= call.keys.expiry_clock_ms();
    TRY_STATUS(is_due ? field.remove() : field.set_expiry(time_ms));
    (is_due ? has_deleted : has_expiry) = true;
    return is_due ? deleted : changed;
  }

  Result<int64_t> persist(HashField& field) {
    if (field.expiry_ms() == 0) return field.value() ? no_expiry : no_field;
    TRY_STATUS(field.set_expiry(0));
    has_persisted = true;
    return changed;
  }

  Status save(Call& call, Key& hash) const {
    std::vector<KeyChange::Event> events;
    if (has_set) events.push_back({'h', "hset"});
    if (has_deleted) events.push_back({'h', "hdel"});
    if (has_expiry) events.push_back({'h', "hexpire"});
    if (has_persisted) events.push_back({'h', "hpersist"});
    return events.empty() ? Status() : call.keys.save_for(hash, events);
  }
};

/// Returns milliseconds since 1970.
Result<uint64_t> take_time(Call& call, int64_t unit_ms, bool is_relative) {
  TRY(const int64_t time, call.integer());
  if (time < 0) return refuse("ERR invalid expire time, must be >= 0");
  const int64_t base_ms = is_relative ? static_cast<int64_t>(call.keys.now_ms) : 0;
  if (time > (rdb::field_expiry_ms_max - base_ms) / unit_ms)
    return refuse("ERR invalid expire time in '{}' command", call.command.name);
  return static_cast<uint64_t>(base_ms + time * unit_ms);
}

/// For the commands without options.
Result<Arguments> take_only_fields(Call& call) {
  if (!call.option("fields")) return refuse("ERR Mandatory argument FIELDS is missing or not at the right position");
  TRY(const uint64_t count, call.at_least(1, "ERR Number of fields must be a positive integer"));
  if (count != call.left()) return refuse("ERR The `numfields` parameter must match the number of arguments");
  return call.rest();
}

/// Options may stand before and behind the fields. `take_option` says whether the next argument was one.
Result<Arguments> take_fields(Call& call, size_t words_each, std::string_view bad_count,
                              const std::function<Result<bool>()>& take_option) {
  Arguments fields;
  while (call.left() > 0) {
    if (fields.empty() && call.option("fields")) {
      TRY(const uint64_t count, call.at_least(1, bad_count));
      if (count > call.left() / words_each) return refuse("ERR wrong number of arguments");
      fields = call.take(count * words_each);
      continue;
    }
    TRY(const bool is_option, take_option());
    if (!is_option) return refuse("ERR unknown argument: {}", call.next().substr(0, 128));
  }
  if (fields.empty()) return refuse("ERR missing FIELDS argument");
  return fields;
}

/// The option of HGETEX and HSETEX that says what becomes of the expiry.
struct ExpiryOption {
  std::optional<uint64_t> time_ms;
  /// PERSIST or KEEPTTL.
  bool has_word = false;

  /// Says whether the next argument was this option.
  Result<bool> take(Call& call, bool is_get) {
    const bool was_given = time_ms || has_word;
    bool ex = false, px = false, exat = false, pxat = false;
    if (!call.flags(
            {{"ex", ex}, {"px", px}, {"exat", exat}, {"pxat", pxat}, {is_get ? "persist" : "keepttl", has_word}}))
      return false;
    if (was_given)
      return refuse("ERR Only one of EX, PX, EXAT, PXAT or {} arguments can be specified",
                    is_get ? "PERSIST" : "KEEPTTL");
    if (has_word) return true;
    TRY(time_ms, take_time(call, ex || exat ? 1000 : 1, ex || px));
    return true;
  }
};

/// NX, XX, GT or LT.
struct Condition {
  bool if_none = false, if_any = false, if_later = false, if_earlier = false;

  Result<bool> take(Call& call) {
    const bool was_given = if_none || if_any || if_later || if_earlier;
    if (!call.flags({{"nx", if_none}, {"xx", if_any}, {"gt", if_later}, {"lt", if_earlier}})) return false;
    if (was_given) return refuse("ERR Multiple condition flags specified");
    return true;
  }

  bool allows(uint64_t before_ms, uint64_t after_ms) const {
    // A field without an expiry counts as the latest.
    if (before_ms == 0) return !if_any && !if_later;
    if (if_later) return after_ms > before_ms;
    if (if_earlier) return after_ms < before_ms;
    return !if_none;
  }
};

/// Replies with an array, of which `answer` writes the element for each field, and saves the changes.
Status answer_each(Call& call, Key& hash, Arguments names, const std::function<Status(HashField&, Changes&)>& answer) {
  Changes changes;
  call.reply.array(names.size());
  for (const BytesView name : names) {
    TRY(HashField field, HashField::find(hash, name));
    TRY_STATUS(answer(field, changes));
  }
  return changes.save(call, hash);
}

Status set_expiries(Call& call, int64_t unit_ms, bool is_relative) {
  TRY(Key hash, call.key(Type::hash));
  TRY(const uint64_t time_ms, take_time(call, unit_ms, is_relative));
  Condition condition;
  TRY(const Arguments names,
      take_fields(call, 1, "ERR Parameter `numFields` should be greater than 0", [&] { return condition.take(call); }));
  return answer_each(call, hash, names, [&](HashField& field, Changes& changes) -> Status {
    if (!field.value()) return call.answer(no_field);
    if (!condition.allows(field.expiry_ms(), time_ms)) return call.answer(unchanged);
    TRY(const int64_t reply, changes.expire(call, field, time_ms));
    return call.answer(reply);
  });
}

template <int64_t unit_ms, bool is_relative>
Status hexpire(Call& call) {
  return set_expiries(call, unit_ms, is_relative);
}

Status tell_expiries(Call& call, uint64_t unit_ms, uint64_t base_ms) {
  TRY(Key hash, call.key(Type::hash));
  TRY(const Arguments names, take_only_fields(call));
  return answer_each(call, hash, names, [&](HashField& field, Changes&) {
    if (field.expiry_ms() == 0) return call.answer(field.value() ? no_expiry : no_field);
    return call.answer_count((std::max(field.expiry_ms(), base_ms) - base_ms + unit_ms - 1) / unit_ms);
  });
}

template <uint64_t unit_ms, bool is_relative>
Status httl(Call& call) {
  return tell_expiries(call, unit_ms, is_relative ? call.keys.now_ms : 0);
}

Status hpersist(Call& call) {
  TRY(Key hash, call.key(Type::hash));
  TRY(const Arguments names, take_only_fields(call));
  return answer_each(call, hash, names, [&](HashField& field, Changes& changes) -> Status {
    TRY(const int64_t reply, changes.persist(field));
    return call.answer(reply);
  });
}

Status hgetdel(Call& call) {
  TRY(Key hash, call.key(Type::hash));
  TRY(const Arguments names, take_only_fields(call));
  return answer_each(call, hash, names, [&](HashField& field, Changes& changes) -> Status {
    if (!field.value()) return call.answer_bulk(std::nullopt);
    TRY_STATUS(field.remove());
    changes.has_deleted = true;
    return call.answer_bulk(field.value());
  });
}

Status hgetex(Call& call) {
  TRY(Key hash, call.key(Type::hash));
  ExpiryOption expiry;
  TRY(const Arguments names,
      take_fields(call, 1, "ERR invalid number of fields", [&] { return expiry.take(call, true); }));
  return answer_each(call, hash, names, [&](HashField& field, Changes& changes) -> Status {
    if (!field.value()) return call.answer_bulk(std::nullopt);
    if (expiry.time_ms) TRY_STATUS(changes.expire(call, field, *expiry.time_ms));
    if (expiry.has_word) TRY_STATUS(changes.persist(field));
    return call.answer_bulk(field.value());
  });
}

Status hsetex(Call& call) {
  const BytesView name = call.next();
  ExpiryOption expiry;
  bool if_none = false, if_all = false;
  const auto take_option = [&]() -> Result<bool> {
    const bool was_given = if_none || if_all;
    if (!call.flags({{"fnx", if_none}, {"fxx", if_all}})) return expiry.take(call, false);
    if (was_given) return refuse("ERR Only one of FXX or FNX arguments can be specified");
    return true;
  };
  TRY(const Arguments pairs, take_fields(call, 2, "ERR invalid number of fields", take_option));
  TRY(Key hash, call.open(name, Type::hash));
  for (size_t i = 0; (if_none || if_all) && i < pairs.size(); i += 2) {
    TRY(const HashField field, HashField::find(hash, pairs[i]));
    if (field.value() ? if_none : if_all) return call.answer(0);
  }
  Changes changes{.has_set = true};
  for (size_t i = 0; i < pairs.size(); i += 2) {
    TRY(HashField field, HashField::find(hash, pairs[i]));
    TRY_STATUS(field.set(pairs[i + 1]));
    if (expiry.time_ms)
      TRY_STATUS(changes.expire(call, field, *expiry.time_ms));
    else if (!expiry.has_word)
      TRY_STATUS(field.set_expiry(0));
  }
  TRY_STATUS(changes.save(call, hash));
  return call.answer(1);
}

constexpr uint32_t reading = flag::reads | flag::added, writing = flag::writes | flag::added;

}  // namespace

constexpr Command table[] = {
    {"hexpire", -6, writing, one_key, hexpire<1000, true>},
    {"hpexpire", -6, writing, one_key, hexpire<1, true>},
    {"hexpireat", -6, writing, one_key, hexpire<1000, false>},
    {"hpexpireat", -6, writing, one_key, hexpire<1, false>},
    {"httl", -5, reading, one_key, httl<1000, true>},
    {"hpttl", -5, reading, one_key, httl<1, true>},
    {"hexpiretime", -5, reading, one_key, httl<1000, false>},
    {"hpexpiretime", -5, reading, one_key, httl<1, false>},
    {"hpersist", -5, writing, one_key, hpersist},
    {"hgetdel", -5, writing, one_key, hgetdel},
    {"hgetex", -5, writing, one_key, hgetex},
    {"hsetex", -6, writing | flag::grows, one_key, hsetex},
};

}  // namespace asterism::keys::hash_expiries

asterism::keys::Commands asterism::keys::hash_expiry_commands() { return hash_expiries::table; }
