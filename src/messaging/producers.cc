#include "messaging/producers.h"

#include <algorithm>
#include <ranges>

namespace asterism::messaging {

static constexpr size_t batches_remembered = 5;  // the most that a producer may have in flight

Producers::Check Producers::check(const kafka::RecordBatch& batch) const {
  auto it = producers_.find(batch.producer_id);
  if (batch.producer_id == kafka::no_producer || it == producers_.end()) return {};
  const Producer& producer = it->second;
  if (batch.producer_epoch < producer.epoch) return {Verdict::old_epoch};
  if (batch.producer_epoch > producer.epoch) return {batch.base_sequence == 0 ? Verdict::next : Verdict::out_of_order};
  for (const Batch& known : producer.latest)
    if (known.first == batch.base_sequence && known.last == batch.last_sequence())
      return {Verdict::repeated, known.offset};
  const int32_t next = producer.latest.back().last == INT32_MAX ? 0 : producer.latest.back().last + 1;
  return {batch.base_sequence == next ? Verdict::next : Verdict::out_of_order};
}

void Producers::add(const kafka::RecordBatch& batch, uint64_t offset) {
  if (batch.producer_id == kafka::no_producer) return;
  Producer& producer = producers_[batch.producer_id];
  if (producer.epoch != batch.producer_epoch) producer.latest.clear();
  producer.epoch = batch.producer_epoch;
  producer.latest.push_back({batch.base_sequence, batch.last_sequence(), offset});
  if (producer.latest.size() > batches_remembered) producer.latest.pop_front();
  if (producers_.size() <= most) return;
  producers_.erase(
      std::ranges::min_element(producers_, {}, [](const auto& entry) { return entry.second.latest.back().offset; }));
}

void Producers::copy(int64_t producer, const Producers& from) {
  if (auto it = from.producers_.find(producer); it != from.producers_.end()) producers_[producer] = it->second;
}

void Producers::add_earlier(const Producers& earlier) {
  for (const auto& [id, then] : earlier.producers_) {
    const auto known = producers_.find(id);
    if (known == producers_.end() && producers_.size() < most) producers_[id] = then;
    if (known == producers_.end() || known->second.epoch != then.epoch) continue;
    std::deque<Batch>& latest = known->second.latest;
    for (const Batch& batch : then.latest | std::views::reverse)
      if (latest.size() < batches_remembered && batch.offset < latest.front().offset) latest.push_front(batch);
  }
}

void Producers::forget(const kafka::RecordBatch& batch) {
  auto it = producers_.find(batch.producer_id);
  if (it == producers_.end() || it->second.epoch != batch.producer_epoch) return;
  if (it->second.latest.back().last == batch.last_sequence()) producers_.erase(it);
}

std::vector<Producers::Latest> Producers::latest() const {
  std::vector<Latest> all;
  for (const auto& [id, producer] : producers_) all.push_back({id, producer.epoch, producer.latest.back().last});
  return all;
}

void Producers::encode(ByteWriter& out) const {
  out.varint(producers_.size());
  for (const auto& [id, producer] : producers_) {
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
  producers_.clear();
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
      batch.offset = in.varint();
    }
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed list of producers");
  return {};
}

}  // namespace asterism::messaging
