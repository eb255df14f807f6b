// The commands of sorted sets that take a range of ranks, scores or names.
#include "services/keys/commands/replay.h"
#include "services/keys/commands/sorted_set.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::ranges {

namespace {

enum class By : uint8_t { rank, score, name };
enum class Bound : uint8_t { lower, upper };

/// The number of members before the bound.
Result<uint64_t> score_rank(SortedSet& set, BytesView argument, Bound bound) {
  const bool is_excluded = argument.starts_with('(');
  const std::optional<double> score = resp::parse_double(argument.substr(is_excluded));
  if (!score) return refuse("ERR min or max is not a float");
  return is_excluded == (bound == Bound::lower) ? set.rank_behind(*score) : set.rank_of(*score);
}

/// The same by names, where all scores are equal.
Result<uint64_t> name_rank(SortedSet& set, BytesView argument, Bound bound) {
  if (argument == "-" || argument == "+") return argument == "-" ? 0 : set.size();
  const bool is_excluded = argument.starts_with('(');
  if (!is_excluded && !argument.starts_with('[')) return refuse("ERR min or max not valid string range item");
  if (set.size() == 0) return 0;
  TRY(const auto first, set.gather({0, 1}));
  Bytes name(argument.substr(1));
  if (is_excluded == (bound == Bound::lower)) name += '\0';
  return set.rank_of(first[0].score, name);
}

/// In reverse the higher bound comes first, and ranks count from the end.
Result<Ranks> find_range(SortedSet& set, By by, Arguments bounds, bool is_reverse = false) {
  if (by == By::rank) {
    TRY(const int64_t first, to_integer(bounds[0]));
    TRY(const int64_t last, to_integer(bounds[1]));
    const Ranks range = Ranks::between(first, last, set.size());
    return is_reverse ? Ranks{set.size() - range.to, set.size() - range.from} : range;
  }
  const auto rank_of = by == By::score ? score_rank : name_rank;
  TRY(const uint64_t from, rank_of(set, bounds[is_reverse], Bound::lower));
  TRY(const uint64_t to, rank_of(set, bounds[!is_reverse], Bound::upper));
  return Ranks{from, std::max(from, to)};
}

struct Query {
  By by = By::rank;
  bool is_reverse = false;
  /// ZRANGE and ZRANGESTORE take both of the above as options.
  bool is_general = false;
  bool stores = false;

  bool with_scores = false;
  int64_t offset = 0, count = -1;

  Status take_options(Call& call) {
    while (call.left() > 0) {
      if (call.left() >= 3 && call.option("limit")) {
        TRY(offset, call.integer());
        TRY(count, call.integer());
      } else if (is_general && by == By::rank && call.option("byscore")) {
        by = By::score;
      } else if (is_general && by == By::rank && call.option("bylex")) {
        by = By::name;
      } else if (!(is_general && call.flags({{"rev", is_reverse}})) &&
                 (stores || !call.flags({{"withscores", with_scores}}))) {
        return syntax_error();
      }
    }
    if (by == By::rank && count != -1)
      return refuse("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    if (by == By::name && with_scores)
      return refuse("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    return {};
  }

  /// A negative offset leaves nothing, and a negative count all.
  Ranks limited(Ranks range) const {
    if (by == By::rank) return range;
    const uint64_t skipped = std::min(static_cast<uint64_t>(offset), range.size());
    const uint64_t kept = std::min(static_cast<uint64_t>(count), range.size() - skipped);
    const uint64_t from = is_reverse ? range.to - skipped - kept : range.from + skipped;
    return {from, from + kept};
  }
};

Status run_query(Call& call, Query query) {
  const BytesView target = query.stores ? call.next() : BytesView();
  const BytesView name = call.next();
  const Arguments bounds = call.take(2);
  TRY_STATUS(query.take_options(call));
  TRY(Key key, call.open(name, Type::zset));
  SortedSet set(key);
  TRY(const Ranks range, find_range(set, query.by, bounds, query.is_reverse));
  const auto direction = query.is_reverse ? Tree::Direction::backward : Tree::Direction::forward;
  TRY(const auto members, set.gather(query.limited(range), direction));
  if (query.stores) return store_scored(call, target, members);
  write_scored(call.reply, members, query.with_scores);
  return {};
}

Status zrange(Call& call) { return run_query(call, {.is_general = true}); }
Status zrangestore(Call& call) { return run_query(call, {.is_general = true, .stores = true}); }

template <By by, bool is_reverse>
Status list(Call& call) {
  return run_query(call, {.by = by, .is_reverse = is_reverse});
}

template <By by>
Status count(Call& call) {
  TRY(Key key, call.key(Type::zset));
  SortedSet set(key);
  TRY(const Ranks range, find_range(set, by, call.rest()));
  return call.answer_count(range.size());
}

Status remove_range(Call& call, By by) {
  TRY(Key key, call.key(Type::zset));
  SortedSet set(key);
  TRY(const Ranks range, find_range(set, by, call.rest()));
  if (range.size() == 0) return call.answer(0);
  if (range.size() == set.size()) {
    TRY_STATUS(key.remove());
    return call.answer_count(range.size());
  }
  if (replay::removes_whole_ranges(call.caller.level)) {
    TRY_STATUS(set.remove(range));
  } else {
    TRY(const auto members, set.gather(range));
    for (const Scored& each : members) TRY_STATUS(set.remove(each.member, each.score));
  }
  TRY_STATUS(key.save());
  return call.answer_count(range.size());
}

template <By by>
Status remove(Call& call) {
  return remove_range(call, by);
}

}  // namespace

constexpr Command table[] = {
    {"zrange", -4, flag::reads, one_key, zrange},
    {"zrangestore", -5, flag::adds, two_keys, zrangestore},
    {"zrevrange", -4, flag::reads, one_key, list<By::rank, true>},
    {"zrangebyscore", -4, flag::reads, one_key, list<By::score, false>},
    {"zrevrangebyscore", -4, flag::reads, one_key, list<By::score, true>},
    {"zrangebylex", -4, flag::reads, one_key, list<By::name, false>},
    {"zrevrangebylex", -4, flag::reads, one_key, list<By::name, true>},
    {"zcount", 4, flag::reads, one_key, count<By::score>},
    {"zlexcount", 4, flag::reads, one_key, count<By::name>},
    {"zremrangebyrank", 4, flag::writes, one_key, remove<By::rank>},
    {"zremrangebyscore", 4, flag::writes, one_key, remove<By::score>},
    {"zremrangebylex", 4, flag::writes, one_key, remove<By::name>},
};

}  // namespace asterism::keys::ranges

asterism::keys::Commands asterism::keys::sorted_set_range_commands() { return ranges::table; }
