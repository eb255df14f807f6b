#include "services/content/repository/names.h"

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "services/content/repository/versions.h"
#include "services/content/settings.h"
#include "services/content/unixfs/content_path.h"

namespace asterism::content {

namespace {

constexpr std::string_view ipns_prefix = "/ipns/";
constexpr Duration signed_anew_after = std::chrono::hours(4);
/// So that a record with a tiny lifetime is not written again for each reader.
constexpr Duration renewed_lifetime_min = 1min;

/// Of a record that the cluster has signed, as it was at that time.
Duration lifetime_of(const proto::Name& name, const IpnsRecord& record) {
  return std::min(record.valid_until.us - name.signed_us(), Publication().lifetime / 1us) * 1us;
}

void touch_target(const proto::Name& name, proto::Write& write) {
  const Result<IpnsRecord> record = decode_record(name.record());
  const Result<ContentPath> path = ContentPath::parse(record ? record->value : "");
  if (path) write.add_touches(path->root.hash.bytes());
}

/// False if the name has another record by now.
Task<Result<bool>> apply_naming(Store& store, proto::Naming naming) {
  proto::Command command;
  touch_target(naming.name(), *command.mutable_write());
  *command.mutable_write()->mutable_update()->mutable_naming() = std::move(naming);
  CO_TRY(const proto::Outcome outcome, co_await store.propose(std::move(command)));
  co_return !outcome.is_conflict();
}

/// As apply_naming(), for a record that no commit has made: the key's history stays.
Task<Result<bool>> replace_record(Store& store, proto::Name present, proto::Naming naming) {
  // A commit of an earlier release has stored no head, only its record.
  const bool may_be_of_commit = !present.has_head() && present.signed_us() != 0;
  const std::optional<Cid> committed = may_be_of_commit ? latest_version(present) : std::nullopt;
  naming.mutable_name()->set_head(committed ? committed->bytes() : present.head());
  co_return co_await apply_naming(store, std::move(naming));
}

Task<Result<proto::Name>> sign_anew(Store& store, PeerId name, proto::Name present) {
  CO_TRY(const proto::Key key, co_await find_key(store, name.text()));
  CO_TRY(IpnsRecord record, decode_record(present.record()));
  const WallTime now = store.context().clock.wall_now();
  const Duration lifetime = std::max(lifetime_of(present, record), renewed_lifetime_min);
  record.valid_until = std::max(record.valid_until, WallTime{now.us + lifetime / 1us});
  proto::Naming naming;
  naming.set_id(name.bytes());
  naming.set_replaces(present.record());
  *naming.mutable_name() = present;
  naming.mutable_name()->set_record(sign_record(PrivateKey(key.seed()), record));
  naming.mutable_name()->set_signed_us(now.us);
  CO_TRY_STATUS(co_await apply_naming(store, naming));
  co_return naming.name();
}

/// One step: the path for the name alone.
Task<Result<ResolvedName>> resolve_once(Repository& repository, std::string name, Reach reach) {
  const Result<PeerId> id = PeerId::parse(name);
  if (!id && !name.contains('.')) co_return fail(ErrorCode::invalid_argument, "{}", id.error().message);
  if (!id) {
    std::optional<std::string> path = find_dnslink(repository, name);
    if (path) co_return ResolvedName{.path = std::move(*path)};
    co_return fail(ErrorCode::not_found, "could not resolve name {}: the setting ipfs_dnslinks lacks it",
                   to_utf8(name));
  }
  CO_TRY(const Bytes bytes, co_await find_record(repository, *id, reach));
  CO_TRY(IpnsRecord record, decode_record(bytes));
  const int64_t left_us = std::max<int64_t>(record.valid_until.us - repository.context.clock.wall_now().us, 0);
  co_return ResolvedName{.path = std::move(record.value), .ttl = std::min(record.ttl / 1us, left_us) * 1us};
}

}  // namespace

Task<Result<proto::Name>> stored_name(Store& store, PeerId name) {
  proto::Name stored;
  CO_TRY_STATUS(co_await store.read(key_of(KeyKind::name, name.bytes()), stored));
  // The record was signed elsewhere, or there is none.
  if (stored.signed_us() == 0) co_return stored;
  CO_TRY(const IpnsRecord record, decode_record(stored.record()));
  const int64_t age_us = store.context().clock.wall_now().us - stored.signed_us();
  if (age_us < std::min(signed_anew_after, lifetime_of(stored, record) / 2) / 1us) co_return stored;
  // Without its key, or with full disks, the record lives as long as it says.
  co_return (co_await sign_anew(store, std::move(name), stored)).value_or(stored);
}

Result<proto::Naming> next_naming(const proto::Key& key, const proto::Name& present, const Publication& publication,
                                  WallTime now) {
  if (!publication.value.starts_with("/ipfs/") && !publication.value.starts_with(ipns_prefix))
    return fail(ErrorCode::invalid_argument, "a name leads to a path that begins with /ipfs/ or /ipns/");
  if (publication.lifetime <= 0s || publication.ttl < 0s)
    return fail(ErrorCode::invalid_argument, "a record's lifetime is positive, and its TTL is not negative");
  IpnsRecord record{.value = publication.value,
                    .sequence = publication.sequence.value_or(0),
                    .valid_until = {now.us + publication.lifetime / 1us},
                    .ttl = publication.ttl};
  if (!present.record().empty()) {
    TRY(const IpnsRecord before, decode_record(present.record()));
    record.sequence = publication.sequence.value_or(before.sequence + 1);
    if (record.sequence <= before.sequence)
      return fail(ErrorCode::invalid_argument, "the sequence number must be greater than the present {}",
                  before.sequence);
  }
  proto::Naming naming;
  naming.set_id(key.id());
  naming.set_replaces(present.record());
  naming.mutable_name()->set_record(sign_record(PrivateKey(key.seed()), record));
  naming.mutable_name()->set_signed_us(now.us);
  if (naming.name().record().size() > IpnsRecord::bytes_max)
    return fail(ErrorCode::too_large, "the path is too long: an IPNS record has at most 10 KiB, and holds it twice");
  return naming;
}

void announce(Repository& repository, const proto::Naming& naming) {
  const Result<PeerId> name = PeerId::decode(naming.id());
  if (!name) return;
  repository.store.run([](ClusterPeers& peers, PeerId id, Bytes record) -> Task<void> {
    co_await peers.gather();
    (void)co_await peers.local().put_record(std::move(id), std::move(record));  // peers can also ask for it
  }(repository.peers, *name, naming.name().record()));
}

Task<Result<PeerId>> publish(Repository& repository, Caller caller, Publication publication) {
  CO_TRY(const proto::Key key, co_await find_key(repository.store, publication.key));
  CO_TRY_STATUS(caller.check_name(Permission::write, key.name(), key.owner()));
  CO_TRY(const PeerId name, PeerId::decode(key.id()));
  while (true) {
    CO_TRY(const proto::Name present, co_await stored_name(repository.store, name));
    CO_TRY(const proto::Naming naming, next_naming(key, present, publication, repository.context.clock.wall_now()));
    CO_TRY(const bool is_applied, co_await replace_record(repository.store, present, naming));
    if (!is_applied) continue;
    announce(repository, naming);
    co_return name;
  }
}

Task<Status> put_record(Repository& repository, Caller caller, PeerId name, Bytes record) {
  CO_TRY_STATUS(caller.check_name(Permission::write, ""));
  CO_TRY(const IpnsRecord offered, verify_record(name, record, repository.context.clock.wall_now()));
  proto::Naming naming;
  naming.set_id(name.bytes());
  naming.mutable_name()->set_record(record);
  while (true) {
    CO_TRY(const proto::Name present, co_await stored_name(repository.store, name));
    if (present.record() == record) co_return Status();
    const Result<IpnsRecord> before = decode_record(present.record());
    if (before && std::tie(before->sequence, before->valid_until) > std::tie(offered.sequence, offered.valid_until))
      co_return fail(ErrorCode::invalid_argument, "can't replace a newer value with an older value");
    naming.set_replaces(present.record());
    CO_TRY(const bool is_applied, co_await replace_record(repository.store, present, naming));
    if (!is_applied) continue;
    announce(repository, naming);
    co_return Status();
  }
}

Task<Result<Bytes>> find_record(Repository& repository, PeerId name, Reach reach) {
  CO_TRY(const proto::Name stored, co_await stored_name(repository.store, name));
  Result<IpnsRecord> own = decode_record(stored.record());  // it was verified when it was stored
  const bool is_valid = own && own->valid_until > repository.context.clock.wall_now();
  if (reach == Reach::peers && (!is_valid || stored.signed_us() == 0)) {
    co_await repository.peers.gather();
    const Result<Bytes> found = co_await repository.peers.local().get_record(name);
    const Result<IpnsRecord> other = decode_record(found.value_or(""));
    if (other && (!is_valid || other->sequence > own->sequence)) co_return found;
  }
  if (is_valid) co_return stored.record();
  co_return fail(ErrorCode::not_found, "could not resolve name {}{}", name.cid().text(Multibase::base36),
                 own ? ": its record has expired" : "");
}

Task<Status> touch_named(Store& store) {
  constexpr uint32_t names_at_once = 100;  // a record has up to 10 KiB
  CO_TRY(const std::vector<SigningKey> keys, co_await list_keys(store));
  std::set<Bytes> own;
  for (const SigningKey& key : keys) own.insert(key.id.bytes());
  for (Bytes from;;) {
    CO_TRY(const Pairs names, co_await store.list(KeyKind::name, from, names_at_once));
    if (names.empty()) co_return Status();
    proto::Command command;
    for (const auto& [id, value] : names) {
      proto::Name name;
      CO_TRY_STATUS(parse_into(value, name));
      const Result<IpnsRecord> record = decode_record(name.record());
      const bool is_valid = record && record->valid_until > store.context().clock.wall_now();
      if (is_valid || own.contains(id)) touch_target(name, *command.mutable_write());
    }
    if (command.has_write()) CO_TRY_STATUS(co_await store.propose(std::move(command)));
    from = names.back().first + '\0';
  }
}

std::optional<std::string> find_dnslink(const Repository& repository, std::string_view host) {
  const auto links = parse_dnslinks(repository.context.settings.text(ipfs_dnslinks));
  if (host.ends_with('.')) host.remove_suffix(1);
  if (!links || !links->contains(folded(host))) return std::nullopt;
  return links->at(folded(host));
}

Task<Result<ResolvedName>> resolve_name(Repository& repository, std::string path, Reach reach, size_t steps) {
  ResolvedName resolved{.path = std::move(path)};
  for (size_t step = 0; step < steps && resolved.path.starts_with(ipns_prefix); ++step) {
    const size_t end = std::min(resolved.path.find('/', ipns_prefix.size()), resolved.path.size());
    const std::string name = resolved.path.substr(ipns_prefix.size(), end - ipns_prefix.size());
    CO_TRY(ResolvedName next, co_await resolve_once(repository, name, reach));
    if (next.path.ends_with('/') && end < resolved.path.size()) next.path.pop_back();
    resolved.path = next.path + resolved.path.substr(end);
    if (next.ttl) resolved.ttl = std::min(*next.ttl, resolved.ttl.value_or(*next.ttl));
  }
  if (steps >= name_steps_max && resolved.path.starts_with(ipns_prefix))
    co_return fail(ErrorCode::invalid_argument, "could not resolve name (recursion limit exceeded)");
  co_return resolved;
}

}  // namespace asterism::content
