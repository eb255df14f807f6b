// The questions to a group of queues.
#include "services/queues/limits.h"
#include "services/queues/routing/topology.h"
#include "services/queues/store/queues.h"

namespace asterism::queues {

namespace {

constexpr size_t answer_items_max = 1024, answer_bytes_wanted = 1 << 20;

}  // namespace

Result<std::optional<proto::Answer>> Queues::answer(const proto::Question& question) const {
  using Question = proto::Question;
  proto::Answer answer;
  switch (question.kind_case()) {
    case Question::kDeliveriesAfter:
      return deliveries_after(question.holder(), question.deliveries_after());
    case Question::kRead:
      return read(question.holder(), question.read());
    case Question::kListFrom:
      return list(question);
    case Question::kHead:
      *answer.mutable_head() = records_.head();
      TRY_STATUS(records_.scan(key::parkings(), "", [&](BytesView at, BytesView) {
        answer.add_parked_for(static_cast<uint32_t>(key::last_number(at)));
        return true;
      }));
      return answer;
    case Question::kPiece: {
      TRY(auto piece, records_.get(key::body_piece(question.piece().large_body(), question.piece().index())));
      if (piece) answer.add_messages(std::move(*piece));
      return answer;
    }
    case Question::kDescribe:
    case Question::kReadyAtRevision:
    case Question::kBrowse: {
      TRY(const uint64_t id, records_.id_of(question.queue()));
      if (id == 0) return no_such("queue", question.queue().name(), question.queue().vhost());
      if (question.has_browse()) return browse(id, question.browse());
      if (question.has_ready_at_revision()) return count_receivable(id, question.ready_at_revision());
      TRY(*answer.add_queues(), records_.describe(id));
      return answer;
    }
    default:
      return fail(ErrorCode::unsupported, "an unknown question about queues");
  }
}

/// Returns the bytes that it has added.
Result<size_t> Queues::add_delivery(uint64_t number, const proto::Held& held, proto::Answer& answer) const {
  proto::Delivery& delivery = *answer.add_deliveries();
  delivery.set_number(number);
  delivery.set_consumer(held.consumer());
  delivery.set_ends_recall(held.ends_recall());
  delivery.set_cancels(!held.has_place() && !held.ends_recall());
  if (!held.has_place()) return 0;
  delivery.set_redelivered(held.redelivered());
  delivery.set_is_large(held.body_bytes() > inline_body_bytes_max);
  if (held.tells_failures()) delivery.set_failures(held.failures());
  TRY(Bytes value, records_.messages().get(Messages::Position::of(held.queue(), held.place())));
  value.erase(0, value.size() - StoredMessage::in(value).encoded.size());
  delivery.set_message(std::move(value));
  return delivery.message().size();
}

/// A large message is alone in its answer, which it could otherwise make too large.
static bool fits_into_answer(size_t bytes, const proto::Held& held) {
  return bytes == 0 || bytes + held.body_bytes() <= answer_bytes_wanted;
}

Result<std::optional<proto::Answer>> Queues::deliveries_after(uint64_t holder, uint64_t after) const {
  TRY_STATUS(check_holder(holder));
  const uint64_t latest = records_.holders().at(holder).deliveries();
  if (latest <= after) return std::nullopt;
  const Bytes from = key::of(key::holder_deliveries, {holder, after + 1});
  TRY(const auto pairs, records_.first_pairs(key::of(key::holder_deliveries, {holder}), from, answer_items_max));
  proto::Answer answer;
  answer.set_through(pairs.size() < answer_items_max ? latest : key::last_number(pairs.back().first));
  size_t bytes = 0;
  for (const auto& [at, value] : pairs) {
    TRY(const auto held, parsed<proto::Held>(value));
    if (held.consumer() == 0) continue;
    if (!fits_into_answer(bytes, held)) {
      answer.set_through(key::last_number(at) - 1);
      break;
    }
    TRY(const size_t added, add_delivery(key::last_number(at), held, answer));
    bytes += added;
  }
  return answer;
}

/// Deliveries that were settled meanwhile are left out.
Result<proto::Answer> Queues::read(uint64_t holder, const proto::Question::Read& wanted) const {
  TRY_STATUS(check_holder(holder));
  proto::Answer answer;
  size_t bytes = 0;
  for (const uint64_t number : wanted.deliveries()) {
    TRY(const auto stored, records_.get(key::of(key::holder_deliveries, {holder, number})));
    if (!stored) continue;
    TRY(const auto held, parsed<proto::Held>(*stored));
    if (!fits_into_answer(bytes, held)) break;
    TRY(const size_t added, add_delivery(number, held, answer));
    bytes += added;
  }
  return answer;
}

/// Of the first ready message of each lane; 0 if there is none.
Result<int64_t> Queues::oldest_arrival(const proto::QueueInfo& queue) const {
  const uint64_t id = queue.definition().queue().id();
  std::optional<int64_t> oldest;
  for (uint32_t priority = 0; std::cmp_less(priority, queue.state().lanes_size()); ++priority) {
    const proto::Lane& lane = queue.state().lanes(static_cast<int>(priority));
    if (lane.returned() == 0 && lane.head() == lane.tail()) continue;
    proto::Place first;
    first.set_priority(priority);
    first.set_sequence(lane.head());
    if (lane.returned() > 0) {
      const Bytes returned = key::returned(id, queue.state().generation());
      TRY(const auto found,
          records_.first_pairs(returned, key::with_place(returned, priority, lane.returned_from()), 1));
      if (!found.empty()) first = key::place_in(found.front().first);
    }
    TRY(const std::optional<Bytes> value, records_.messages().find(Messages::Position::of(id, first)));
    if (value) oldest = std::min(oldest.value_or(INT64_MAX), StoredMessage::in(*value).arrival_us);
  }
  return oldest.value_or(0);
}

Result<proto::Answer> Queues::list(const proto::Question& question) const {
  TRY(const auto names,
      records_.first_pairs(key::names(question.queue().vhost()), question.list_from(), answer_items_max + 1));
  proto::Answer answer;
  size_t bytes = 0;
  for (const auto& [at, id] : names) {
    if (std::cmp_equal(answer.queues_size(), answer_items_max) || bytes >= answer_bytes_wanted) {
      answer.set_next(at);
      break;
    }
    TRY(proto::QueueInfo info, records_.describe(decode_number(id)));
    if (question.with_ages() && info.state().ready() > 0) {
      TRY(const int64_t oldest_us, oldest_arrival(info));
      info.set_oldest_us(oldest_us);
      bytes += Messages::pack_bytes;  // that may have been read
    }
    info.mutable_state()->clear_lanes();
    bytes += info.ByteSizeLong();
    *answer.add_queues() = std::move(info);
  }
  return answer;
}

Result<std::optional<proto::Answer>> Queues::count_receivable(uint64_t queue, uint64_t revision) const {
  TRY(const proto::QueueInfo info, records_.describe(queue));
  if (info.definition().revision() != revision) return fail(ErrorCode::wrong_epoch, "the queue was changed meanwhile");
  if (!has_front(info.state()) || info.definition().is_resting()) return std::nullopt;
  proto::Answer answer;
  for (const proto::Lane& lane : info.state().lanes())
    answer.set_ready(answer.ready() + lane.returned() + lane.tail() - lane.head());
  return answer;
}

/// Says whether the scan goes on. If not, the answer names the rest.
static bool add_browsed(BytesView at, BytesView value, size_t& bytes, proto::Answer& answer) {
  if (bytes > 0 && bytes + value.size() > answer_bytes_wanted) {
    answer.mutable_rest()->set_from(Bytes(at));
    return false;
  }
  answer.add_messages(Bytes(StoredMessage::in(value).encoded));
  bytes += at.size() + value.size();
  return true;
}

Status Queues::browse_lanes(uint64_t queue, const proto::Question::Browse& wanted, proto::Answer& answer) const {
  const Bytes messages = key::messages(queue);
  size_t bytes = 0;
  for (int priority = 0; priority < wanted.ends_size() && !answer.has_rest(); ++priority) {
    const Bytes begin =
        key::with_place(messages, priority, priority < wanted.begins_size() ? wanted.begins(priority) : 0);
    const Bytes from = std::max(begin, wanted.from());
    // The question goes on in a later lane.
    if (!from.starts_with(messages + static_cast<char>(priority)) || from.size() != begin.size()) continue;
    const auto add = [&](uint64_t sequence, BytesView value) {
      return sequence < wanted.ends(priority) &&
             add_browsed(key::with_place(messages, priority, sequence), value, bytes, answer);
    };
    TRY_STATUS(records_.messages().scan(Messages::Position::of(queue, key::place_in(from)), add));
  }
  return {};
}

Status Queues::browse_delayed(const Bytes& extras, const proto::Question::Browse& wanted, proto::Answer& answer) const {
  const Bytes last = schedule_key(extras, proto::Schedule::DELAYED, wanted.last_due_us(), wanted.scheduled());
  size_t bytes = 0;
  return records_.scan(extras + key::schedule, wanted.from(), [&](BytesView at, BytesView value) {
    return at <= last && add_browsed(at, value, bytes, answer);
  });
}

Result<std::optional<proto::Answer>> Queues::browse(uint64_t queue, proto::Question::Browse wanted) const {
  TRY(const auto state, records_.read<proto::QueueState>(key::state(queue)));
  if (state.sweeps() > 0) return std::nullopt;
  const auto end_at_tails = [&] {
    for (const proto::Lane& lane : state.lanes()) wanted.add_ends(lane.tail());
  };
  if (wanted.from().empty()) {
    end_at_tails();
    wanted.set_with_delayed(wanted.with_delayed() && count_in(state, proto::Schedule::DELAYED) > 0);
    wanted.set_scheduled(state.scheduled());
    wanted.set_last_due_us(state.last_due_us());
  }
  const Bytes extras = key::extras(queue, state.generation());
  const bool is_at_delayed = wanted.from().starts_with(extras.front());
  proto::Answer answer;
  TRY_STATUS(is_at_delayed ? browse_delayed(extras, wanted, answer) : browse_lanes(queue, wanted, answer));
  if (answer.has_rest()) {
    wanted.set_from(answer.rest().from());
  } else if (is_at_delayed) {
    wanted.mutable_begins()->Swap(wanted.mutable_ends());
    end_at_tails();
    wanted.set_with_delayed(false);
    wanted.set_from(key::messages(queue));
  } else if (wanted.with_delayed()) {
    wanted.set_from(extras);
  } else {
    return answer;
  }
  *answer.mutable_rest() = std::move(wanted);
  return answer;
}

}  // namespace asterism::queues
