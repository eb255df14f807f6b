#include "services/log/partitions/producers.h"

#include <algorithm>
#include <ranges>

namespace asterism::log {

static constexpr size_t batches_remembered = 5;  // the most that a producer may have in flight

Producers::Check Producers::check(const kafka::RecordBatch& batch, Admission admission) const {
  if (batch.producer_id == kafka::no_producer) return {};
  const auto found = producers_.find(batch.producer_id);
  const Producer* producer = found == producers_.end() ? nullptr : &found->second;
  const bool has_ended = producer != nullptr && producer->ended >= admission.number;
  const bool is_open = producer != nullptr && producer->open_since;
  if (batch.control)
    return has_ended && admission.number != 0 ? Check{Verdict::repeated, producer->last_offset} : Check{};
  if (batch.transactional && !has_open_transaction(batch.producer_id, batch.producer_epoch)) {
    // The coordinator has checked the epoch, and its word counts: after a loss of data it knows an earlier one.
    if (admission.number == 0 || has_ended || is_open) return {Verdict::not_admitted};
    return check_sequence(producer, batch, admission.restarts_sequence);
  }
  if (producer != nullptr && batch.producer_epoch < producer->epoch) return {Verdict::old_epoch};
  if (is_open && !batch.transactional) return {Verdict::outside_transaction};
  return check_sequence(producer, batch, false);
}

Producers::Check Producers::check_sequence(const Producer* producer, const kafka::RecordBatch& batch, bool from_zero) {
  const bool has_new_epoch = producer != nullptr && producer->epoch != batch.producer_epoch;
  if (producer == nullptr || has_new_epoch || producer->latest.empty())
    return {batch.base_sequence == 0 || !(from_zero || has_new_epoch) ? Verdict::next : Verdict::out_of_order};
  for (const Batch& known : producer->latest)
    if (known.first == batch.base_sequence && known.last == batch.last_sequence())
      return {Verdict::repeated, known.offset};
  const int32_t next = producer->latest.back().last == INT32_MAX ? 0 : producer->latest.back().last + 1;
  return {batch.base_sequence == next ? Verdict::next : Verdict::out_of_order};
}

bool Producers::has_open_transaction(int64_t producer, int16_t epoch) const {
  const auto found = producers_.find(producer);
  return found != producers_.end() && found->second.open_since && found->second.epoch == epoch;
}

Producers::Producer& Producers::note(int64_t id, int16_t epoch, uint64_t offset) {
  if (producers_.size() >= most && !knows(id)) {
    const auto age = [](const auto& entry) {
      return std::pair(entry.second.open_since.has_value(), entry.second.last_offset);
    };
    const auto oldest = std::ranges::min_element(producers_, {}, age);
    if (!oldest->second.open_since) producers_.erase(oldest);
  }
  Producer& producer = producers_[id];
  if (producer.epoch != epoch) producer.latest.clear();
  producer.epoch = epoch;
  producer.last_offset = offset;
  return producer;
}

void Producers::add(const kafka::RecordBatch& batch, uint64_t offset) {
  if (batch.producer_id == kafka::no_producer) return;
  Producer& producer = note(batch.producer_id, batch.producer_epoch, offset);
  producer.timestamp_ms = batch.max_timestamp;
  producer.latest.push_back({batch.base_sequence, batch.last_sequence(), offset});
  if (producer.latest.size() > batches_remembered) producer.latest.pop_front();
  if (!batch.transactional || producer.open_since) return;
  producer.open_since = offset;
  open_.emplace(offset, batch.producer_id);
}

std::optional<uint64_t> Producers::add(const kafka::Marker& marker, uint64_t offset) {
  if (marker.producer == kafka::no_producer) return std::nullopt;
  Producer& producer = note(marker.producer, marker.epoch, offset);
  producer.ended = std::max(producer.ended, marker.number);
  if (producer.open_since) open_.erase(*producer.open_since);
  return std::exchange(producer.open_since, std::nullopt);
}

void Producers::copy(int64_t producer, const Producers& from) {
  const auto found = from.producers_.find(producer);
  if (found == from.producers_.end()) return;
  producers_[producer] = found->second;
  if (found->second.open_since) open_.emplace(*found->second.open_since, producer);
}

void Producers::add_earlier(const Producers& earlier) {
  for (const auto& [id, then] : earlier.producers_) {
    const auto known = producers_.find(id);
    if (known == producers_.end()) {
      // A transaction of which no batch is left has nothing to hide.
      if (producers_.size() < most) (producers_[id] = then).open_since.reset();
      continue;
    }
    known->second.ended = std::max(known->second.ended, then.ended);
    if (known->second.epoch != then.epoch) continue;
    std::deque<Batch>& latest = known->second.latest;
    for (const Batch& batch : then.latest | std::views::reverse)
      if (latest.empty() || (latest.size() < batches_remembered && batch.offset < latest.front().offset))
        latest.push_front(batch);
  }
}

void Producers::forget(int64_t producer, uint64_t offset) {
  const auto found = producers_.find(producer);
  if (found == producers_.end() || found->second.last_offset != offset) return;
  if (found->second.open_since) open_.erase(*found->second.open_since);
  producers_.erase(found);
}

std::vector<Producers::Latest> Producers::latest() const {
  std::vector<Latest> all;
  for (const auto& [id, producer] : producers_)
    all.push_back({.producer = id,
                   .epoch = producer.epoch,
                   .sequence = producer.latest.empty() ? -1 : producer.latest.back().last,
                   .timestamp_ms = producer.timestamp_ms,
                   .open_since = producer.open_since});
  return all;
}

void Producers::encode(ByteWriter& out) const {
  out.varint(std::ranges::count_if(producers_, [](const auto& entry) { return !entry.second.latest.empty(); }));
  for (const auto& [id, producer] : producers_) {
    if (producer.latest.empty()) continue;
    out.u64_le(static_cast<uint64_t>(id));
    out.u16_le(static_cast<uint16_t>(producer.epoch));
    out.u8(static_cast<uint8_t>(producer.latest.size()));
    for (const Batch& batch : producer.latest) {
      out.u32_le(static_cast<uint32_t>(batch.first));
      out.u32_le(static_cast<uint32_t>(batch.last));
      out.varint(batch.offset);
    }
  }
}

Status Producers::decode(ByteReader& in) {
  clear();
  const uint64_t count = in.varint();
  for (uint64_t i = 0; i < count && !in.failed(); ++i) {
    Producer& producer = producers_[static_cast<int64_t>(in.u64_le())];
    producer.epoch = static_cast<int16_t>(in.u16_le());
    const uint8_t batches = in.u8();
    if (batches == 0 || batches > batches_remembered) in.fail();
    for (uint8_t k = 0; k < batches && !in.failed(); ++k) {
      Batch& batch = producer.latest.emplace_back();
      batch.first = static_cast<int32_t>(in.u32_le());
      batch.last = static_cast<int32_t>(in.u32_le());
      batch.offset = producer.last_offset = in.varint();
    }
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed list of producers");
  return {};
}

bool Producers::has_transactions() const {
  return std::ranges::any_of(producers_, [](const auto& entry) { return entry.second.is_transactional(); });
}

void Producers::encode_transactions(ByteWriter& out) const {
  out.varint(std::ranges::count_if(producers_, [](const auto& entry) { return entry.second.is_transactional(); }));
  for (const auto& [id, producer] : producers_) {
    if (!producer.is_transactional()) continue;
    out.u64_le(static_cast<uint64_t>(id));
    out.u16_le(static_cast<uint16_t>(producer.epoch));
    out.varint(producer.last_offset);
    out.u64_le(static_cast<uint64_t>(producer.timestamp_ms));
    out.varint(producer.open_since ? *producer.open_since + 1 : 0);
    out.u64_le(static_cast<uint64_t>(producer.ended));
  }
}

Status Producers::decode_transactions(ByteReader& in) {
  const uint64_t count = in.varint();
  for (uint64_t i = 0; i < count && !in.failed(); ++i) {
    const auto id = static_cast<int64_t>(in.u64_le());
    Producer& producer = producers_[id];
    producer.epoch = static_cast<int16_t>(in.u16_le());
    producer.last_offset = in.varint();
    producer.timestamp_ms = static_cast<int64_t>(in.u64_le());
    if (const uint64_t behind_first = in.varint(); behind_first > 0) producer.open_since = behind_first - 1;
    if (producer.open_since) open_.emplace(*producer.open_since, id);
    producer.ended = static_cast<int64_t>(in.u64_le());
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed list of transactional producers");
  return {};
}

}  // namespace asterism::log
