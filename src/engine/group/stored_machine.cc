#include "engine/group/stored_machine.h"

namespace asterism::group {

namespace {

constexpr size_t id_bytes = 16;

// After ff: the place of a command, with its id, u8 0 and what it gave, or u8 the error's code plus one and its
// message.
constexpr BytesView taken_key = "\xfft", taken_end = "\xffu";

// While the map is being replaced: the token, as a varint.
constexpr BytesView restoring_key = "\xffr";
constexpr size_t cleared_at_once = 10'000;  // all replicas have to agree on it

Bytes key_of(uint16_t place) {
  Bytes key(taken_key);
  ByteWriter(key).u16_be(place);
  return key;
}

CommandId take_id(ByteReader& in) {
  const uint64_t high = in.u64_be();
  return {high, in.u64_be()};
}

Bytes encode_outcome(BytesView id, const Result<Bytes>& outcome) {
  const Bytes& body = outcome ? *outcome : outcome.error().message;
  Bytes bytes;
  bytes.reserve(id.size() + 1 + body.size());
  ByteWriter out(bytes);
  out.raw(id);
  out.u8(outcome ? 0 : static_cast<uint8_t>(static_cast<uint8_t>(outcome.error().code) + 1));
  out.raw(body);
  return bytes;
}

Result<Bytes> decode_outcome(BytesView bytes) {
  ByteReader in(bytes);
  in.raw(id_bytes);
  const uint8_t code = in.u8();
  if (code == 0) return Bytes(in.rest());
  return fail(Error{static_cast<ErrorCode>(code - 1), std::string(in.rest())});
}

}  // namespace

Bytes StoredMachine::encode(CommandId id, BytesView command) {
  Bytes bytes;
  bytes.reserve(id_bytes + command.size());
  ByteWriter out(bytes);
  out.u64_be(id.high);
  out.u64_be(id.low);
  out.raw(command);
  return bytes;
}

Status StoredMachine::restore(BytesView) {
  taken_.reset();
  TRY(const std::optional<Bytes> token, map_.get(restoring_key));
  restoring_ = token ? ByteReader(*token).varint() : 0;
  return restoring_ != 0 ? Status() : load();
}

Bytes RestoreCommand::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(static_cast<uint8_t>(kind));
  out.varint(token);
  for (const auto& [key, value] : pairs) {
    out.sized(key);
    out.sized(value);
  }
  return bytes;
}

Result<RestoreCommand> RestoreCommand::decode(BytesView bytes) {
  ByteReader in(bytes);
  RestoreCommand command{.kind = static_cast<Kind>(in.u8()), .token = in.varint()};
  while (!in.at_end()) {
    const BytesView key = in.sized();
    if (key >= StoredMachine::keys_end) in.fail();
    command.pairs.emplace_back(key, in.sized());
  }
  if (in.failed() || (command.token == 0 && command.kind != Kind::put))
    return fail(ErrorCode::corrupt, "a command of a restore is malformed");
  return command;
}

Status StoredMachine::check_whole() const {
  if (restoring_ == 0) return {};
  return fail(ErrorCode::unavailable,
              "the data is being restored; if that was interrupted, run asterism restore again with --replace");
}

Status StoredMachine::set_restoring(uint64_t token) {
  OrderedMap::Change change{.key = Bytes(restoring_key), .value = std::nullopt};
  if (token != 0) ByteWriter(change.value.emplace()).varint(token);
  TRY_STATUS(map_.apply({&change, 1}));
  restoring_ = token;
  return {};
}

/// The outcome is empty if no key was left.
Result<Bytes> StoredMachine::clear_some() {
  std::vector<OrderedMap::Change> removals;
  TRY_STATUS(map_.scan({}, keys_end, [&](BytesView key, BytesView) {
    removals.push_back({.key = Bytes(key), .value = std::nullopt});
    return removals.size() < cleared_at_once;
  }));
  TRY_STATUS(map_.apply(removals));
  return Bytes(removals.empty() ? "" : "more");
}

Result<Bytes> StoredMachine::take_restore(BytesView bytes) {
  TRY(RestoreCommand command, RestoreCommand::decode(bytes));
  if (command.kind != RestoreCommand::Kind::begin && command.token != restoring_)
    return fail(ErrorCode::already_exists, "another restore of the same data has begun");
  switch (command.kind) {
    case RestoreCommand::Kind::begin:
      TRY_STATUS(set_restoring(command.token));
      return Bytes();
    case RestoreCommand::Kind::clear:
      return clear_some();
    case RestoreCommand::Kind::put: {
      std::vector<OrderedMap::Change> changes;
      for (auto& [key, value] : command.pairs) changes.push_back({.key = std::move(key), .value = std::move(value)});
      TRY_STATUS(map_.apply(changes));
      return Bytes();
    }
    case RestoreCommand::Kind::end:
      TRY_STATUS(load());
      TRY_STATUS(set_restoring(0));
      return Bytes();
  }
  return fail(ErrorCode::unsupported, "an unknown command of a restore");
}

Result<Bytes> StoredMachine::take_any(const Entry& entry, CommandId id) {
  const BytesView command = entry.bytes().substr(id_bytes);
  if (id.low == RestoreCommand::id_mark) return take_restore(command);
  TRY_STATUS(check_whole());
  return take(entry, command);
}

void StoredMachine::put_taken(uint16_t place, CommandId id) {
  if (place >= taken_->ids.size()) taken_->ids.resize(place + 1);
  taken_->places.erase(std::exchange(taken_->ids[place], id));
  taken_->places[id] = place;
}

Status StoredMachine::load_taken() {
  taken_.emplace();
  const Status read = map_.scan(taken_key, taken_end, [this](BytesView key, BytesView value) {
    ByteReader in(value);
    put_taken(load_big_endian<uint16_t>(key.data() + taken_key.size()), take_id(in));
    return true;
  });
  if (!read) taken_.reset();
  return read;
}

Result<Bytes> StoredMachine::apply(const Entry& entry) {
  if (entry.bytes().size() < id_bytes) return fail(ErrorCode::invalid_argument, "a command without an id");
  if (!taken_) TRY_STATUS(load_taken());
  const BytesView id_view = entry.bytes().substr(0, id_bytes);
  ByteReader in(id_view);
  const CommandId id = take_id(in);
  if (const auto before = taken_->places.find(id); before != taken_->places.end()) {
    TRY(const auto outcome, map_.get(key_of(before->second)));
    if (!outcome) return fail(ErrorCode::corrupt, "the outcome of an earlier command is missing");
    return decode_outcome(*outcome);
  }

  Result<Bytes> outcome = take_any(entry, id);
  const auto place = static_cast<uint16_t>(entry.index.value % outcomes_kept);
  TRY_STATUS(map_.write(key_of(place), encode_outcome(id_view, outcome)));
  put_taken(place, id);
  return outcome;
}

}  // namespace asterism::group
