#include "services/log/registry/draft.h"

namespace asterism::log::registry {

namespace {

constexpr size_t number_bytes = 4, erased_at_once = 5000;
constexpr BytesView totals_key = "n";
/// More ids than fit into Draft::bytes_max, so those behind it are out of reach.
constexpr int64_t reachable_ids = 1'000'000;

Bytes number_key(BytesView before, int32_t number) {
  Bytes key(before);
  ByteWriter(key).u32_be(static_cast<uint32_t>(number));
  return key;
}

int32_t last_number(BytesView key) { return load_big_endian<int32_t>(key.data() + key.size() - number_bytes); }

Bytes place_key(const Bytes& before, const Place& place) {
  return number_key(before + place.subject + '\0', place.version);
}

Result<Place> place_in(BytesView key) {
  if (key.size() <= number_bytes) return fail(ErrorCode::corrupt, "a key of the schema registry is malformed");
  return Place{.subject = std::string(key.substr(0, key.size() - number_bytes - 1)), .version = last_number(key)};
}

template <class Message>
Result<Message> parsed_message(const Bytes& bytes) {
  Message message;
  if (!message.ParseFromString(bytes)) return fail(ErrorCode::corrupt, "a value of the schema registry is malformed");
  return message;
}

Result<uint64_t> revision_of(const OrderedMap& map) {
  TRY(const std::optional<Bytes> stored, map.get(revision_key));
  return stored ? ByteReader(*stored).varint() : 0;
}

}  // namespace

Result<Draft> Draft::open(const OrderedMap& map) {
  Draft draft(map);
  TRY(draft.revision_, revision_of(map));
  TRY(const auto totals, draft.get_message<proto::Totals>(Bytes(totals_key)));
  draft.totals_ = totals.value_or(proto::Totals());
  return draft;
}

Result<std::optional<Bytes>> Draft::get(const Bytes& key) const {
  const auto changed = changes_.find(key);
  return changed != changes_.end() ? changed->second : map_->get(key);
}

template <class Message>
Result<std::optional<Message>> Draft::get_message(const Bytes& key) const {
  TRY(const std::optional<Bytes> value, get(key));
  if (!value) return std::nullopt;
  return parsed_message<Message>(*value);
}

Result<std::vector<std::pair<Bytes, Bytes>>> Draft::pairs_with(const Bytes& prefix) const {
  std::vector<std::pair<Bytes, Bytes>> pairs;
  TRY_STATUS(map_->scan(prefix, after_prefix(prefix), [&](BytesView key, BytesView value) {
    pairs.emplace_back(key.substr(prefix.size()), value);
    return true;
  }));
  return pairs;
}

Status Draft::write(const Bytes& key, std::optional<Bytes> value) {
  TRY(const std::optional<Bytes> before, get(key));
  if (before == value) return {};
  const auto cost = [&](const std::optional<Bytes>& each) { return each ? pair_bytes + key.size() + each->size() : 0; };
  // Readers of garbage must not fill the registry.
  if (!key.starts_with('v')) totals_.set_bytes(totals_.bytes() + cost(value) - cost(before));
  changes_[key] = std::move(value);
  return {};
}

Result<std::optional<proto::Schema>> Draft::schema(int32_t id) const {
  return get_message<proto::Schema>(number_key("a", id));
}

Result<std::optional<proto::Version>> Draft::version(const Place& place) const {
  return get_message<proto::Version>(place_key("s", place));
}

Result<int32_t> Draft::id_of(BytesView digest) const {
  TRY(const auto first, get_message<proto::Version>("d" + Bytes(digest)));
  if (!first) return 0;
  // An import may have given the id to another schema.
  TRY(const auto present, schema(first->id()));
  return present && present->digest() == digest ? first->id() : 0;
}

Result<proto::Settings> Draft::settings(std::string_view subject) const {
  TRY(const auto stored, get_message<proto::Settings>("c" + Bytes(subject)));
  return stored.value_or(proto::Settings());
}

Result<std::vector<PlacedVersion>> Draft::versions_of(const std::string& subject) const {
  return versions_by_prefix(subject + '\0');
}

Result<std::vector<PlacedVersion>> Draft::versions_by_prefix(const std::string& prefix) const {
  TRY(const auto pairs, pairs_with("s" + prefix));
  std::vector<PlacedVersion> versions;
  for (const auto& [rest, value] : pairs) {
    TRY(Place place, place_in(prefix + rest));
    TRY(proto::Version stored, parsed_message<proto::Version>(value));
    versions.push_back({.place = std::move(place), .stored = std::move(stored)});
  }
  return versions;
}

Result<std::vector<PlacedVersion>> Draft::uses_of(int32_t id) const {
  TRY(const auto pairs, pairs_with(number_key("u", id)));
  std::vector<PlacedVersion> uses;
  for (const auto& [key, nothing] : pairs) {
    TRY(Place place, place_in(key));
    TRY(auto stored, version(place));
    if (stored) uses.push_back({.place = std::move(place), .stored = std::move(*stored)});
  }
  return uses;
}

Result<std::vector<PlacedVersion>> Draft::referrers_of(const Place& place) const {
  TRY(const auto pairs, pairs_with(place_key("r", place)));
  std::vector<PlacedVersion> referrers;
  for (const auto& [id, nothing] : pairs) {
    TRY(const auto uses, uses_of(static_cast<int32_t>(ByteReader(id).u32_be())));
    referrers.insert(referrers.end(), uses.begin(), uses.end());
  }
  return referrers;
}

Result<bool> Draft::is_withheld(int32_t id) const {
  TRY(const std::optional<Bytes> mark, get(number_key("v", id)));
  return mark.has_value();
}

Result<int32_t> Draft::unused_id() const {
  for (int32_t id = last_id(); id < INT32_MAX;) {
    TRY(const bool is_missed, is_withheld(++id));
    if (!is_missed) return id;
  }
  return 0;
}

Status Draft::withhold(int32_t id) {
  if (id <= last_id() || id > last_id() + reachable_ids) return {};
  return write(number_key("v", id), "");
}

Status Draft::put_schema(int32_t id, const proto::Schema& added) {
  TRY(const auto replaced, schema(id));
  for (const proto::Reference& reference : (replaced ? *replaced : added).references())
    TRY_STATUS(write(number_key(place_key("r", {reference.subject(), reference.version()}), id), std::nullopt));
  for (const proto::Reference& reference : added.references())
    TRY_STATUS(write(number_key(place_key("r", {reference.subject(), reference.version()}), id), ""));
  TRY_STATUS(write(number_key("a", id), added.SerializeAsString()));
  TRY_STATUS(write(number_key("v", id), std::nullopt));
  totals_.set_last_id(std::max(last_id(), id));
  TRY(const int32_t first_id, id_of(added.digest()));
  proto::Version first;
  first.set_id(first_id != 0 ? first_id : id);
  return write("d" + added.digest(), first.SerializeAsString());
}

Status Draft::put_version(const Place& place, const proto::Version& added) {
  TRY_STATUS(erase_version(place));
  TRY_STATUS(write(place_key(number_key("u", added.id()), place), ""));
  return write(place_key("s", place), added.SerializeAsString());
}

Status Draft::erase_version(const Place& place) {
  TRY(const auto stored, version(place));
  if (!stored) return {};
  TRY_STATUS(write(place_key(number_key("u", stored->id()), place), std::nullopt));
  return write(place_key("s", place), std::nullopt);
}

Status Draft::put_settings(std::string_view subject, const proto::Settings& added) {
  const Bytes value = added.SerializeAsString();
  return write("c" + Bytes(subject), value.empty() ? std::nullopt : std::optional(value));
}

Result<bool> Draft::erase_some() {
  std::vector<Bytes> keys;
  // Each kind goes before those that it names.
  for (const Bytes kind : {"u", "s", "r", "d", "a", "v"}) {
    TRY_STATUS(map_->scan(kind, after_prefix(kind), [&](BytesView key, BytesView) {
      if (keys.size() < erased_at_once) keys.emplace_back(key);
      return keys.size() < erased_at_once;
    }));
  }
  for (const Bytes& key : keys) TRY_STATUS(write(key, std::nullopt));
  return keys.size() < erased_at_once;
}

Status Draft::restore(const Bytes& key, const Bytes& value) {
  if (key.starts_with('c') || key.starts_with('v')) return write(key, value);
  if (key.starts_with('s')) {
    TRY(const Place place, place_in(BytesView(key).substr(1)));
    TRY(const proto::Version saved, parsed_message<proto::Version>(value));
    return put_version(place, saved);
  }
  if (key == totals_key) {
    TRY(const proto::Totals saved, parsed_message<proto::Totals>(value));
    totals_.set_last_id(std::max(last_id(), saved.last_id()));
    changes_[key] = std::nullopt;  // command() puts the totals behind it
    return {};
  }
  // The other keys follow from these.
  if (!key.starts_with('a') || key.size() != 1 + number_bytes) return {};
  const int32_t id = last_number(key);
  TRY(const proto::Schema saved, parsed_message<proto::Schema>(value));
  TRY(const auto present, schema(id));
  TRY(const auto uses, uses_of(id));
  if (present && present->digest() != saved.digest() && !uses.empty())
    return fail(ErrorCode::already_exists,
                "the schema {} is another one here than in the backup, so the present records that name it would be "
                "misread: restore into another cluster, or else delete the subject {} permanently first",
                id, uses[0].place.subject);
  return put_schema(id, saved);
}

proto::Command Draft::command() const {
  proto::Command command;
  command.set_revision(revision_);
  for (const auto& [key, value] : changes_) {
    proto::Pair& pair = *command.add_changes();
    pair.set_key(key);
    if (value) pair.set_value(*value);
  }
  if (changes_.empty()) return command;
  proto::Pair& totals = *command.add_changes();
  totals.set_key(Bytes(totals_key));
  totals.set_value(totals_.SerializeAsString());
  return command;
}

Status apply_command(BytesView bytes, OrderedMap& map) {
  TRY(const proto::Command command, parsed_message<proto::Command>(Bytes(bytes)));
  TRY(const uint64_t revision, revision_of(map));
  if (command.revision() != revision) return fail(ErrorCode::wrong_epoch, "the schemas have changed meanwhile");
  std::vector<OrderedMap::Change> changes;
  for (const proto::Pair& pair : command.changes())
    changes.push_back({.key = pair.key(), .value = pair.has_value() ? std::optional(pair.value()) : std::nullopt});
  changes.push_back({.key = Bytes(revision_key), .value = Bytes()});
  ByteWriter(*changes.back().value).varint(revision + 1);
  return map.apply(changes);
}

}  // namespace asterism::log::registry
