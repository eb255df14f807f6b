#include "services/content/repository/keys.h"

#include "engine/base/utf8.h"
#include "front/service/secret_random.h"
#include "services/content/repository/holdings.h"

namespace asterism::content {

namespace {

constexpr std::string_view self_key = "self";

Status check_key_name(std::string_view name) {
  if (name == self_key) return fail(ErrorCode::invalid_argument, "cannot create, rename or remove the key 'self'");
  if (name.empty() || name.size() > SigningKey::name_bytes_max || !is_utf8(name))
    return fail(ErrorCode::invalid_argument, "a key's name has 1 to {} bytes of UTF-8", SigningKey::name_bytes_max);
  return {};
}

proto::Key new_key(Store& store, std::string name, std::string owner, Bytes seed) {
  if (seed.empty()) seed = SecretRandom(store.context()).bytes(PrivateKey::seed_bytes);
  proto::Key key;
  key.set_name(std::move(name));
  key.set_owner(std::move(owner));
  key.set_id(PeerId::of(PrivateKey(seed).public_key()).bytes());
  key.set_seed(std::move(seed));
  return key;
}

/// Yields the key that has the name afterwards.
Task<Result<proto::Key>> set_key(Store& store, proto::Key key, std::string removes = {}, bool replaces = false) {
  proto::Command command;
  *command.mutable_set_key()->mutable_key() = std::move(key);
  command.mutable_set_key()->set_removes(std::move(removes));
  command.mutable_set_key()->set_replaces(replaces);
  CO_TRY(const proto::Outcome outcome, co_await store.propose(std::move(command)));
  co_return outcome.key();
}

Task<Result<proto::Key>> key_named(Store& store, std::string name) {
  proto::Key key;
  CO_TRY(const bool exists, co_await store.read(key_of(KeyKind::signing_key, name), key));
  if (!exists || name.empty()) co_return fail(ErrorCode::not_found, "no key named {} was found", to_utf8(name));
  co_return key;
}

}  // namespace

Result<SigningKey> describe_key(const proto::Key& key) {
  TRY(PeerId id, PeerId::decode(key.id()));
  return SigningKey{.name = key.name(), .id = std::move(id), .owner = key.owner()};
}

Task<Result<proto::Key>> key_made_once(Store& store, std::string name, std::string owner) {
  proto::Key key;
  CO_TRY(const bool exists, co_await store.read(key_of(KeyKind::signing_key, name), key));
  if (exists) co_return key;
  co_return co_await set_key(store, new_key(store, std::move(name), std::move(owner), {}));
}

Task<Result<std::vector<SigningKey>>> list_keys(Store& store) {
  std::vector<SigningKey> keys;
  for (Bytes from(1, '\0');;) {
    CO_TRY(const Pairs pairs, co_await store.list(KeyKind::signing_key, from, page_items_max));
    for (const auto& [name, record] : pairs) {
      proto::Key key;
      CO_TRY_STATUS(parse_into(record, key));
      CO_TRY(SigningKey described, describe_key(key));
      keys.insert(name == self_key ? keys.begin() : keys.end(), std::move(described));
    }
    if (pairs.size() < page_items_max) co_return keys;
    from = pairs.back().first + '\0';
  }
}

Task<Result<proto::Key>> find_key(Store& store, std::string name) {
  if (name == self_key) co_return co_await key_made_once(store, std::move(name));
  Result<proto::Key> named = co_await key_named(store, name);
  const Result<PeerId> id = PeerId::parse(name);
  if (named || named.error().code != ErrorCode::not_found || !id) co_return named;
  CO_TRY(const std::vector<SigningKey> keys, co_await list_keys(store));
  const auto found = std::ranges::find(keys, *id, &SigningKey::id);
  if (found == keys.end()) co_return named;
  co_return co_await key_named(store, found->name);
}

Task<Result<SigningKey>> generate_key(Store& store, Caller caller, std::string name, Bytes seed) {
  CO_TRY_STATUS(check_key_name(name));
  CO_TRY_STATUS(caller.check_name(Permission::create, name));
  if (!seed.empty() && seed.size() != PrivateKey::seed_bytes)
    co_return fail(ErrorCode::invalid_argument, "the seed of an Ed25519 key has {} bytes", PrivateKey::seed_bytes);
  const proto::Key made = new_key(store, name, caller.owner(), std::move(seed));
  CO_TRY(const proto::Key stored, co_await set_key(store, made));
  if (stored.seed() != made.seed())
    co_return fail(ErrorCode::already_exists, "key with name '{}' already exists", name);
  co_return describe_key(stored);
}

Task<Result<SigningKey>> remove_key(Store& store, Caller caller, std::string name) {
  CO_TRY_STATUS(check_key_name(name));
  CO_TRY(const proto::Key key, co_await key_named(store, name));
  CO_TRY_STATUS(caller.check_name(Permission::drop, name, key.owner()));
  CO_TRY_STATUS(co_await set_key(store, {}, name));
  co_return describe_key(key);
}

Task<Result<SigningKey>> rename_key(Store& store, Caller caller, std::string name, std::string to, bool replaces) {
  CO_TRY_STATUS(check_key_name(name));
  CO_TRY_STATUS(check_key_name(to));
  CO_TRY(proto::Key key, co_await key_named(store, name));
  CO_TRY_STATUS(caller.check_name(Permission::drop, name, key.owner()));
  CO_TRY_STATUS(caller.check_name(Permission::create, to));
  const Result<proto::Key> replaced = co_await key_named(store, to);
  if (!replaced && replaced.error().code != ErrorCode::not_found) co_return fail(replaced.error());
  if (replaced && replaces) CO_TRY_STATUS(caller.check_name(Permission::drop, to, replaced->owner()));
  key.set_name(to);
  CO_TRY(const proto::Key stored, co_await set_key(store, key, name, replaces && replaced));
  if (stored.seed() != key.seed()) co_return fail(ErrorCode::already_exists, "key with name '{}' already exists", to);
  co_return describe_key(stored);
}

}  // namespace asterism::content
