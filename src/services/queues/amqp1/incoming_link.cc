#include "services/queues/amqp1/incoming_link.h"

#include "engine/base/work.h"
#include "services/queues/amqp1/sections.h"

namespace asterism::queues::amqp1 {

constexpr BytesView unknown_transaction = "amqp:transaction:unknown-id";

Task<Result<Bytes>> IncomingLink::attach(Value target) {
  is_coordinator_ = target.type == Type::coordinator;
  if (is_coordinator_)
    co_return make::list(
        Type::coordinator,
        {make::symbols({"amqp:local-transactions", "amqp:multi-txns-per-ssn", "amqp:multi-ssns-per-txn"})});
  const Items fields = target.items();
  const BytesView address = fields[0].bytes().value_or("");
  const Destination::Kind kind = kind_named_by(fields[6]);
  const bool is_dynamic = fields[4].flag() == true;
  if (!is_dynamic && address.empty()) co_return target.is_null() ? make::list(Type::target, {}) : Bytes(target.encoded);
  if (!is_dynamic) {
    CO_TRY(const Destination named, Destination::parse(address, kind));
    peer_.destinations.forget_all();
    CO_TRY(destination_, co_await peer_.destinations.resolve(named, Permission::write));
    CO_TRY_STATUS(co_await peer_.session.check_publish(
        {.exchange = destination_->exchange, .routing_keys = {destination_->key}}));
    co_return Bytes(target.encoded);
  }
  Bytes name = fmt::format("amq.gen-topic-{:016x}", peer_.broker.context.random.next());
  if (kind != Destination::Kind::topic) {
    CO_TRY(name, co_await peer_.destinations.make_temporary_queue());
    is_temporary_ = true;
  }
  CO_TRY(destination_, Destination::parse(name, kind));
  std::vector<Bytes> answer = fields.encodings();
  answer[0] = make::string(name);
  co_return make::list(Type::target, answer);
}

Result<std::optional<BytesView>> IncomingLink::add(const Items& transfer, BytesView payload) {
  if (!std::exchange(is_arriving_, true)) {
    peer_.uncount_unsent(std::exchange(partial_, {}).size());
    id_ = transfer[1].count().value_or(0);
    is_settled_ = false;
    transaction_.reset();
    ++delivery_count;
  }
  is_settled_ |= transfer[4].flag() == true;
  if (transfer[7].type == Type::transactional_state) transaction_ = transaction_in(transfer[7]);
  if (transfer[3].count() > 0) return fail(ErrorCode::unsupported, "only the message format 0 is supported");
  const bool is_aborted = transfer[9].flag() == true;
  is_arriving_ = transfer[5].flag() == true && !is_aborted;
  if (is_aborted) return std::nullopt;
  if (!is_arriving_ && partial_.empty()) return payload;
  if (partial_.size() + payload.size() > message_bytes_max)
    return fail(ErrorCode::too_large, "a message has at most {} MiB", body_bytes_max >> 20);
  // Growing by doubling would copy up to 128 MiB at once.
  if (partial_.size() >= much_memory_bytes) partial_.reserve(message_bytes_max);
  partial_ += payload;
  TRY_STATUS(peer_.count_unsent(payload.size()));
  return is_arriving_ ? std::nullopt : std::optional<BytesView>(partial_);
}

Task<IncomingLink::Taken> IncomingLink::take(BytesView payload) {
  Taken taken{.id = id_, .is_settled = is_settled_};
  // A transaction counts the message anew.
  const Bytes joined = std::exchange(partial_, {});
  peer_.uncount_unsent(joined.size());
  if (!joined.empty()) payload = joined;
  if (is_coordinator_) {
    taken.state = co_await coordinate(payload, taken);
  } else if (const Status published = co_await publish(payload, taken); !published) {
    taken.receipt.reset();
    taken.state = fail(published.error());
  }
  co_return taken;
}

Task<Status> IncomingLink::publish(BytesView payload, Taken& taken) {
  CO_TRY(Arrived arrived, Arrived::decode(payload, peer_.broker.context.clock.wall_now()));
  using enum Destination::Kind;
  CO_TRY(Destination destination, destination_ ? *destination_
                                               : Destination::parse(arrived.to, !arrived.is_to_topic   ? either
                                                                                : *arrived.is_to_topic ? topic
                                                                                                       : queue));
  if (!peer_.destinations.is_known(destination)) {
    CO_TRY(destination, co_await peer_.destinations.resolve(destination, Permission::write));
  }
  CO_TRY_STATUS(peer_.session.check_user_id(arrived.properties));
  if (!destination.is_queue()) {
    if (!arrived.properties.headers) arrived.properties.headers.emplace();
    arrived.properties.headers->set(origin_header, Field::of_text(peer_.container));
  }
  arrived.message.exchange = destination.exchange;
  arrived.message.routing_key = destination.key;
  arrived.message.envelope = arrived.envelope;
  CO_TRY(Publication publication, Publication::of(arrived.message, std::move(arrived.properties)));
  destination.add_further_keys(publication);
  if (!transaction_) {
    taken.is_to_queue = destination.is_queue();
    taken.receipt = std::make_shared<Receipt>();
    co_return co_await peer_.session.publish(publication, taken.receipt);
  }
  const auto found = peer_.transactions.find(*transaction_);
  if (found == peer_.transactions.end()) {
    taken.condition = unknown_transaction;
    co_return fail(ErrorCode::not_found, "the transaction has ended");
  }
  taken.state = make::list(Type::transactional_state, {make::binary(*transaction_), make::list(Type::accepted, {})});
  co_return co_await found->second.add(std::move(publication));
}

Task<Result<Bytes>> IncomingLink::coordinate(BytesView payload, Taken& taken) {
  Value body;
  for (ByteReader in(payload); !in.at_end() && body.type != Type::amqp_value;) body = Value::read(in);
  ByteReader inner(body.code == Value::described_code ? body.content : "");
  const Value command = Value::read(inner);
  const Items fields = command.items();
  if (command.type == Type::declare) {
    if (!fields[0].is_null()) co_return fail(ErrorCode::unsupported, "distributed transactions are not supported");
    if (peer_.transactions.size() >= Transaction::open_max)
      co_return fail(ErrorCode::too_large, "a connection has at most {} open transactions", Transaction::open_max);
    const Bytes id = std::to_string(++peer_.last_transaction);
    peer_.transactions.try_emplace(id, peer_);
    transactions_.insert(id);
    co_return make::list(Type::declared, {make::binary(id)});
  }
  if (command.type != Type::discharge) co_return fail(ErrorCode::corrupt, "a coordinator takes declare and discharge");
  const Bytes id(fields[0].bytes().value_or(""));
  taken.condition = unknown_transaction;
  if (transactions_.erase(id) == 0) co_return fail(ErrorCode::not_found, "the transaction has ended");
  taken.condition = "amqp:transaction:rollback";
  const auto ended = peer_.transactions.extract(id);
  const Status committed = fields[1].flag() == true ? Status() : co_await ended.mapped().commit();
  ended.mapped().roll_back();
  if (!committed) peer_.destinations.forget_all();
  CO_TRY_STATUS(committed);
  co_return make::list(Type::accepted, {});
}

Task<Status> IncomingLink::detach() {
  for (const Bytes& id : std::exchange(transactions_, {})) peer_.transactions.extract(id).mapped().roll_back();
  // The session deletes it with the connection.
  if (!std::exchange(is_temporary_, false) || peer_.is_closing) co_return Status();
  CO_TRY_STATUS(co_await peer_.session.delete_queue(destination_->key, false, false));
  co_return Status();
}

}  // namespace asterism::queues::amqp1
