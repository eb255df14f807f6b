#include "services/queues/store/messages.h"

#include "engine/base/parse_proto.h"
#include "engine/base/proto_fields.h"

namespace asterism::queues {

namespace {

constexpr size_t known_packs_max = 256, contents_bytes_max = 512 << 10;
constexpr Messages::Position behind_all{.queue = UINT64_MAX, .priority = UINT8_MAX, .sequence = UINT64_MAX};

Bytes key_at(char kind, Messages::Position position) {
  return key::with_place(key::of(kind, {position.queue}), position.priority, position.sequence);
}

Messages::Position position_in(BytesView at) {
  return Messages::Position::of(load_big_endian<uint64_t>(at.data() + 1), key::place_in(at));
}

bool is_same_lane(Messages::Position one, Messages::Position other) { return one.at(0) == other.at(0); }

/// Replicas must agree on it.
bool is_sparse(const proto::Pack& pack) { return pack.stored_bytes() <= pack.packed_bytes() / 4; }

}  // namespace

void Messages::forget() {
  known_.clear();
  contents_.clear();
  contents_bytes_ = 0;
}

/// The first one of the lane that ends there or later; null if there is none. Valid until the next call.
Result<Messages::Pack*> Messages::next_pack(Position from) const {
  auto known = known_.lower_bound(from);
  if (known == known_.end() || from < known->second.from) {
    Position last = behind_all;
    Result<proto::Pack> pack;
    TRY_STATUS(map_.scan(key_at(key::pack, from), key::of(key::pack + 1), [&](BytesView at, BytesView value) {
      last = position_in(at);
      pack = parsed<proto::Pack>(value);
      return false;
    }));
    TRY_STATUS(pack);
    if (last != behind_all && last.sequence - pack->first() + 1 != static_cast<uint64_t>(pack->sizes_size()))
      return fail(ErrorCode::corrupt, "a pack of queue {} is malformed", last.queue);
    if (known_.size() >= known_packs_max) known_.clear();
    known = known_.insert_or_assign(last, Known{.from = from, .pack = std::move(*pack)}).first;
  }
  return is_same_lane(known->first, from) ? &*known : nullptr;
}

/// As next_pack(). The message may be deleted.
Result<Messages::Pack*> Messages::pack_with(Position position) const {
  TRY(Pack* const next, next_pack(position));
  return next != nullptr && next->second.pack.first() <= position.sequence ? next : nullptr;
}

/// Valid until the next call.
Result<const Messages::Content*> Messages::content_of(const Pack& pack) const {
  if (const auto kept = std::ranges::find(contents_, pack.first, &Content::last); kept != contents_.end()) {
    contents_.splice(contents_.begin(), contents_, kept);
    return &contents_.front();
  }
  TRY(std::optional<Bytes> bytes, map_.get(key_at(key::pack_content, pack.first)));
  std::list<Content> read;
  Content& content = read.emplace_back(pack.first, std::move(bytes).value_or(Bytes()));
  content.values.reserve(static_cast<size_t>(pack.second.pack.sizes_size()));
  ByteReader in(content.bytes);
  while (!in.at_end()) content.values.push_back(in.sized());
  if (in.failed() || std::ssize(content.values) != pack.second.pack.sizes_size())
    return fail(ErrorCode::corrupt, "queue {} lacks the messages of its pack {}", pack.first.queue,
                pack.first.sequence);
  contents_bytes_ += content.bytes.size();
  for (; contents_bytes_ > contents_bytes_max && !contents_.empty(); contents_.pop_back())
    contents_bytes_ -= contents_.back().bytes.size();
  contents_.splice(contents_.begin(), read);
  return &content;
}

Result<std::optional<Bytes>> Messages::find(Position position) const {
  TRY(const Pack* const found, pack_with(position));
  if (found == nullptr) return map_.get(key_at(key::lone_message, position));
  const uint64_t index = position.sequence - found->second.pack.first();
  if (found->second.pack.sizes(static_cast<int>(index)) == 0) return std::nullopt;
  TRY(const Content* const content, content_of(*found));
  return Bytes(content->values[index]);
}

Result<Bytes> Messages::get(Position position) const {
  TRY(std::optional<Bytes> value, find(position));
  if (!value) return fail(ErrorCode::corrupt, "queue {} lacks its message {}", position.queue, position.sequence);
  return std::move(*value);
}

Status Messages::scan_records(Position from, uint64_t end, const Visit& visit) const {
  if (from.sequence >= end) return {};
  return map_.scan(key_at(key::lone_message, from), key_at(key::lone_message, from.at(end)),
                   [&](BytesView at, BytesView value) { return visit(key::last_number(at), value); });
}

Status Messages::scan(Position from, const Visit& visit) const {
  bool goes_on = true;
  const Visit show = [&](uint64_t sequence, BytesView value) { return goes_on = visit(sequence, value); };
  while (goes_on) {
    TRY(const Pack* const next, next_pack(from));
    TRY_STATUS(scan_records(from, next != nullptr ? next->second.pack.first() : UINT64_MAX, show));
    if (next == nullptr || !goes_on) break;
    const proto::Pack& pack = next->second.pack;
    TRY(const Content* const content, content_of(*next));
    for (from.sequence = std::max(from.sequence, pack.first()); goes_on && from <= next->first; ++from.sequence) {
      const uint64_t index = from.sequence - pack.first();
      if (pack.sizes(static_cast<int>(index)) > 0) show(from.sequence, content->values[index]);
    }
  }
  return {};
}

Status Messages::add(Position position, Bytes value) {
  return map_.add(key_at(key::lone_message, position), std::move(value));
}

Status Messages::pack(Position from, uint64_t end) {
  proto::Pack pack;
  pack.set_first(from.sequence);
  Bytes content;
  content.reserve(pack_bytes + pack_bytes / 4);
  const auto add_up_to = [&](uint64_t sequence) {
    for (; from.sequence + pack.sizes_size() < sequence; pack.add_sizes(0)) ByteWriter(content).sized({});
  };
  TRY_STATUS(scan_records(from, end, [&](uint64_t sequence, BytesView value) {
    add_up_to(sequence);
    ByteWriter(content).sized(value);
    pack.add_sizes(static_cast<uint32_t>(value.size()));
    pack.set_packed_bytes(pack.packed_bytes() + value.size());
    return true;
  }));
  add_up_to(end);
  if (pack.packed_bytes() < pack_bytes / 2) return {};
  pack.set_stored_bytes(pack.packed_bytes());

  for (int index = 0; index < pack.sizes_size(); ++index)
    if (pack.sizes(index) > 0)
      TRY_STATUS(map_.write(key_at(key::lone_message, from.at(from.sequence + index)), std::nullopt));
  const Position last = from.at(end - 1);
  if (const auto behind = known_.lower_bound(last); behind != known_.end())
    behind->second.from = std::max(behind->second.from, from.at(end));
  TRY_STATUS(map_.add(key_at(key::pack_content, last), std::move(content)));
  return map_.add(key_at(key::pack, last), serialized(pack));
}

Status Messages::erase(Position position) {
  TRY(Pack* const found, pack_with(position));
  if (found == nullptr) return map_.write(key_at(key::lone_message, position), std::nullopt);
  proto::Pack& pack = found->second.pack;
  const Position first = position.at(pack.first()), last = found->first;
  const auto index = static_cast<int>(position.sequence - pack.first());
  const bool was_sparse = is_sparse(pack);
  pack.set_stored_bytes(pack.stored_bytes() - pack.sizes(index));
  pack.set_sizes(index, 0);
  const bool becomes_sparse = !was_sparse && is_sparse(pack);
  TRY_STATUS(pack.stored_bytes() == 0 ? remove(last) : map_.write(key_at(key::pack, last), serialized(pack)));
  return becomes_sparse ? unpack_neighbours(first, last) : Status();
}

/// The pack with these ends has become sparse. Such a pack stays only while the next one is not, as when consumers are
/// still at it. So messages that stay behind hold at most eight times their size of disk.
Status Messages::unpack_neighbours(Position first, Position last) {
  TRY(const Pack* const before, first.sequence > 0 ? pack_with(first.at(first.sequence - 1)) : nullptr);
  if (before != nullptr && is_sparse(before->second.pack)) TRY_STATUS(unpack(*before));
  TRY(const Pack* const behind, pack_with(last.at(last.sequence + 1)));
  if (behind != nullptr && !is_sparse(behind->second.pack)) return {};
  TRY(const Pack* const itself, pack_with(last));
  return itself != nullptr ? unpack(*itself) : Status();
}

Status Messages::unpack(const Pack& pack) {
  TRY(const Content* const content, content_of(pack));
  const proto::Pack& record = pack.second.pack;
  for (int index = 0; index < record.sizes_size(); ++index)
    if (record.sizes(index) > 0) TRY_STATUS(add(pack.first.at(record.first() + index), Bytes(content->values[index])));
  return remove(pack.first);
}

/// The pack is known.
Status Messages::remove(Position last) {
  const Position from = known_.at(last).from;
  const auto behind = known_.erase(known_.find(last));
  if (behind != known_.end() && behind->second.from <= last.at(last.sequence + 1)) behind->second.from = from;
  if (const auto kept = std::ranges::find(contents_, last, &Content::last); kept != contents_.end()) {
    contents_bytes_ -= kept->bytes.size();
    contents_.erase(kept);
  }
  TRY_STATUS(map_.write(key_at(key::pack_content, last), std::nullopt));
  return map_.write(key_at(key::pack, last), std::nullopt);
}

}  // namespace asterism::queues
