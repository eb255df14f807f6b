// The commands of sorted sets that name members, pop them, or combine sets.
#include <cmath>

#include "engine/base/work.h"
#include "services/keys/commands/sorted_set.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::sorted_sets {

namespace {

struct AddOptions {
  bool if_absent = false, if_present = false, if_greater = false, if_less = false;
  bool counts_changes = false, increments = false;

  static Result<AddOptions> take(Call& call) {
    AddOptions options{.increments = call.command.name == "zincrby"};
    while (call.command.name == "zadd" && call.flags({{"nx", options.if_absent},
                                                      {"xx", options.if_present},
                                                      {"gt", options.if_greater},
                                                      {"lt", options.if_less},
                                                      {"ch", options.counts_changes},
                                                      {"incr", options.increments}})) {
    }
    if (call.left() == 0 || call.left() % 2 != 0) return syntax_error();
    if (options.if_absent && options.if_present)
      return refuse("ERR XX and NX options at the same time are not compatible");
    if (options.if_absent + options.if_greater + options.if_less > 1)
      return refuse("ERR GT, LT, and/or NX options at the same time are not compatible");
    if (options.increments && call.left() > 2)
      return refuse("ERR INCR option supports a single increment-element pair");
    return options;
  }

  bool allow(std::optional<double> before, double score) const {
    if (!before) return !if_present;
    return !if_absent && (!if_greater || score > *before) && (!if_less || score < *before);
  }
};

Status zadd(Call& call) {
  const BytesView name = call.next();
  TRY(const AddOptions options, AddOptions::take(call));
  std::vector<std::pair<double, BytesView>> given;
  while (call.left() > 0) {
    TRY(const double score, call.real());
    given.emplace_back(score, call.next());
  }
  TRY(Key key, call.open(name, Type::zset));
  SortedSet set(key);
  uint64_t added = 0, changed = 0;
  std::optional<double> last_score;
  for (auto [score, member] : given) {
    TRY(const std::optional<double> before, set.score_of(member));
    if (options.increments) score += before.value_or(0);
    if (std::isnan(score) && !options.if_absent) return refuse("ERR resulting score is not a number (NaN)");
    if (!options.allow(before, score)) continue;
    last_score = score;
    if (before == score) continue;
    TRY_STATUS(set.put(member, score, before));
    ++(before ? changed : added);
  }
  if (added + changed > 0) TRY_STATUS(key.save());
  if (!options.increments) return call.answer_count(added + (options.counts_changes ? changed : 0));
  last_score ? call.reply.real(*last_score) : call.reply.null();
  return {};
}

Status zrem(Call& call) {
  TRY(Key key, call.key(Type::zset));
  SortedSet set(key);
  const uint64_t before = set.size();
  for (const BytesView member : call.rest()) {
    TRY(const std::optional<double> score, set.score_of(member));
    if (score) TRY_STATUS(set.remove(member, *score));
  }
  if (set.size() != before) TRY_STATUS(key.save());
  return call.answer_count(before - set.size());
}

Status zscore(Call& call) {
  TRY(Key key, call.key(Type::zset));
  if (call.command.name == "zmscore") call.reply.array(call.left());
  for (const BytesView member : call.rest()) {
    TRY(const std::optional<double> score, SortedSet(key).score_of(member));
    score ? call.reply.real(*score) : call.reply.null();
  }
  return {};
}

template <bool is_reverse>
Status zrank(Call& call) {
  TRY(Key key, call.key(Type::zset));
  SortedSet set(key);
  const BytesView member = call.next();
  TRY(const std::optional<double> score, set.score_of(member));
  if (!score) return call.answer_bulk(std::nullopt);
  TRY(const uint64_t rank, set.rank_of(*score, member));
  return call.answer_count(is_reverse ? set.size() - 1 - rank : rank);
}

Result<std::vector<Scored>> pop_from(Key& key, bool highest, uint64_t count) {
  SortedSet set(key);
  const Ranks all{0, set.size()};
  TRY(auto popped, highest ? set.gather(all.last(count), Tree::Direction::backward) : set.gather(all.first(count)));
  for (const Scored& each : popped) TRY_STATUS(set.remove(each.member, each.score));
  if (!popped.empty()) TRY_STATUS(key.save());
  return popped;
}

template <bool highest>
Status pop(Call& call) {
  const BytesView name = call.next();
  const bool has_count = call.left() > 0;
  TRY(const uint64_t count, has_count ? call.count() : 1);
  TRY_STATUS(call.end());
  TRY(Key key, call.open(name, Type::zset));
  TRY(const auto popped, pop_from(key, highest, count));
  if (has_count || popped.empty()) {
    write_scored(call.reply, popped, true);
    return {};
  }
  call.reply.array(2);
  call.reply.bulk(popped[0].member);
  call.reply.real(popped[0].score);
  return {};
}

/// With a count the members are written in an array, each in one of its own.
Status pop_from_first(Call& call, Arguments names, bool highest, std::optional<uint64_t> count, uint64_t timeout_ms) {
  constexpr BytesView line = "zset";
  TRY(std::optional<Key> key, call.first_filled(names, Type::zset, line));
  if (!key) {
    Block block = block_on(names, timeout_ms);
    block.line = Bytes(line);
    call.block(std::move(block));
    call.reply.null_array();
    return {};
  }
  TRY(const auto popped, pop_from(*key, highest, count.value_or(1)));
  call.reply.array(count ? 2 : 3);
  call.reply.bulk(key->name());
  if (count) call.reply.array(popped.size());
  for (const Scored& each : popped) {
    if (count) call.reply.array(2);
    call.reply.bulk(each.member);
    call.reply.real(each.score);
  }
  return {};
}

template <bool highest>
Status blocking_pop(Call& call) {
  TRY(const uint64_t timeout_ms, to_timeout_ms(call.arguments.back()));
  return pop_from_first(call, call.take(call.left() - 1), highest, std::nullopt, timeout_ms);
}

Status zmpop(Call& call) {
  TRY(const uint64_t timeout_ms, call.command.has(flag::blocks) ? to_timeout_ms(call.next()) : 0);
  TRY(const Arguments names, call.counted_keys());
  const bool highest = call.option("max");
  if (!highest && !call.option("min")) return syntax_error();
  TRY(const uint64_t count, call.option("count") ? call.at_least(1, "ERR count should be greater than 0") : 1);
  TRY_STATUS(call.end());
  return pop_from_first(call, names, highest, count, timeout_ms);
}

enum class Operation : uint8_t { intersection, sum, difference };
enum class Output : uint8_t { reply, key, count };

/// A sorted set, or a set whose members have the score 1.
struct Source {
  Key key;
  double weight = 1;

  double weighted(BytesView stored) const {
    const double score = weight * (key.type == Type::zset ? SortedSet::score_in(stored) : 1);
    return std::isnan(score) ? 0 : score;
  }
};

struct Combination {
  enum class Aggregate : uint8_t { sum, min, max };

  Operation operation;
  std::vector<Source> sources{};
  Aggregate aggregate = Aggregate::sum;
  bool with_scores = false;
  uint64_t limit = 0;  // 0: none

  Status take_sources(Call& call);
  Status take_options(Call& call, Output output);
  double join(double first, double second) const;
  Result<std::vector<Scored>> unite();
  Result<std::vector<Scored>> filter_first();
};

Status Combination::take_sources(Call& call) {
  TRY(const int64_t count, call.integer());
  if (count < 1) return refuse("ERR at least 1 input key is needed for '{}' command", call.command.name);
  if (std::cmp_greater(count, call.left())) return syntax_error();
  for (const BytesView name : call.take(static_cast<size_t>(count))) {
    TRY(Key key, call.open(name));
    if (key.exists() && key.type != Type::zset && key.type != Type::set) return wrong_type();
    TRY_STATUS(call.budget().hold(key.held_bytes()));
    sources.push_back({std::move(key)});
  }
  return {};
}

Status Combination::take_options(Call& call, Output output) {
  const bool joins_scores = operation != Operation::difference && output != Output::count;
  while (call.left() > 0) {
    if (joins_scores && call.left() > sources.size() && call.option("weights")) {
      for (Source& source : sources) {
        const std::optional<double> weight = resp::parse_double(call.next());
        if (!weight) return refuse("ERR weight value is not a float");
        source.weight = *weight;
      }
    } else if (joins_scores && call.option("aggregate")) {
      aggregate = call.option("min") ? Aggregate::min : call.option("max") ? Aggregate::max : Aggregate::sum;
      if (aggregate == Aggregate::sum && !call.option("sum")) return syntax_error();
    } else if (output == Output::count && call.option("limit")) {
      TRY(limit, call.at_least(0, "ERR LIMIT can't be negative"));
    } else if (output != Output::reply || !call.flags({{"withscores", with_scores}})) {
      return syntax_error();
    }
  }
  return {};
}

double Combination::join(double first, double second) const {
  if (aggregate == Aggregate::min) return std::min(first, second);
  if (aggregate == Aggregate::max) return std::max(first, second);
  return std::isnan(first + second) ? 0 : first + second;
}

Result<std::vector<Scored>> Combination::unite() {
  std::map<Bytes, double> scores;
  for (Source& source : sources) {
    TRY(auto items, source.key.members.gather(0, member_count(source.key)));
    for (Tree::Item& item : items) {
      const double score = source.weighted(item.value);
      const auto [at, is_new] = scores.try_emplace(std::move(item.key), score);
      if (!is_new) at->second = join(at->second, score);
      spend_work(3);
    }
  }
  std::vector<Scored> members;
  members.reserve(scores.size());
  while (!scores.empty()) {
    const auto first = scores.extract(scores.begin());
    members.push_back({Bytes(member_in(first.key())), first.mapped()});
    spend_work(2);
  }
  return members;
}

/// An intersection or a difference.
Result<std::vector<Scored>> Combination::filter_first() {
  const bool wanted_in_others = operation == Operation::intersection;
  const auto size_of = [](const Source& source) { return member_count(source.key); };
  if (wanted_in_others) std::swap(sources.front(), *std::ranges::min_element(sources, {}, size_of));
  TRY(const auto candidates, sources.front().key.members.gather(0, size_of(sources.front())));
  std::vector<Scored> members;
  for (const Tree::Item& candidate : candidates) {
    double score = sources.front().weighted(candidate.value);
    bool is_kept = limit == 0 || members.size() < limit;
    for (auto other = sources.begin() + 1; is_kept && other != sources.end(); ++other) {
      TRY(const std::optional<Bytes> stored, other->key.members.get(candidate.key));
      is_kept = stored.has_value() == wanted_in_others;
      if (stored) score = join(score, other->weighted(*stored));
    }
    if (is_kept) members.push_back({Bytes(member_in(candidate.key)), score});
  }
  return members;
}

Status combine_into(Call& call, Operation operation, Output output) {
  const BytesView target = output == Output::key ? call.next() : BytesView();
  Combination combination{.operation = operation};
  TRY_STATUS(combination.take_sources(call));
  TRY_STATUS(combination.take_options(call, output));
  TRY(auto members, operation == Operation::sum ? combination.unite() : combination.filter_first());
  if (output == Output::count) return call.answer_count(members.size());
  if (output == Output::key) return store_scored(call, target, members);
  TRY_STATUS(call.budget().spend(4 * members.size()));
  std::ranges::sort(members, {}, counting([](const Scored& each) { return std::tie(each.score, each.member); }));
  write_scored(call.reply, members, combination.with_scores);
  return {};
}

template <Operation operation, Output output>
Status combine(Call& call) {
  return combine_into(call, operation, output);
}

void write_score(resp::Reply& reply, BytesView stored) { reply.real(SortedSet::score_in(stored)); }
Status zcard(Call& call) { return count_members(call, Type::zset); }
Status zscan(Call& call) { return scan_members(call, Type::zset, write_score); }
Status zrandmember(Call& call) { return random_members(call, Type::zset, "withscores", write_score); }

constexpr uint32_t waits = flag::writes | flag::blocks;
constexpr KeyPlaces counted{.counted_at = 1}, target_and_counted{1, 1, 1, 2};

}  // namespace

constexpr Command table[] = {
    {"zadd", -4, flag::adds, one_key, zadd},
    {"zincrby", 4, flag::adds, one_key, zadd},
    {"zrem", -3, flag::writes, one_key, zrem},
    {"zscore", 3, flag::reads, one_key, zscore},
    {"zmscore", -3, flag::reads, one_key, zscore},
    {"zrank", 3, flag::reads, one_key, zrank<false>},
    {"zrevrank", 3, flag::reads, one_key, zrank<true>},
    {"zcard", 2, flag::reads, one_key, zcard},
    {"zscan", -3, flag::reads, one_key, zscan},
    {"zrandmember", -2, flag::reads, one_key, zrandmember},
    {"zpopmin", -2, flag::writes, one_key, pop<false>},
    {"zpopmax", -2, flag::writes, one_key, pop<true>},
    {"bzpopmin", -3, waits, {1, -2, 1}, blocking_pop<false>},
    {"bzpopmax", -3, waits, {1, -2, 1}, blocking_pop<true>},
    {"zmpop", -4, flag::writes, counted, zmpop},
    {"bzmpop", -5, waits, {.counted_at = 2}, zmpop},
    {"zunion", -3, flag::reads, counted, combine<Operation::sum, Output::reply>},
    {"zinter", -3, flag::reads, counted, combine<Operation::intersection, Output::reply>},
    {"zdiff", -3, flag::reads, counted, combine<Operation::difference, Output::reply>},
    {"zintercard", -3, flag::reads, counted, combine<Operation::intersection, Output::count>},
    {"zunionstore", -4, flag::adds, target_and_counted, combine<Operation::sum, Output::key>},
    {"zinterstore", -4, flag::adds, target_and_counted, combine<Operation::intersection, Output::key>},
    {"zdiffstore", -4, flag::adds, target_and_counted, combine<Operation::difference, Output::key>},
};

}  // namespace asterism::keys::sorted_sets

asterism::keys::Commands asterism::keys::sorted_set_commands() { return sorted_sets::table; }
