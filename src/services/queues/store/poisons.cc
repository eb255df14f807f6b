// Messages that keep returning, as the head of the group notes them for operators.
#include "services/queues/limits.h"
#include "services/queues/store/queues.h"
#include "services/queues/store/replay.h"

namespace asterism::queues {

static bool is_poison_at(const proto::Poison& poison, const proto::Place& place) {
  return poison.place().priority() == place.priority() && poison.place().sequence() == place.sequence();
}

/// A message that finds no room is noted at a later return.
Status Queues::note_poison(const Queue& queue, const proto::Place& place, uint64_t returns) {
  if (!replay::notes_poisons(effects_.level())) return {};
  auto& poisons = *records_.change_head().mutable_poisons();
  for (proto::Poison& each : poisons) {
    if (each.queue().id() != queue.id()) continue;
    if (is_poison_at(each, place)) each.set_returns(returns);
    return {};
  }
  if (poisons.size() >= group_poisons_max) return {};
  TRY(const Bytes value, records_.messages().get(Messages::Position::of(queue.id(), place)));
  TRY(const Message message, Message::decode(StoredMessage::in(value).encoded));
  proto::Poison& added = *poisons.Add();
  *added.mutable_queue() = queue.definition.queue();
  *added.mutable_place() = place;
  added.set_returns(returns);
  added.set_message_id(Properties::decode(message.properties).value_or(Properties()).message_id.value_or(""));
  return {};
}

void Queues::forget_poison(uint64_t queue, const proto::Place& place) {
  auto& poisons = *records_.change_head().mutable_poisons();
  const auto is_it = [&](const proto::Poison& each) { return each.queue().id() == queue && is_poison_at(each, place); };
  if (const auto found = std::find_if(poisons.begin(), poisons.end(), is_it); found != poisons.end())
    poisons.erase(found);
}

}  // namespace asterism::queues
