// The commands of lists.
#include "services/keys/commands/table.h"

namespace asterism::keys::lists {

namespace {

enum class End : uint8_t { left, right };
using Direction = Tree::Direction;

Direction away_from(End end) { return end == End::left ? Direction::forward : Direction::backward; }

Ranks at_end(const Key& list, End end, uint64_t count) {
  const Ranks all{0, list.members.size()};
  return end == End::left ? all.first(count) : all.last(count);
}

Result<End> take_end(Call& call) {
  if (call.option("left")) return End::left;
  if (call.option("right")) return End::right;
  return syntax_error();
}

Status push_to(Key& list, End end, BytesView element) {
  return list.members.insert(end == End::left ? 0 : list.members.size(), element);
}

Status write_elements(Call& call, Key& list, Ranks range, Direction direction = Direction::forward) {
  const auto write = [&](BytesView, BytesView element) {
    call.reply.bulk(element);
    return true;
  };
  return list.members.visit(range.from, range.to, write, direction);
}

/// Writes them in an array if there is a count.
Status pop_from(Call& call, Key& list, End end, std::optional<uint64_t> count) {
  const Ranks range = at_end(list, end, count.value_or(1));
  if (count) call.reply.array(range.size());
  TRY_STATUS(write_elements(call, list, range, away_from(end)));
  TRY_STATUS(list.members.erase(range.from, range.to));
  return range.size() > 0 ? list.save() : Status();
}

template <End end, bool creates>
Status push(Call& call) {
  TRY(Key list, call.key(Type::list));
  if (!creates && !list.exists()) return call.answer(0);
  for (const BytesView element : call.rest()) TRY_STATUS(push_to(list, end, element));
  TRY_STATUS(list.save());
  return call.answer_count(list.members.size());
}

template <End end>
Status pop(Call& call) {
  if (call.left() > 2) return wrong_arity(call.command.name);
  const BytesView name = call.next();
  std::optional<uint64_t> count;
  if (call.left() > 0) {
    TRY(count, call.count());
  }
  TRY(Key list, call.open(name, Type::list));
  if (list.exists()) return pop_from(call, list, end, count);
  count ? call.reply.null_array() : call.reply.null();
  return {};
}

Status pop_from_first(Call& call, Arguments names, End end, std::optional<uint64_t> count, uint64_t timeout_ms) {
  TRY(std::optional<Key> list, call.first_filled(names, Type::list));
  if (!list) {
    call.block(block_on(names, timeout_ms));
    call.reply.null_array();
    return {};
  }
  call.reply.array(2);
  call.reply.bulk(list->name());
  return pop_from(call, *list, end, count);
}

template <End end>
Status blocking_pop(Call& call) {
  TRY(const uint64_t timeout_ms, to_timeout_ms(call.arguments.back()));
  return pop_from_first(call, call.take(call.left() - 1), end, std::nullopt, timeout_ms);
}

Status lmpop(Call& call) {
  TRY(const uint64_t timeout_ms, call.command.has(flag::blocks) ? to_timeout_ms(call.next()) : 0);
  TRY(const Arguments names, call.counted_keys());
  TRY(const End end, take_end(call));
  TRY(const uint64_t count, call.option("count") ? call.at_least(1, "ERR count should be greater than 0") : 1);
  TRY_STATUS(call.end());
  return pop_from_first(call, names, end, count, timeout_ms);
}

template <bool names_ends>
Status move(Call& call) {
  const Arguments names = call.take(2);
  TRY(const End from, names_ends ? take_end(call) : End::right);
  TRY(const End to, names_ends ? take_end(call) : End::left);
  TRY(const uint64_t timeout_ms, call.left() > 0 ? to_timeout_ms(call.next()) : 0);
  TRY(std::optional<Key> source, call.first_filled(names.first(1), Type::list));
  if (!source) {
    call.block(block_on(names.first(1), timeout_ms));
    call.caller.block ? call.reply.null_array() : call.reply.null();
    return {};
  }
  TRY(Key other, call.open(names[1], Type::list));
  Key& target = names[0] == names[1] ? *source : other;
  const Ranks range = at_end(*source, from, 1);
  TRY(const Tree::Item element, source->members.at(range.from));
  TRY_STATUS(source->members.erase(range.from, range.to));
  TRY_STATUS(push_to(target, to, element.value));
  TRY_STATUS(source->save());
  if (names[0] != names[1]) TRY_STATUS(target.save());
  return call.answer_bulk(element.value);
}

Status llen(Call& call) {
  TRY(const Key list, call.key(Type::list));
  return call.answer_count(list.members.size());
}

/// None where the list has no such element.
Result<std::optional<uint64_t>> take_index(Call& call, const Key& list) {
  TRY(const int64_t index, call.integer());
  const auto rank = static_cast<uint64_t>(index) + (index < 0 ? list.members.size() : 0);
  return rank < list.members.size() ? std::optional(rank) : std::nullopt;
}

Status lindex(Call& call) {
  TRY(Key list, call.key(Type::list));
  TRY(const std::optional<uint64_t> rank, take_index(call, list));
  return rank ? write_elements(call, list, {*rank, *rank + 1}) : call.answer_bulk(std::nullopt);
}

Status lset(Call& call) {
  TRY(Key list, call.key(Type::list));
  if (!list.exists()) return refuse("ERR no such key");
  TRY(const std::optional<uint64_t> rank, take_index(call, list));
  if (!rank) return refuse("ERR index out of range");
  TRY_STATUS(list.members.replace(*rank, call.next()));
  TRY_STATUS(list.save());
  return call.ok();
}

Result<Ranks> take_range(Call& call, const Key& list) {
  TRY(const int64_t first, call.integer());
  TRY(const int64_t last, call.integer());
  return Ranks::between(first, last, list.members.size());
}

Status lrange(Call& call) {
  TRY(Key list, call.key(Type::list));
  TRY(const Ranks range, take_range(call, list));
  call.reply.array(range.size());
  return write_elements(call, list, range);
}

Status ltrim(Call& call) {
  TRY(Key list, call.key(Type::list));
  TRY(const Ranks kept, take_range(call, list));
  if (kept.size() == list.members.size()) return call.ok();
  if (kept.size() == 0) TRY_STATUS(list.reset(Type::list));
  TRY_STATUS(list.members.erase(kept.to, list.members.size()));
  TRY_STATUS(list.members.erase(0, kept.from));
  TRY_STATUS(list.save());
  return call.ok();
}

struct Search {
  BytesView element;
  End start = End::left;
  uint64_t skipped = 0, wanted = 1, compared_max = UINT64_MAX;
};

/// The ranks of the matches, in the order in which they are met.
Result<std::vector<uint64_t>> find(Call& call, Key& list, Search search) {
  const Ranks range = at_end(list, search.start, search.compared_max);
  std::vector<uint64_t> found;
  uint64_t compared = 0, matches = 0;
  const auto compare = [&](BytesView, BytesView element) {
    if (element == search.element && ++matches > search.skipped)
      found.push_back(search.start == End::left ? compared : range.to - 1 - compared);
    ++compared;
    return found.size() < search.wanted;
  };
  TRY_STATUS(list.members.visit(range.from, range.to, compare, away_from(search.start)));
  TRY_STATUS(call.budget().hold(found.size() * sizeof(uint64_t)));
  return found;
}

uint64_t magnitude(int64_t number) {
  return number < 0 ? -static_cast<uint64_t>(number) : static_cast<uint64_t>(number);
}

Status linsert(Call& call) {
  const BytesView name = call.next();
  const bool is_after = call.option("after");
  if (!is_after && !call.option("before")) return syntax_error();
  TRY(Key list, call.open(name, Type::list));
  if (!list.exists()) return call.answer(0);
  TRY(const auto pivot, find(call, list, {.element = call.next()}));
  if (pivot.empty()) return call.answer(-1);
  TRY_STATUS(list.members.insert(pivot[0] + is_after, call.next()));
  TRY_STATUS(list.save());
  return call.answer_count(list.members.size());
}

Status lrem(Call& call) {
  TRY(Key list, call.key(Type::list));
  TRY(const int64_t count, call.integer());
  const Search search{.element = call.next(),
                      .start = count < 0 ? End::right : End::left,
                      .wanted = count == 0 ? UINT64_MAX : magnitude(count)};
  TRY(auto ranks, find(call, list, search));
  if (search.start == End::left) std::ranges::reverse(ranks);
  for (const uint64_t rank : ranks) TRY_STATUS(list.members.erase(rank, rank + 1));
  if (!ranks.empty()) TRY_STATUS(list.save());
  return call.answer_count(ranks.size());
}

Status lpos(Call& call) {
  const BytesView name = call.next();
  Search search{.element = call.next()};
  bool has_count = false;
  while (call.left() > 0) {
    if (call.option("rank")) {
      TRY(const int64_t rank, call.integer());
      if (rank == INT64_MIN) return refuse("ERR value is out of range");
      if (rank == 0)
        return refuse(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to "
            "start from the end of the list");
      search.start = rank < 0 ? End::right : End::left;
      search.skipped = magnitude(rank) - 1;
    } else if (call.option("count")) {
      TRY(const uint64_t count, call.at_least(0, "ERR COUNT can't be negative"));
      search.wanted = count == 0 ? UINT64_MAX : count;
      has_count = true;
    } else if (call.option("maxlen")) {
      TRY(const uint64_t length, call.at_least(0, "ERR MAXLEN can't be negative"));
      search.compared_max = length == 0 ? UINT64_MAX : length;
    } else {
      return syntax_error();
    }
  }
  TRY(Key list, call.open(name, Type::list));
  TRY(const auto ranks, find(call, list, search));
  if (!has_count && ranks.empty()) return call.answer_bulk(std::nullopt);
  if (has_count) call.reply.array(ranks.size());
  for (const uint64_t rank : ranks) call.reply.count(rank);
  return {};
}

constexpr uint32_t waits = flag::writes | flag::blocks;

}  // namespace

constexpr Command table[] = {
    {"lpush", -3, flag::adds, one_key, push<End::left, true>},
    {"rpush", -3, flag::adds, one_key, push<End::right, true>},
    {"lpushx", -3, flag::adds, one_key, push<End::left, false>},
    {"rpushx", -3, flag::adds, one_key, push<End::right, false>},
    {"lpop", -2, flag::writes, one_key, pop<End::left>},
    {"rpop", -2, flag::writes, one_key, pop<End::right>},
    {"blpop", -3, waits, {1, -2, 1}, blocking_pop<End::left>},
    {"brpop", -3, waits, {1, -2, 1}, blocking_pop<End::right>},
    {"lmpop", -4, flag::writes, {.counted_at = 1}, lmpop},
    {"blmpop", -5, waits, {.counted_at = 2}, lmpop},
    {"lmove", 5, flag::writes, two_keys, move<true>},
    {"blmove", 6, waits, two_keys, move<true>},
    {"rpoplpush", 3, flag::writes, two_keys, move<false>},
    {"brpoplpush", 4, waits, two_keys, move<false>},
    {"llen", 2, flag::reads, one_key, llen},
    {"lindex", 3, flag::reads, one_key, lindex},
    {"lset", 4, flag::adds, one_key, lset},
    {"lrange", 4, flag::reads, one_key, lrange},
    {"ltrim", 4, flag::writes, one_key, ltrim},
    {"linsert", 5, flag::adds, one_key, linsert},
    {"lrem", 4, flag::writes, one_key, lrem},
    {"lpos", -3, flag::reads, one_key, lpos},
};

}  // namespace asterism::keys::lists

asterism::keys::Commands asterism::keys::list_commands() { return lists::table; }
