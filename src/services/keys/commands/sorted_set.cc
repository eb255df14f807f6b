#include "services/keys/commands/sorted_set.h"

#include "engine/base/work.h"

namespace asterism::keys {

namespace {

constexpr uint64_t sign_bit = uint64_t{1} << 63;

/// Its bytes sort as the numbers do. Both zeros are one.
Bytes encode_score(double score) {
  const auto bits = std::bit_cast<uint64_t>(score + 0.0);
  Bytes bytes;
  ByteWriter(bytes).u64_be((bits & sign_bit) != 0 ? ~bits : bits | sign_bit);
  return bytes;
}

Bytes order_key(double score, BytesView member = {}) { return ('s' + encode_score(score)).append(member); }

}  // namespace

double SortedSet::score_in(BytesView stored) {
  const auto bits = load_big_endian<uint64_t>(stored.data());
  return std::bit_cast<double>((bits & sign_bit) != 0 ? bits & ~sign_bit : ~bits);
}

Result<std::optional<double>> SortedSet::score_of(BytesView member) {
  TRY(const std::optional<Bytes> stored, tree_.get(member_key(member)));
  return stored ? std::optional(score_in(*stored)) : std::nullopt;
}

Status SortedSet::put(BytesView member, double score, std::optional<double> before) {
  if (before) TRY_STATUS(tree_.remove(order_key(*before, member)));
  TRY_STATUS(tree_.put(member_key(member), encode_score(score)));
  TRY_STATUS(tree_.put(order_key(score, member), {}));
  return {};
}

Status SortedSet::remove(BytesView member, double score) {
  TRY_STATUS(tree_.remove(member_key(member)));
  TRY_STATUS(tree_.remove(order_key(score, member)));
  return {};
}

Status SortedSet::remove(Ranks range) {
  const uint64_t first = size() + range.from, end = size() + range.to;
  TRY(auto items, tree_.gather(first, end));
  TRY_STATUS(tree_.erase(first, end));
  for (Tree::Item& item : items) {
    item.key = member_key(BytesView(item.key).substr(1 + sizeof(double)));
    spend_work(1);
  }
  std::ranges::sort(items, {}, counting(&Tree::Item::key));
  for (const Tree::Item& item : items) TRY_STATUS(tree_.remove(item.key));
  return {};
}

Result<uint64_t> SortedSet::rank_of(double score, BytesView member) {
  TRY(const uint64_t rank, tree_.rank_of(order_key(score, member)));
  return rank - size();
}

Result<uint64_t> SortedSet::rank_behind(double score) {
  TRY(const uint64_t rank, tree_.rank_of(after_prefix(order_key(score))));
  return rank - size();
}

Result<std::vector<Scored>> SortedSet::gather(Ranks range, Tree::Direction direction) {
  TRY(auto items, tree_.gather(size() + range.from, size() + range.to, direction));
  std::vector<Scored> members;
  members.reserve(items.size());
  for (Tree::Item& item : items) {
    const double score = score_in(BytesView(item.key).substr(1));
    members.push_back({std::move(item.key.erase(0, 1 + sizeof score)), score});
    spend_work(1);
  }
  return members;
}

void write_scored(resp::Reply& reply, const std::vector<Scored>& members, bool with_scores) {
  reply.array(members.size() * (with_scores && !reply.is_resp3() ? 2 : 1));
  for (const Scored& each : members) {
    if (with_scores && reply.is_resp3()) reply.array(2);
    reply.bulk(each.member);
    if (with_scores) reply.real(each.score);
    spend_work(2);
  }
}

Status store_scored(Call& call, BytesView name, const std::vector<Scored>& members) {
  TRY(Key target, call.open(name));
  TRY_STATUS(target.reset(Type::zset));
  for (const Scored& each : members) TRY_STATUS(SortedSet(target).put(each.member, each.score, std::nullopt));
  TRY_STATUS(target.save());
  return call.answer_count(members.size());
}

}  // namespace asterism::keys
