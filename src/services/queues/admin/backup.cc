#include "services/queues/admin/backup.h"

#include "engine/base/hash.h"
#include "services/queues/admin/feeds.h"

namespace asterism::queues {

namespace {

/// No queue has this name. The content of the item is a VhostSnapshot for each virtual host.
constexpr std::string_view topology_item = "amq.exchanges";

/// "orders", or "orders@shop" in the virtual host shop.
std::string item_of(const proto::QueueName& queue) {
  const auto escaped = [](BytesView name) {
    std::string text;
    for (const char c : name) {
      const bool is_special = c == '%' || c == '/' || c == '@' || static_cast<uint8_t>(c) < ' ';
      text += is_special ? percent_encode({&c, 1}) : std::string(1, c);
    }
    return text;
  };
  return escaped(queue.name()) + (queue.vhost() == Topology::default_vhost ? "" : "@" + escaped(queue.vhost()));
}

/// Of a head. A renamed queue has the name of the item.
Result<proto::Definition> definition_in(const BackupRecord& head, const RestoreOrder& order) {
  TRY(auto definition, parsed<proto::Definition>(head.value));
  if (!order.is_renamed) return definition;
  const size_t at = head.item.find('@');
  TRY(const Bytes name, percent_decode(head.item.substr(0, at), false));
  TRY(const Bytes vhost,
      at == Bytes::npos ? Bytes(Topology::default_vhost) : percent_decode(head.item.substr(at + 1), false));
  if (name.empty() || name.size() > name_bytes_max || name.starts_with("amq."))
    return fail(ErrorCode::invalid_argument, "the name of a queue has 1 to {} bytes, and does not begin with amq.",
                name_bytes_max);
  *definition.mutable_queue() = queue_name(vhost, name);
  return definition;
}

std::string words_for(const proto::QueueName& queue) { return "queue " + item_of(queue); }

/// For RestoreOrder::put_to_rest. No virtual host has a zero byte in its name.
std::string resting_name(const proto::QueueName& queue) { return queue.vhost() + '\0' + queue.name(); }

/// Any message that enters or leaves the queue changes one of these.
auto progress_of(const proto::QueueInfo& queue) {
  return std::tuple(key::name(queue.definition().queue()), queue.definition().queue().id(), queue.state().published(),
                    queue.state().acknowledged());
}

/// An exclusive queue ends with its connection.
bool is_exclusive(const proto::QueueInfo& queue) { return queue.definition().owner() != 0; }

void lacks_local_queue(const proto::QueueName& queue, BackupWriter& out) {
  out.lacks(words_for(queue) + " is local to a node that is down");
}

Task<Status> save_head(proto::Definition definition, BackupWriter& out) {
  definition.mutable_queue()->clear_id();
  co_return co_await out.add(item_of(definition.queue()), definition.SerializeAsString());
}

Task<Status> save_topology(std::vector<Bytes> hosts, BackupWriter& out) {
  CO_TRY_STATUS(co_await out.add(topology_item, ""));
  for (const Bytes& host : hosts) CO_TRY_STATUS(co_await out.add({}, host));
  co_return Status();
}

/// The messages that an interrupted restore has left in a queue, in 8 bytes and a bit each.
class LeftMessages {
 public:
  /// All calls come before the first take().
  void add(const Message& message) { hashes_.push_back(hash_of(message)); }

  /// Whether an equal message is there that no earlier call has taken.
  bool take(const Message& message) {
    if (taken_.size() < hashes_.size()) std::ranges::sort(hashes_);
    taken_.resize(hashes_.size());
    const auto equal = std::ranges::equal_range(hashes_, hash_of(message));
    const auto last = taken_.begin() + (equal.end() - hashes_.begin());
    const auto free = std::partition_point(last - std::ssize(equal), last, std::identity());
    if (free != last) *free = true;
    return free != last;
  }

 private:
  static uint64_t hash_of(const Message& message) {
    return xxh3(message.body, xxh3(message.properties, message.large_body_bytes));
  }

  std::vector<uint64_t> hashes_;
  std::vector<bool> taken_;
};

/// The pieces of a large body follow their message.
Task<Status> save_message(Broker& broker, uint32_t group, BytesView message, BackupWriter& out) {
  LargeBodyReader reader(broker);
  const Result<Buffer> large_body = co_await reader.read(group, message);
  if (!large_body && large_body.error().code == ErrorCode::not_found) co_return Status();  // it was consumed meanwhile
  CO_TRY_STATUS(large_body);
  CO_TRY_STATUS(co_await out.add({}, message));
  for (size_t saved = 0; saved < large_body->size(); saved += body_piece_bytes)
    CO_TRY_STATUS(co_await out.add({}, large_body->view().substr(saved, body_piece_bytes)));
  co_return Status();
}

Task<Result<Bytes>> saved_large_body(const Message& message, BackupReader& in) {
  Bytes body;
  body.reserve(message.large_body_bytes);
  while (body.size() < message.large_body_bytes) {
    CO_TRY(const std::optional<Bytes> piece, co_await in.next_content());
    if (!piece || body.size() + piece->size() > message.large_body_bytes)
      co_return fail(ErrorCode::corrupt, "the backup lacks the body of a large message");
    body += *piece;
  }
  co_return body;
}

}  // namespace

Task<BackupPlan> QueueBackup::plan(Instant deadline) {
  BackupPlan leaders;
  for (const uint32_t group : broker_.groups.known())
    if (broker_.groups.check_home(group))
      co_await plan_at_leader(broker_.context.member, broker_.groups.id(group), "queues", "the queues", deadline,
                              leaders);
  if (!leaders.lacking.empty()) co_return BackupPlan{.lacking = std::move(leaders.lacking)};
  if (leaders.parts.empty() && !admin_.topology().was_changed()) co_return BackupPlan();
  co_return BackupPlan{.parts = {{.name = "queues", .node = broker_.context.self}}};
}

Task<Status> QueueBackup::save(std::string, BackupWriter& out) {
  if (!co_await broker_.context.member.wait_for_level(backup_cut_feature_level)) co_return co_await save_unheld(out);
  BackupCut cut(broker_);
  Status saved = co_await cut.take();
  if (saved) saved = co_await save_cut(cut, out);
  co_await cut.drop();
  co_return saved;
}

Task<Status> QueueBackup::save_cut(BackupCut& cut, BackupWriter& out) {
  for (const proto::QueueName& queue : cut.unreached()) lacks_local_queue(queue, out);
  CO_TRY(const auto queues, co_await cut.list());
  std::set<Bytes> names;
  for (const auto& [name, queue] : queues) names.insert(name);
  std::vector<Bytes> hosts = encode_topology(names);
  const auto save_in_group = [&](uint32_t group, BytesView encoded) -> Task<Status> {
    if (is_behind_its_view(encoded, out.hints())) co_return Status();
    CO_TRY_STATUS(co_await out.add({}, encoded));
    CO_TRY(const Message message, Message::decode(encoded));
    for (uint32_t index = 0; index * body_piece_bytes < message.large_body_bytes; ++index) {
      CO_TRY(const Bytes piece, co_await cut.read_piece(group, message.large_body_id, index));
      CO_TRY_STATUS(co_await out.add({}, piece));
    }
    co_return Status();
  };
  for (const auto& [name, queue] : queues) {
    CO_TRY_STATUS(co_await save_head(queue.definition, out));
    CO_TRY_STATUS(co_await cut.read(queue, save_in_group));
  }
  co_return co_await save_topology(std::move(hosts), out);
}

/// Below backup_cut_feature_level the queues are read one after the other. That misses a message which moves into a
/// queue that is already saved, so the backup is complete only if no message has moved.
Task<Status> QueueBackup::save_unheld(BackupWriter& out) {
  CO_TRY(auto queues, co_await admin_.queues(""));
  std::erase_if(queues, is_exclusive);
  std::set<Bytes> names;
  for (const proto::QueueInfo& each : queues) {
    const proto::QueueName& name = each.definition().queue();
    if (each.is_down()) {
      lacks_local_queue(name, out);
      continue;
    }
    CO_TRY_STATUS(co_await save_head(each.definition(), out));
    const uint32_t group = broker_.groups.group_of(name);
    const auto save = [&](BytesView message) {
      return is_behind_its_view(message, out.hints()) ? finished(Status()) : save_message(broker_, group, message, out);
    };
    CO_TRY_STATUS(co_await browse(name, save));
    names.insert(key::name(name));
  }
  CO_TRY(const bool is_complete, co_await has_stood_still(queues));
  if (!is_complete)
    out.lacks(fmt::format(
        "queues: messages have moved during the backup, and some may be missing. Below feature level {} the queues "
        "cannot be saved as of one moment: upgrade all nodes, or stop the clients of the queues",
        backup_cut_feature_level));
  co_return co_await save_topology(encode_topology(names), out);
}

/// Whether no message has entered or left a queue since `before` was listed, and none is on its way to a queue.
Task<Result<bool>> QueueBackup::has_stood_still(const std::vector<proto::QueueInfo>& before) {
  const Instant deadline = broker_.context.executor.now() + request_limit;
  CO_TRY(std::vector<uint32_t> groups, co_await broker_.groups.existing(deadline));
  std::ranges::sort(groups);
  proto::Question question;
  question.set_head(true);
  for (const uint32_t group : groups) {
    CO_TRY(const proto::Answer answer, co_await broker_.groups.ask(group, question));
    if (answer.head().first_errand() < answer.head().errands_end()) co_return false;
  }
  CO_TRY_STATUS(co_await broker_.groups.await_hand_overs(groups, deadline));
  CO_TRY(auto after, co_await admin_.queues(""));
  std::erase_if(after, is_exclusive);
  const auto has_staged = [](const proto::QueueInfo& queue) { return queue.state().reserved() > 0; };
  co_return std::ranges::equal(before, after, {}, progress_of, progress_of) && std::ranges::none_of(after, has_staged);
}

/// A VhostSnapshot for each virtual host. It has the bindings of the queues whose key::name is given.
std::vector<Bytes> QueueBackup::encode_topology(const std::set<Bytes>& saved_queues) const {
  std::vector<Bytes> hosts;
  for (const auto& [name, host] : admin_.topology().vhosts()) {
    proto::VhostSnapshot snapshot;
    snapshot.set_name(name);
    snapshot.set_default_queue_type(host.default_queue_type);
    snapshot.set_is_protected(host.is_protected);
    for (const auto& [each, exchange] : host.exchanges) *snapshot.add_exchanges() = exchange.definition;
    for (const Binding& binding : host.bindings)
      if (binding.to_exchange || saved_queues.contains(key::name(queue_name(name, binding.destination))))
        (*snapshot.add_bindings() = binding.to_proto()).clear_queue_id();
    for (const auto& [each, policy] : host.policies) *snapshot.add_policies() = policy.stored;
    for (const auto& [each, patterns] : host.role_patterns) *snapshot.add_role_patterns() = patterns.stored;
    hosts.push_back(snapshot.SerializeAsString());
  }
  return hosts;
}

/// The messages that have arrived before it began, so that it ends while publishers go on.
Task<Status> QueueBackup::browse(proto::QueueName name, std::function<Task<Status>(BytesView)> visit) {
  proto::Question question;
  *question.mutable_queue() = name;
  question.mutable_browse()->set_with_delayed(true);
  while (true) {
    auto answer = co_await broker_.groups.wait(broker_.groups.group_of(name), question, key::state(name.id()));
    if (!answer && answer.error().code == ErrorCode::not_found) co_return Status();  // it was deleted meanwhile
    CO_TRY(const std::optional<proto::Answer> page, std::move(answer));
    if (!page) continue;
    for (const Bytes& message : page->messages()) CO_TRY_STATUS(co_await visit(message));
    if (!page->has_rest()) co_return Status();
    *question.mutable_browse() = page->rest();
  }
}

Task<Status> QueueBackup::check(RestoreOrder order, BackupReader& heads) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    if (head->item == topology_item && !order.is_renamed) continue;
    CO_TRY(const auto definition, definition_in(*head, order));
    const auto existing = co_await broker_.groups.describe(definition.queue());
    if (existing) co_return exists_already(words_for(definition.queue()));
    if (existing.error().code != ErrorCode::not_found) co_return fail(existing.error());
  }
}

Task<Status> QueueBackup::restore(RestoreOrder order, BackupReader& in) {
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
    if (!head) co_return Status();
    if (head->item != topology_item || order.is_renamed) {
      CO_TRY(auto definition, definition_in(*head, order));
      CO_TRY_STATUS(co_await restore_queue(std::move(definition), order, in));
      continue;
    }
    while (true) {
      CO_TRY(const std::optional<Bytes> content, co_await in.next_content());
      if (!content) break;
      CO_TRY(auto host, parsed<proto::VhostSnapshot>(*content));
      CO_TRY_STATUS(co_await restore_vhost(std::move(host), order.replace));
    }
  }
}

/// A queue that is replaced keeps its bindings. One that rests is kept, with what publishers have added to it.
Task<Result<proto::QueueName>> QueueBackup::create_queue(proto::Definition definition, const RestoreOrder& order) {
  const bool rests = order.put_to_rest != nullptr;
  const proto::QueueName& name = definition.queue();
  CO_TRY_STATUS(co_await admin_.add_vhost(name.vhost()));
  CO_TRY(const VirtualHost* host, admin_.topology().vhost(name.vhost()));
  std::vector<proto::Binding> bindings;
  for (const Binding* each : host->bindings_to(name.name(), false)) bindings.push_back(each->to_proto());
  Session session = admin_.session_in(name.vhost());
  const auto existing = co_await broker_.groups.describe(name);
  if (!existing && existing.error().code != ErrorCode::not_found) co_return fail(existing.error());
  const bool is_kept = rests && existing && existing->definition().is_resting();
  if (existing && !is_kept && !order.replace) co_return exists_already(words_for(name));
  if (rests) CO_TRY_STATUS(co_await order.put_to_rest(resting_name(name)));
  if (is_kept) co_return existing->definition().queue();
  if (order.replace) CO_TRY_STATUS(co_await session.delete_queue(name.name(), false, false));
  CO_TRY(const proto::QueueInfo made, co_await session.declare_queue({.name = name.name(),
                                                                      .durable = definition.durable(),
                                                                      .auto_delete = definition.auto_delete(),
                                                                      .arguments = definition.arguments(),
                                                                      .is_resting = rests}));
  if (rests && !made.definition().is_resting())
    co_return fail(ErrorCode::already_exists, "a client has declared {} during the restore", words_for(name));
  // A restore that was abandoned a moment ago may have looked for the queue before it existed.
  const Status goes_on = rests ? co_await order.put_to_rest(resting_name(name)) : Status();
  if (!goes_on) {
    CO_TRY_STATUS(co_await wake(resting_name(name), RestoreEnd::abandoned));
    co_return fail(goes_on.error());
  }
  // An auto-delete exchange has gone with the old queue, and comes back with the last item.
  for (proto::Binding& each : bindings)
    if (const Status bound = co_await session.bind(std::move(each));
        !bound && bound.error().code != ErrorCode::not_found)
      co_return fail(bound.error());
  co_return made.definition().queue();
}

/// An interrupted attempt may still be enqueuing through another node. From here on the queue drops its messages.
Task<Status> QueueBackup::claim(proto::QueueName queue, uint64_t restorer) {
  proto::Command command;
  *command.mutable_queue() = std::move(queue);
  command.set_claim(restorer);
  CO_TRY_STATUS(co_await broker_.groups.propose(std::move(command)));
  co_return Status();
}

Task<Status> QueueBackup::restore_queue(proto::Definition definition, const RestoreOrder& order, BackupReader& in) {
  const bool rests = order.put_to_rest != nullptr;
  CO_TRY(const proto::QueueName name, co_await create_queue(std::move(definition), order));
  Session session = admin_.session_in(name.vhost());
  const auto receipt = std::make_shared<Receipt>();
  LeftMessages left;
  const auto note_left = [&left](BytesView encoded) -> Task<Status> {
    CO_TRY(const Message message, Message::decode(encoded));
    if (message.was_delivered) left.add(message);
    co_return Status();
  };
  const uint64_t restorer = rests ? broker_.context.random.next() | 1 : 0;
  if (rests) {
    CO_TRY_STATUS(co_await claim(name, restorer));
    CO_TRY_STATUS(co_await browse(name, note_left));
  }
  const LengthExemption exemption{.restorer = restorer};
  uint64_t saved = 0;
  while (true) {
    CO_TRY(const std::optional<Bytes> content, co_await in.next_content());
    if (!content) break;
    CO_TRY(Message message, Message::decode(*content));
    CO_TRY_STATUS(Properties::decode(message.properties));
    CO_TRY(const Bytes large_body, co_await saved_large_body(message, in));
    ++saved;
    if (left.take(message)) continue;
    message.was_delivered = true;
    message.prepare_move();
    if (session.sender().is_full()) CO_TRY_STATUS(co_await session.sender().make_room());
    if (message.is_large()) {
      CO_TRY_STATUS(co_await session.sender().enqueue_large(name, message.encode(), large_body, receipt, exemption));
    } else {
      session.sender().enqueue(name, message.encode(), receipt, exemption);
    }
  }
  CO_TRY_STATUS(co_await session.sender().drain());
  if (rests) co_return co_await check_restored(name, restorer, saved, in);
  if (receipt->is_refused) in.note(words_for(name) + " has refused the messages beyond its maximal length");
  co_return Status();
}

/// Publishers may have added messages to the resting queue, but no consumer has taken any.
Task<Status> QueueBackup::check_restored(proto::QueueName queue, uint64_t restorer, uint64_t saved, BackupReader& in) {
  CO_TRY(const proto::QueueInfo info, co_await broker_.groups.describe(queue));
  if (info.state().restorer() != restorer)
    co_return fail(ErrorCode::unavailable, "another command has taken over the restore of {}", words_for(queue));
  const uint64_t present = info.state().ready() + count_in(info.state(), proto::Schedule::DELAYED);
  if (present < saved)
    co_return fail(ErrorCode::unavailable, "{} has {} of the backup's {} messages", words_for(queue), present, saved);
  const proto::Policy& policy = info.definition().policy();
  if (saved > 0 && policy.has_message_ttl_ms() && policy.message_ttl_ms() == 0)
    in.note(fmt::format("{} has a time to live of 0: those of its {} messages for which no consumer waits {}",
                        words_for(queue), saved, policy.has_dead_letter_exchange() ? "become dead letters" : "expire"));
  co_return Status();
}

Task<Status> QueueBackup::wake(std::string name, RestoreEnd) {
  const size_t split = name.find('\0');
  proto::Command command;
  *command.mutable_queue() = queue_name(name.substr(0, split), name.substr(split + 1));
  command.set_wake(true);
  const auto woken = co_await broker_.groups.propose(std::move(command));
  if (!woken && woken.error().code != ErrorCode::not_found) co_return fail(woken.error());
  co_return Status();
}

/// Removes the bindings that differ from a saved one only by arguments that route nothing, such as the attributes of
/// a subscription of SNS.
Task<Status> QueueBackup::unbind_changed(const proto::VhostSnapshot& saved) {
  CO_TRY(const VirtualHost* host, admin_.topology().vhost(saved.name()));
  std::vector<proto::Binding> changed;
  for (const proto::Binding& each : saved.bindings()) {
    const Binding wanted = Binding::from(each);
    const auto source = host->exchanges.find(wanted.source);
    if (source == host->exchanges.end() || source->second.type == Exchange::Type::headers) continue;
    for (const Binding* present : host->bindings_to(wanted.destination, wanted.to_exchange))
      if (present->source == wanted.source && present->key == wanted.key && present->arguments != wanted.arguments)
        changed.push_back(present->to_proto());
  }
  Session session = admin_.session_in(saved.name());
  for (proto::Binding& each : changed) CO_TRY_STATUS(co_await session.unbind(std::move(each)));
  co_return Status();
}

Task<Status> QueueBackup::restore_policies(const proto::VhostSnapshot& saved, bool replace) {
  for (const proto::NamedPolicy& policy : saved.policies()) {
    CO_TRY(const VirtualHost* host, admin_.topology().vhost(saved.name()));
    const auto present = host->policies.find(policy.name());
    const bool differs =
        present != host->policies.end() && present->second.stored.SerializeAsString() != policy.SerializeAsString();
    if (differs && !replace) co_return exists_already("policy " + policy.name());
    CO_TRY_STATUS(co_await admin_.set_policy(saved.name(), policy));
  }
  co_return Status();
}

Task<Status> QueueBackup::restore_vhost(proto::VhostSnapshot saved, bool replace) {
  const bool sets_type = replace || !saved.default_queue_type().empty();
  CO_TRY_STATUS(
      co_await admin_.add_vhost(saved.name(), sets_type ? std::optional(saved.default_queue_type()) : std::nullopt));
  if (saved.is_protected()) CO_TRY_STATUS(co_await admin_.protect_vhost(saved.name(), true));
  Session session = admin_.session_in(saved.name());
  for (const proto::Exchange& exchange : saved.exchanges()) {
    if (exchange.name().empty() || exchange.name().starts_with("amq.")) continue;
    const Status declared = co_await session.declare_exchange(exchange);
    if (declared) continue;
    if (declared.error().code != ErrorCode::invalid_argument) co_return declared;
    if (!replace) co_return exists_already("exchange " + exchange.name());
    CO_TRY_STATUS(co_await session.delete_exchange(exchange.name(), false));
    CO_TRY_STATUS(co_await session.declare_exchange(exchange));
  }
  if (replace) CO_TRY_STATUS(co_await unbind_changed(saved));
  // A queue may have been deleted since it was restored.
  for (const proto::Binding& binding : saved.bindings())
    if (const Status bound = co_await session.bind(binding); !bound && bound.error().code != ErrorCode::not_found)
      co_return bound;
  for (const proto::RolePatterns& patterns : saved.role_patterns()) {
    CO_TRY(const VirtualHost* host, admin_.topology().vhost(saved.name()));
    if (host->role_patterns.contains(patterns.role()) && !replace) continue;
    proto::TopologyChange change;
    *change.mutable_set_patterns() = patterns;
    CO_TRY_STATUS(co_await session.change_topology(std::move(change)));
  }
  co_return co_await restore_policies(saved, replace);
}

}  // namespace asterism::queues
