#include "services/content/repository/backup.h"

#include "services/content/identity/ipns_record.h"
#include "services/content/ipld/links.h"
#include "services/content/ipld/walk_state.h"
#include "services/content/repository/request_blocks.h"
#include "services/content/repository/versions.h"

namespace asterism::content {

namespace {

constexpr std::string_view saved_key = "keys/", saved_name = "names/", saved_pin = "pins/";

/// The first key of the kind behind `after`, without the kind.
Result<std::optional<Pairs::value_type>> pair_after(const FrozenMap& map, KeyKind kind, const Bytes& after) {
  std::optional<Pairs::value_type> pair;
  TRY_STATUS(map.scan(key_of(kind, after + '\0'), after_prefix(key_of(kind)), [&](BytesView key, BytesView value) {
    pair.emplace(key.substr(1), value);
    return false;
  }));
  TRY_STATUS(map.status());
  return pair;
}

/// A block that is missing was unpinned and collected meanwhile: the error has the service saved again.
Task<Status> save_blocks(Store& store, proto::Pin pin, VisitedBlocks& saved, BackupWriter& out) {
  BlockReader reader(store);
  WalkStack<Cid> ahead;
  CO_TRY(Cid root, Cid::decode(pin.cid()));
  CO_TRY_STATUS(ahead.push({std::move(root)}));
  const uint32_t reach = pin.is_direct() ? 0 : 1;
  while (!ahead.empty()) {
    const Cid cid = ahead.pop();
    const Result<VisitedBlocks::Visit> visit = saved.visit(cid, reach);
    if (!visit) saved = VisitedBlocks();  // some blocks are then saved again
    if (visit == VisitedBlocks::Visit::repeated) continue;
    CO_TRY(const Bytes bytes, co_await reader.get(cid));
    CO_TRY_STATUS(co_await out.add({}, cid.bytes() + bytes));
    if (pin.is_direct()) break;
    CO_TRY(std::vector<Cid> children, links_of(cid.codec, bytes));
    std::erase_if(children, [&](const Cid& child) { return saved.covers(child, reach); });
    reader.expect(children);
    CO_TRY_STATUS(ahead.push(std::move(children)));
  }
  co_return Status();
}

Task<Status> check_saved_key(Store& store, proto::Key key) {
  proto::Key present;
  CO_TRY(const bool exists, co_await store.read(key_of(KeyKind::signing_key, key.name()), present));
  if (exists && present.seed() != key.seed()) co_return exists_already("the IPNS key " + key.name());
  co_return Status();
}

Task<Status> restore_key(Store& store, Bytes head, bool replaces) {
  proto::Command command;
  CO_TRY_STATUS(parse_into(head, *command.mutable_set_key()->mutable_key()));
  if (!replaces) CO_TRY_STATUS(co_await check_saved_key(store, command.set_key().key()));
  command.mutable_set_key()->set_replaces(true);
  CO_TRY_STATUS(co_await store.propose(std::move(command)));
  co_return Status();
}

/// Whether the name's history was unpinned and collected.
Task<bool> has_lost_history(Store& store, proto::Name name) {
  const std::optional<Cid> latest = latest_version(name);
  if (!latest) co_return false;
  const Result<Bytes> block = co_await BlockReader(store).get(*latest);
  co_return !block && block.error().code == ErrorCode::not_found;
}

/// A newer record stays, since peers would not take the older one. So does a newer history, unless it is gone.
Task<Status> restore_name(Store& store, BackupRecord head, BackupReader& in) {
  proto::Command command;
  proto::Naming& naming = *command.mutable_write()->mutable_update()->mutable_naming();
  if (!from_hex(head.item.substr(saved_name.size()), *naming.mutable_id()))
    co_return fail(ErrorCode::corrupt, "the backup has a malformed item {}", head.item);
  CO_TRY_STATUS(parse_into(head.value, *naming.mutable_name()));
  CO_TRY(const IpnsRecord saved, decode_record(naming.name().record()));
  proto::Name present;
  CO_TRY_STATUS(co_await store.read(key_of(KeyKind::name, naming.id()), present));
  const Result<IpnsRecord> now = decode_record(present.record());
  if (now && now->sequence > saved.sequence) {
    in.note(fmt::format("an IPNS name keeps its newer path {}; in the backup it has {}", now->value, saved.value));
    const std::optional<Cid> saved_head = latest_version(naming.name());
    if (!saved_head || !co_await has_lost_history(store, present)) co_return Status();
    *naming.mutable_name() = present;
    naming.mutable_name()->set_head(saved_head->bytes());
  }
  naming.set_replaces(present.record());
  CO_TRY_STATUS(co_await store.propose(std::move(command)));
  co_return Status();
}

Task<Status> restore_pin(Repository& repository, Bytes head, BackupReader& in) {
  proto::Update update;
  CO_TRY_STATUS(parse_into(head, *update.add_pins()));
  RequestBlocks blocks(repository, Reach::cluster);
  while (true) {
    CO_TRY(const std::optional<Bytes> record, co_await in.next_content());
    if (!record) break;
    ByteReader reader(*record);
    Cid cid = Cid::read(reader);
    if (reader.failed()) co_return fail(ErrorCode::corrupt, "a block in the backup has a malformed CID");
    CO_TRY_STATUS(cid.hash.verify(reader.rest()));
    CO_TRY_STATUS(co_await blocks.put({.cid = std::move(cid), .bytes = Bytes(reader.rest())}));
  }
  CO_TRY_STATUS(co_await blocks.finish_with(std::move(update)));
  co_return Status();
}

}  // namespace

Task<BackupPlan> ContentBackup::plan(Instant deadline) {
  BackupPlan plan;
  co_await plan_at_leader(repository_.context.member, repository_.store.group().id(), "pins", "all pins", deadline,
                          plan);
  co_return plan;
}

Task<Status> ContentBackup::save(std::string, BackupWriter& out) {
  CO_TRY(const std::unique_ptr<FrozenMap> map, co_await repository_.store.group().freeze());
  VisitedBlocks saved;
  for (const KeyKind kind : {KeyKind::signing_key, KeyKind::pin, KeyKind::name}) {
    // The key with the empty name is left out: another cluster's nodes get other ids.
    for (Bytes after;;) {
      CO_TRY(const auto pair, pair_after(*map, kind, after));
      if (!pair) break;
      after = pair->first;
      const std::string_view prefix = kind == KeyKind::pin ? saved_pin : kind == KeyKind::name ? saved_name : saved_key;
      CO_TRY_STATUS(
          co_await out.add(std::string(prefix) + (kind == KeyKind::signing_key ? after : to_hex(after)), pair->second));
      if (kind != KeyKind::pin) continue;
      proto::Pin pin;
      CO_TRY_STATUS(parse_into(pair->second, pin));
      CO_TRY_STATUS(co_await save_blocks(repository_.store, std::move(pin), saved, out));
    }
  }
  co_return Status();
}

Task<Status> ContentBackup::check(RestoreOrder, BackupReader& heads) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    if (!head->item.starts_with(saved_key)) continue;
    proto::Key key;
    CO_TRY_STATUS(parse_into(head->value, key));
    CO_TRY_STATUS(co_await check_saved_key(repository_.store, std::move(key)));
  }
}

Task<Status> ContentBackup::restore(RestoreOrder order, BackupReader& in) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return Status();
    if (head->item.starts_with(saved_key)) {
      CO_TRY_STATUS(co_await restore_key(repository_.store, head->value, order.replace));
    } else if (head->item.starts_with(saved_name)) {
      CO_TRY_STATUS(co_await restore_name(repository_.store, *head, in));
    } else if (head->item.starts_with(saved_pin)) {
      CO_TRY_STATUS(co_await restore_pin(repository_, head->value, in));
    } else {
      co_return fail(ErrorCode::corrupt, "the backup has an unknown item {}", head->item);
    }
  }
}

}  // namespace asterism::content
