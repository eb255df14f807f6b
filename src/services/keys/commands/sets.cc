// The commands of sets. A member's entry has no value.
#include "engine/base/work.h"
#include "services/keys/commands/members.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::sets {

namespace {

using Items = std::vector<Tree::Item>;
enum class Operation : uint8_t { intersection, sum, difference };

Result<bool> contains(Key& set, BytesView at) {
  TRY(const std::optional<Bytes> entry, set.members.get(at));
  return entry.has_value();
}

Status sadd(Call& call) {
  TRY(Key key, call.key(Type::set));
  const uint64_t before = key.members.size();
  for (const BytesView member : call.rest()) TRY_STATUS(key.members.put(member_key(member), {}));
  if (key.members.size() != before) TRY_STATUS(key.save());
  return call.answer_count(key.members.size() - before);
}

Status srem(Call& call) {
  TRY(Key key, call.key(Type::set));
  const uint64_t before = key.members.size();
  for (const BytesView member : call.rest()) TRY_STATUS(key.members.remove(member_key(member)));
  if (key.members.size() != before) TRY_STATUS(key.save());
  return call.answer_count(before - key.members.size());
}

Status sismember(Call& call) {
  TRY(Key key, call.key(Type::set));
  if (call.command.name == "smismember") call.reply.array(call.left());
  for (const BytesView member : call.rest()) {
    TRY(const bool is_there, contains(key, member_key(member)));
    call.reply.integer(is_there);
  }
  return {};
}

Status smove(Call& call) {
  TRY(Key source, call.key(Type::set));
  if (!source.exists()) return call.answer(0);
  TRY(Key target, call.key(Type::set));
  const Bytes at = member_key(call.next());
  TRY(const bool is_there, contains(source, at));
  if (!is_there || source.name() == target.name()) return call.answer(is_there);
  TRY_STATUS(source.members.remove(at));
  TRY_STATUS(source.save());
  TRY(const bool is_new, target.members.put(at, {}));
  if (is_new) TRY_STATUS(target.save());
  return call.answer(1);
}

Status spop(Call& call) {
  const BytesView name = call.next();
  const bool has_count = call.left() > 0;
  TRY(uint64_t count, has_count ? call.count() : 1);
  TRY_STATUS(call.end());
  TRY(Key key, call.open(name, Type::set));
  if (!has_count && !key.exists()) return call.answer_bulk(std::nullopt);
  count = std::min(count, key.members.size());
  if (has_count) call.reply.set(count);
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t rank = call.random(key.members.size());
    TRY(const Tree::Item item, key.members.at(rank));
    call.reply.bulk(member_in(item.key));
    TRY_STATUS(key.members.erase(rank, rank + 1));
  }
  return count > 0 ? key.save() : Status();
}

/// In the order of their keys, each once. An intersection or difference stops at `limit`.
Result<Items> combine(Call& call, Operation operation, Arguments names, uint64_t limit = UINT64_MAX) {
  std::vector<Key> sources;
  for (const BytesView name : names) {
    TRY(Key source, call.open(name, Type::set));
    TRY_STATUS(call.budget().hold(source.held_bytes()));
    sources.push_back(std::move(source));
  }
  Items result;
  if (operation == Operation::sum) {
    for (Key& source : sources) {
      TRY(Items items, source.members.gather(0, source.members.size()));
      std::ranges::move(items, std::back_inserter(result));
    }
    TRY_STATUS(call.budget().spend(4 * result.size()));
    std::ranges::sort(result, {}, counting(&Tree::Item::key));
    result.erase(std::ranges::unique(result, {}, &Tree::Item::key).begin(), result.end());
    return result;
  }
  const bool wanted_in_others = operation == Operation::intersection;
  if (wanted_in_others) std::swap(sources.front(), *std::ranges::min_element(sources, {}, member_count));
  TRY(Items candidates, sources.front().members.gather(0, sources.front().members.size()));
  for (Tree::Item& candidate : candidates) {
    bool is_kept = result.size() < limit;
    for (auto other = sources.begin() + 1; is_kept && other != sources.end(); ++other) {
      TRY(const bool is_there, contains(*other, candidate.key));
      is_kept = is_there == wanted_in_others;
    }
    if (is_kept) result.push_back(std::move(candidate));
  }
  return result;
}

template <Operation operation>
Status list(Call& call) {
  TRY(Items items, combine(call, operation, call.rest()));
  const auto number_of = [](const Tree::Item& item) { return resp::parse_integer(member_in(item.key)); };
  const auto is_number = [&](const Tree::Item& item) { return number_of(item).has_value(); };
  if (items.size() <= ordered_integers_max && std::ranges::all_of(items, is_number))
    std::ranges::sort(items, {}, number_of);
  call.reply.set(items.size());
  for (const Tree::Item& item : items) call.reply.bulk(member_in(item.key));
  return {};
}

template <Operation operation>
Status store(Call& call) {
  const BytesView name = call.next();
  TRY(const Items items, combine(call, operation, call.rest()));
  TRY(Key target, call.open(name));
  TRY_STATUS(target.reset(Type::set));
  for (const Tree::Item& item : items) TRY_STATUS(target.members.put(item.key, {}));
  TRY_STATUS(target.save());
  return call.answer_count(items.size());
}

Status sintercard(Call& call) {
  TRY(const uint64_t count, call.at_least(1, "ERR numkeys should be greater than 0"));
  if (count > call.left()) return refuse("ERR Number of keys can't be greater than number of args");
  const Arguments names = call.take(count);
  TRY(const uint64_t limit, call.option("limit") ? call.at_least(0, "ERR LIMIT can't be negative") : 0);
  TRY_STATUS(call.end());
  TRY(const Items items, combine(call, Operation::intersection, names, limit == 0 ? UINT64_MAX : limit));
  return call.answer_count(items.size());
}

Status scard(Call& call) { return count_members(call, Type::set); }
Status sscan(Call& call) { return scan_members(call, Type::set, nullptr); }
Status srandmember(Call& call) { return random_members(call, Type::set, {}, nullptr); }

}  // namespace

constexpr Command table[] = {
    {"sadd", -3, flag::adds, one_key, sadd},
    {"srem", -3, flag::writes, one_key, srem},
    {"sismember", 3, flag::reads, one_key, sismember},
    {"smismember", -3, flag::reads, one_key, sismember},
    {"smove", 4, flag::writes, two_keys, smove},
    {"spop", -2, flag::writes, one_key, spop},
    {"scard", 2, flag::reads, one_key, scard},
    {"sscan", -3, flag::reads, one_key, sscan},
    {"srandmember", -2, flag::reads, one_key, srandmember},
    {"smembers", 2, flag::reads, one_key, list<Operation::intersection>},
    {"sinter", -2, flag::reads, all_keys, list<Operation::intersection>},
    {"sunion", -2, flag::reads, all_keys, list<Operation::sum>},
    {"sdiff", -2, flag::reads, all_keys, list<Operation::difference>},
    {"sinterstore", -3, flag::adds, all_keys, store<Operation::intersection>},
    {"sunionstore", -3, flag::adds, all_keys, store<Operation::sum>},
    {"sdiffstore", -3, flag::adds, all_keys, store<Operation::difference>},
    {"sintercard", -3, flag::reads, {.counted_at = 1}, sintercard},
};

}  // namespace asterism::keys::sets

asterism::keys::Commands asterism::keys::set_commands() { return sets::table; }
