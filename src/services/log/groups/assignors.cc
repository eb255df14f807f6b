#include "services/log/groups/assignors.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

namespace asterism::log {

namespace {

struct SharedTopic {
  int32_t partitions = 0;
  std::vector<size_t> subscribers;  // ascending
};

std::map<kafka::Uuid, SharedTopic> shared_topics(const std::vector<Subscriber>& subscribers) {
  std::map<kafka::Uuid, SharedTopic> topics;
  for (size_t member = 0; member < subscribers.size(); ++member)
    for (const TopicShape& shape : subscribers[member].topics) {
      topics[shape.id].partitions = shape.partitions;
      topics[shape.id].subscribers.push_back(member);
    }
  return topics;
}

class UniformAssignment {
 public:
  explicit UniformAssignment(const std::vector<Subscriber>& subscribers)
      : topics_(shared_topics(subscribers)), shares_(subscribers.size()) {
    hand_out_rest(keep_previous(subscribers));
    while (balance()) {
    }
  }

  Targets targets() const {
    Targets targets(shares_.size());
    for (size_t member = 0; member < shares_.size(); ++member) {
      for (const auto& [topic, indexes] : shares_[member].indexes)
        for (const int32_t index : indexes) targets[member].push_back({topic, index});
      std::ranges::sort(targets[member]);
    }
    return targets;
  }

 private:
  /// Of pairs of a topic and a member that balancing looks at: a fraction of a second.
  static constexpr size_t looks_max = 5'000'000;
  /// Of the topics among which one move chooses.
  static constexpr size_t choices_max = 8;

  struct Share {
    std::map<kafka::Uuid, std::vector<int32_t>> indexes;  // no list is empty; the latest gains are last
    size_t count = 0;

    size_t count_of(kafka::Uuid topic) const {
      const auto found = indexes.find(topic);
      return found == indexes.end() ? 0 : found->second.size();
    }
  };
  using Ranking = std::set<std::pair<size_t, size_t>>;  // count of partitions, and member

  bool subscribes(size_t member, kafka::Uuid topic) const {
    const auto found = topics_.find(topic);
    return found != topics_.end() && std::ranges::binary_search(found->second.subscribers, member);
  }

  void give(size_t member, GroupPartition partition) {
    shares_[member].indexes[partition.topic].push_back(partition.index);
    ++shares_[member].count;
  }

  GroupPartition take(size_t member, kafka::Uuid topic) {
    Share& share = shares_[member];
    std::vector<int32_t>& indexes = share.indexes.at(topic);
    const GroupPartition partition{topic, indexes.back()};
    indexes.pop_back();
    if (indexes.empty()) share.indexes.erase(topic);
    --share.count;
    return partition;
  }

  std::set<GroupPartition> keep_previous(const std::vector<Subscriber>& subscribers) {
    std::set<GroupPartition> kept;
    for (size_t member = 0; member < subscribers.size(); ++member)
      for (const GroupPartition& partition : subscribers[member].previous) {
        if (!subscribes(member, partition.topic) || partition.index >= topics_.at(partition.topic).partitions) continue;
        kept.insert(partition);
        give(member, partition);
      }
    return kept;
  }

  /// Topics with few subscribers go first: the others can then even out the counts.
  void hand_out_rest(const std::set<GroupPartition>& kept) {
    std::set<std::pair<size_t, kafka::Uuid>> order;
    for (const auto& [id, topic] : topics_) order.emplace(topic.subscribers.size(), id);
    for (const kafka::Uuid id : order | std::views::values) {
      const SharedTopic& topic = topics_.at(id);
      Ranking ranking;
      for (const size_t member : topic.subscribers) ranking.emplace(shares_[member].count, member);
      for (int32_t index = 0; index < topic.partitions; ++index) {
        if (kept.contains({id, index})) continue;
        const size_t member = ranking.extract(ranking.begin()).value().second;
        give(member, {id, index});
        ranking.emplace(shares_[member].count, member);
      }
    }
  }

  /// One pass, in which the member with the most partitions gives first. Returns whether a partition moved.
  bool balance() {
    Ranking all;
    for (size_t member = 0; member < shares_.size(); ++member) all.emplace(shares_[member].count, member);
    Ranking givers = all;
    bool has_moved = false;
    while (!givers.empty() && looks_ < looks_max) {
      const size_t giver = givers.extract(std::prev(givers.end())).value().second;
      const std::optional<Move> move = find_move(giver, all);
      if (!move) continue;
      for (const size_t member : {giver, move->taker}) {
        all.erase({shares_[member].count, member});
        givers.erase({shares_[member].count, member});
      }
      give(move->taker, take(giver, move->topic));
      for (const size_t member : {giver, move->taker}) {
        all.emplace(shares_[member].count, member);
        givers.emplace(shares_[member].count, member);
      }
      has_moved = true;
    }
    return has_moved;
  }

  struct Move {
    size_t taker = 0;
    kafka::Uuid topic;
  };

  std::optional<Move> find_move(size_t giver, const Ranking& all) {
    for (const auto& [count, taker] : all) {
      if (count + 1 >= shares_[giver].count) break;
      if (const auto topic = choose_topic(giver, taker)) return Move{taker, *topic};
    }
    return std::nullopt;
  }

  /// Prefers a topic of which the giver has many more partitions than the taker, so that each topic is spread too.
  std::optional<kafka::Uuid> choose_topic(size_t giver, size_t taker) {
    std::optional<kafka::Uuid> best;
    int64_t best_lead = INT64_MIN;
    size_t choices = 0;
    for (const auto& [topic, indexes] : shares_[giver].indexes) {
      ++looks_;
      if (!subscribes(taker, topic)) continue;
      const int64_t lead = std::ssize(indexes) - static_cast<int64_t>(shares_[taker].count_of(topic));
      if (lead > best_lead) {
        best = topic;
        best_lead = lead;
      }
      if (++choices == choices_max) break;
    }
    return best;
  }

  const std::map<kafka::Uuid, SharedTopic> topics_;
  std::vector<Share> shares_;
  size_t looks_ = 0;
};

}  // namespace

Targets assign_uniformly(const std::vector<Subscriber>& subscribers) {
  return UniformAssignment(subscribers).targets();
}

Targets assign_ranges(const std::vector<Subscriber>& subscribers) {
  Targets targets(subscribers.size());
  for (const auto& [id, topic] : shared_topics(subscribers)) {
    const auto members = static_cast<int32_t>(topic.subscribers.size());
    int32_t index = 0;
    for (int32_t rank = 0; rank < members; ++rank) {
      const int32_t end = index + topic.partitions / members + (rank < topic.partitions % members ? 1 : 0);
      for (; index < end; ++index) targets[topic.subscribers[static_cast<size_t>(rank)]].push_back({id, index});
    }
  }
  return targets;
}

}  // namespace asterism::log
