// The commands that change JSON documents. They change all matches of a path in memory, and then store the document,
// so an error changes nothing. An argument is parsed once for each match, which charges the budget for the copy.
#include <cmath>
#include <map>
#include <numeric>
#include <set>

#include "engine/base/utf8.h"
#include "engine/base/work.h"
#include "services/keys/commands/json_key.h"
#include "services/keys/commands/table.h"

namespace asterism::keys::documents::writes {

namespace {

/// The places of the matches, in an order in which each is still valid when it is changed.
std::vector<size_t> deepest_first(const Matches& matches) {
  std::vector<size_t> places(matches.size());
  std::iota(places.begin(), places.end(), 0);
  std::ranges::sort(places, {}, counting([&](size_t i) { return std::pair(SIZE_MAX - matches[i].depth, i); }));
  return places;
}

/// As RFC 7396 says.
Status merge_into(Value& target, Value& patch, Budget& budget) {
  if (!patch.is_object()) {
    target = std::move(patch);
    return {};
  }
  boost::json::object& members = target.is_object() ? target.get_object() : target.emplace_object();
  for (boost::json::key_value_pair& change : patch.get_object()) {
    if (!change.value().is_null()) {
      TRY_STATUS(merge_into(members[change.key()], change.value(), budget));
    } else if (members.stable_erase(change.key()) > 0) {
      // The later members have moved, and their names were hashed again.
      for (const auto& member : members) TRY_STATUS(budget.spend_on_bytes(member.key().size()));
    }
  }
  return {};
}

struct Assignment {
  Path path;
  BytesView text;
  bool if_missing = false, if_present = false, merges = false;

  static Result<Assignment> take(Call& call) {
    TRY(Path path, take_path(call));
    return Assignment{.path = std::move(path), .text = call.next()};
  }

  /// Says whether it has changed the document.
  Result<bool> apply(JsonKey& key, Budget& budget) const {
    TRY(Value value, parse(text, budget));
    if (key.exists() && (merges || !path.is_root())) {
      TRY(const Matches matches, key.match(path.steps));
      if (!matches.empty()) return if_missing ? false : change_all(matches, std::move(value), budget);
      return if_present ? false : add_member(key, std::move(value));
    }
    if (key.exists() ? if_missing : if_present) return false;
    if (!path.is_root()) return refuse("ERR new objects must be created at the root");
    key.replace(std::move(value));
    return true;
  }

  Result<bool> change_all(const Matches& matches, Value value, Budget& budget) const {
    bool is_used = false;
    for (const size_t i : deepest_first(matches)) {
      if (std::exchange(is_used, true)) {
        TRY(value, parse(text, budget));
      }
      TRY_STATUS(check_depth(value, matches[i].depth));
      if (merges)
        TRY_STATUS(merge_into(*matches[i].value, value, budget));
      else
        matches[i].value->swap(value);
    }
    return true;
  }

  /// The path has no match. Its last step may name a new member of an object that exists.
  Result<bool> add_member(JsonKey& key, Value value) const {
    if (!path.is_definite()) return refuse("ERR wrong static path");
    const Bytes* const name = std::get_if<Bytes>(&path.steps.back().selectors[0]);
    if (name == nullptr) return refuse("ERR array index out of range");
    if (!is_utf8(*name)) return refuse("ERR the name of a member is not valid UTF-8");
    TRY(const Matches parents, key.match(std::span(path.steps).first(path.steps.size() - 1)));
    if (parents.empty() || !parents[0].value->is_object()) return false;
    TRY_STATUS(check_depth(value, path.steps.size()));
    parents[0].value->get_object().emplace(*name, std::move(value));
    return true;
  }
};

template <bool merges>
Status set(Call& call) {
  TRY(JsonKey key, JsonKey::open(call, call.next()));
  TRY(Assignment assignment, Assignment::take(call));
  assignment.merges = merges;
  call.flags({{"nx", assignment.if_missing}, {"xx", assignment.if_present}});
  TRY_STATUS(call.end());
  TRY(const bool is_changed, assignment.apply(key, call.budget()));
  if (!is_changed) return call.answer_bulk(std::nullopt);
  TRY_STATUS(key.save());
  return call.ok();
}

Status mset(Call& call) {
  if (call.left() % 3 != 0) return wrong_arity(call.command.name);
  struct Target {
    JsonKey key;
    bool is_changed = false;
  };
  std::map<BytesView, Target> targets;
  while (call.left() > 0) {
    const BytesView name = call.next();
    if (!targets.contains(name)) {
      TRY(JsonKey key, JsonKey::open(call, name));
      TRY_STATUS(call.budget().hold(name.size() + key.held_bytes()));
      targets.emplace(name, Target{.key = std::move(key)});
    }
    Target& target = targets.at(name);
    TRY(const Assignment assignment, Assignment::take(call));
    TRY(const bool is_changed, assignment.apply(target.key, call.budget()));
    target.is_changed |= is_changed;
  }
  for (auto& [name, target] : targets)
    if (target.is_changed) TRY_STATUS(target.key.save());
  return call.ok();
}

/// Removes the values from all that `parent` contains. Counts those that lie within no other removed one.
uint64_t remove_within(Value& parent, const std::set<const Value*>& removed) {
  uint64_t count = 0;
  const auto stays = [&](Value& child) {
    spend_work(1);
    const bool is_removed = removed.contains(&child);
    count += is_removed ? 1 : remove_within(child, removed);
    return !is_removed;
  };
  if (parent.is_array()) {
    boost::json::array kept;
    for (Value& element : parent.get_array())
      if (stays(element)) kept.push_back(std::move(element));
    parent = std::move(kept);
  } else if (parent.is_object()) {
    boost::json::object kept;
    for (boost::json::key_value_pair& member : parent.get_object())
      if (stays(member.value())) kept.emplace(member.key(), std::move(member.value()));
    parent = std::move(kept);
  }
  return count;
}

Status del(Call& call) {
  TRY(JsonKey key, JsonKey::open(call, call.next()));
  TRY(const Path path, take_path(call));
  TRY_STATUS(call.end());
  if (!key.exists()) return call.answer(0);
  if (path.is_root()) {
    TRY_STATUS(key.remove());
    return call.answer(1);
  }
  TRY(const Matches matches, key.match(path.steps));
  if (matches.empty()) return call.answer(0);
  std::set<const Value*> removed;
  for (const Match& each : matches) {
    TRY_STATUS(call.budget().hold(0));
    removed.insert(each.value);
  }
  TRY(Value* const root, key.root());
  const uint64_t count = remove_within(*root, removed);
  TRY_STATUS(child_count(*root) == 0 ? key.remove() : key.save());
  return call.answer_count(count);
}

Status clear(Call& call) {
  TRY(JsonKey key, JsonKey::open(call, call.next()));
  TRY(const Path path, take_path(call));
  TRY_STATUS(call.end());
  TRY(const Matches matches, key.match(path.steps));
  uint64_t count = 0;
  for (const size_t i : deepest_first(matches)) {
    Value& value = *matches[i].value;
    if (value.is_number() ? value.to_number<double>() == 0 : child_count(value) == 0) continue;
    if (value.is_number()) value = 0;
    if (value.is_array()) value.emplace_array();
    if (value.is_object()) value.emplace_object();
    ++count;
  }
  if (count > 0) TRY_STATUS(key.save());
  return call.answer_count(count);
}

/// Changes a value that lies at this depth, and returns what the reply tells of it.
using Change = std::function<Result<Value>(Value&, size_t depth)>;
struct Changed {
  /// One for each match: null if that is of another kind.
  boost::json::array results{};
  /// The place of the last match that was changed.
  std::optional<size_t> last{};
};

/// Changes the matches of one kind, as type_of() names it, and saves the key. "number" includes integers.
Result<Changed> change_matches(Call& call, BytesView name, const Path& path, BytesView kind, const Change& change) {
  TRY(JsonKey key, JsonKey::open(call, name));
  TRY(const Matches matches, key.match(path.steps));
  constexpr size_t result_bytes = 32;
  TRY_STATUS(call.budget().hold(matches.size() * result_bytes));
  Changed changed{.results = boost::json::array(matches.size())};
  for (const size_t i : deepest_first(matches)) {
    Value& value = *matches[i].value;
    if (kind == "number" ? !value.is_number() : type_of(value) != kind) continue;
    TRY(changed.results[i], change(value, matches[i].depth));
    changed.last = std::max(changed.last.value_or(0), i);
  }
  if (changed.last) TRY_STATUS(key.save());
  return changed;
}

void write_result(resp::Reply& reply, const Value& result) {
  if (result.is_string()) return reply.bulk(result.get_string());
  if (result.is_int64()) return reply.integer(result.get_int64());
  result.is_null() ? reply.null() : reply.real(result.to_number<double>());
}

Status answer_all(Call& call, const Changed& changed) {
  call.reply.array(changed.results.size());
  for (const Value& result : changed.results) write_result(call.reply, result);
  return {};
}

/// For a legacy path the reply is the last result, and for a JSONPath an array of all.
Status change_and_answer(Call& call, BytesView name, const Path& path, BytesView kind, const Change& change) {
  TRY(const Changed changed, change_matches(call, name, path, kind, change));
  if (!path.is_legacy) return answer_all(call, changed);
  if (!changed.last) return missing_path(path, kind);
  write_result(call.reply, changed.results[*changed.last]);
  return {};
}

Value size_result(size_t size) { return static_cast<int64_t>(size); }

Result<Value> calculate(const Value& one, const Value& other, bool multiplies) {
  if (one.is_int64() && other.is_int64()) {
    int64_t result = 0;
    const bool overflows = multiplies ? __builtin_mul_overflow(one.get_int64(), other.get_int64(), &result)
                                      : __builtin_add_overflow(one.get_int64(), other.get_int64(), &result);
    if (overflows) return refuse("ERR numeric overflow");
    return Value(result);
  }
  const auto first = one.to_number<double>(), second = other.to_number<double>();
  const double result = multiplies ? first * second : first + second;
  if (!std::isfinite(result)) return refuse("ERR result is not a number");
  return Value(result);
}

/// RESP3 has an array of numbers for both kinds of path, and RESP2 has JSON.
Status change_numbers(Call& call) {
  const BytesView name = call.next();
  TRY(const Path path, take_path(call));
  TRY(const Value operand, parse(call.next(), call.budget()));
  if (!operand.is_number()) return refuse("ERR bad input number");
  const auto change = [&](Value& number, size_t) -> Result<Value> {
    TRY(number, calculate(number, operand, call.command.name == "json.nummultby"));
    return number;
  };
  TRY(Changed changed, change_matches(call, name, path, "number", change));
  if (call.reply.is_resp3()) return answer_all(call, changed);
  if (path.is_legacy && !changed.last) return missing_path(path, "number");
  const Value shown = path.is_legacy ? changed.results[*changed.last] : Value(std::move(changed.results));
  TRY(const Bytes text, text_of(shown, call.budget()));
  return call.answer_bulk(text);
}

Status toggle(Call& call) {
  const BytesView name = call.next();
  TRY(const Path path, take_path(call));
  return change_and_answer(call, name, path, "boolean", [&](Value& value, size_t) {
    const bool after = !value.get_bool();
    value = after;
    return path.is_legacy ? Value(after ? "true" : "false") : Value(after ? 1 : 0);
  });
}

Status strappend(Call& call) {
  const BytesView name = call.next();
  TRY(const Path path, Path::parse(call.left() > 1 ? call.next() : ".", call.budget()));
  TRY(const Value suffix, parse(call.next(), call.budget()));
  TRY_STATUS(call.end());
  if (!suffix.is_string())
    return refuse("WRONGTYPE wrong type of path value - expected string but found {}", type_of(suffix));
  return change_and_answer(call, name, path, "string", [&](Value& value, size_t) -> Result<Value> {
    TRY_STATUS(call.budget().hold(suffix.get_string().size()));
    return size_result(value.get_string().append(suffix.get_string()).size());
  });
}

/// ARRAPPEND and ARRINSERT.
Status insert(Call& call) {
  const BytesView name = call.next();
  TRY(const Path path, take_path(call));
  const bool appends = call.command.name == "json.arrappend";
  TRY(const int64_t index, appends ? 0 : call.integer());
  const Arguments texts = call.rest();
  // Also where nothing matches, an invalid value is an error.
  for (const BytesView text : texts) TRY_STATUS(parse(text, call.budget()));
  return change_and_answer(call, name, path, "array", [&](Value& value, size_t depth) -> Result<Value> {
    boost::json::array& array = value.get_array();
    const int64_t size = std::ssize(array);
    const int64_t place = appends ? size : index < 0 ? index + size : index;
    if (place < 0 || place > size) return refuse("ERR index out of bounds");
    TRY_STATUS(call.budget().spend(static_cast<uint64_t>(size - place)));
    for (const BytesView text : texts) {
      TRY(array.emplace_back(nullptr), parse(text, call.budget()));
      TRY_STATUS(check_depth(array.back(), depth + 1));
    }
    std::rotate(array.begin() + place, array.begin() + size, array.end());
    return size_result(array.size());
  });
}

Status arrpop(Call& call) {
  const BytesView name = call.next();
  TRY(const Path path, take_path(call));
  TRY(const int64_t index, call.left() > 0 ? call.integer() : -1);
  TRY_STATUS(call.end());
  return change_and_answer(call, name, path, "array", [&](Value& value, size_t) -> Result<Value> {
    boost::json::array& array = value.get_array();
    if (array.empty()) return Value();
    const size_t place = nearest_place(index, array.size());
    TRY_STATUS(call.budget().spend(array.size() - place));
    TRY(const Bytes text, text_of(array[place], call.budget()));
    array.erase(array.begin() + place);
    return Value(boost::json::string_view(text));
  });
}

Status arrtrim(Call& call) {
  const BytesView name = call.next();
  TRY(const Path path, take_path(call));
  TRY(const int64_t start, call.integer());
  TRY(const int64_t stop, call.integer());
  return change_and_answer(call, name, path, "array", [&](Value& value, size_t) -> Result<Value> {
    boost::json::array& array = value.get_array();
    TRY_STATUS(call.budget().spend(array.size()));
    if (array.empty() || start >= std::ssize(array)) return size_result(value.emplace_array().size());
    const size_t first = nearest_place(start, array.size()), end = nearest_place(stop, array.size()) + 1;
    array.resize(end);
    array.erase(array.begin(), array.begin() + std::min(first, end));
    return size_result(array.size());
  });
}

constexpr uint32_t writing = flag::writes | flag::added, adding = writing | flag::grows;

}  // namespace

constexpr Command table[] = {
    {"json.set", -4, adding, one_key, set<false>},
    {"json.merge", 4, adding, one_key, set<true>},
    {"json.mset", -4, adding, {1, -1, 3}, mset},
    {"json.del", -2, writing, one_key, del},
    {"json.forget", -2, writing, one_key, del},
    {"json.clear", -2, writing, one_key, clear},
    {"json.toggle", 3, writing, one_key, toggle},
    {"json.numincrby", 4, writing, one_key, change_numbers},
    {"json.nummultby", 4, writing, one_key, change_numbers},
    {"json.strappend", -3, adding, one_key, strappend},
    {"json.arrappend", -4, adding, one_key, insert},
    {"json.arrinsert", -5, adding, one_key, insert},
    {"json.arrpop", -2, writing, one_key, arrpop},
    {"json.arrtrim", 5, writing, one_key, arrtrim},
};

}  // namespace asterism::keys::documents::writes

asterism::keys::Commands asterism::keys::json_write_commands() { return documents::writes::table; }
