#include "services/queues/amqp1/channel.h"

namespace asterism::queues::amqp1 {

namespace {

using Settle = proto::Command::Settle;

/// Never used up: each flow for credit renews it.
constexpr uint32_t own_window = INT32_MAX;
/// Of the messages that wait for their dispositions, which a slow queue holds up for all.
constexpr size_t unanswered_max = 32'768;
constexpr size_t deliveries_in_a_turn = 256;

/// None: it is no outcome.
std::optional<Sender::Settlement> settlement_for(const Value& state) {
  if (state.type == Type::accepted) return Settle::ACKNOWLEDGE;
  if (state.type == Type::rejected) return Settle::REJECT;
  if (state.type == Type::released) return Settle::GIVE_BACK;
  if (state.type != Type::modified) return std::nullopt;
  const bool has_failed = state.items()[0].flag() == true;
  return has_failed ? Settle::REQUEUE : Settle::GIVE_BACK;
}

bool is_undeliverable_here(const Value& state) {
  return state.type == Type::modified && state.items()[1].flag() == true;
}

Bytes disposition_of(bool as_receiver, uint32_t first, uint32_t last, Bytes state) {
  return make::list(Type::disposition,
                    {make::flag(as_receiver), make::uint(first), make::uint(last), make::flag(true), std::move(state)});
}

std::unexpected<Error> is_unattached() {
  return fail(ErrorCode::invalid_argument, "a frame names a handle that is not attached");
}

}  // namespace

Channel::Channel(Peer& peer, uint16_t number, const Items& begin)
    : peer_(peer),
      number_(number),
      next_incoming_(begin[1].count().value_or(0)),
      peers_window_(begin[2].count().value_or(0)) {
  peer_.send(number_,
             make::list(Type::begin, {make::ushort(number_), make::uint(next_outgoing_), make::uint(own_window),
                                      make::uint(own_window), make::uint(handle_max)}));
}

Task<Status> Channel::take(const Frame& frame) {
  const Items fields = frame.performative.items();
  switch (frame.performative.type) {
    case Type::transfer:
      co_return co_await transfer(fields, frame.payload);
    case Type::disposition:
      co_return co_await disposition(fields);
    case Type::flow:
      co_return co_await flow(fields);
    case Type::attach:
      co_return co_await attach(fields);
    case Type::detach:
      co_return co_await detach(fields);
    default:
      co_return fail(ErrorCode::corrupt, "a session got an unknown performative");
  }
}

Task<Status> Channel::attach(const Items& fields) {
  const uint32_t handle = fields[1].count().value_or(UINT32_MAX);
  if (handle > handle_max || links_.contains(handle))
    co_return fail(ErrorCode::invalid_argument, "the handle of a link is in use, or above {}", handle_max);
  if (peer_.links >= links_max) co_return fail(ErrorCode::too_large, "a connection has at most {} links", links_max);
  ++peer_.links;
  Link& link = links_[handle];
  const bool client_receives = fields[2].flag() == true;
  if (client_receives) link.outgoing = std::make_shared<OutgoingLink>(peer_);
  if (!client_receives) link.incoming = std::make_shared<IncomingLink>(peer_);
  const Result<Bytes> terminus =
      client_receives ? co_await link.outgoing->attach(fields) : co_await link.incoming->attach(fields[6]);
  std::vector<Bytes> answer = fields.encodings();
  answer.resize(11, make::null());
  answer[2] = make::flag(!client_receives);
  answer[client_receives ? 5 : 6] = terminus.value_or(make::null());
  answer[7] = answer[8] = make::null();
  answer[9] = client_receives ? make::uint(0) : make::null();
  answer[10] = make::ulong(IncomingLink::message_bytes_max);
  // The server settles what it receives at once.
  if (!client_receives) answer[4] = make::ubyte(0);
  peer_.send(number_, make::list(Type::attach, answer));
  if (!terminus) co_return co_await refuse_link(handle, terminus.error());
  if (client_receives) co_return Status();
  link.incoming->delivery_count = fields[9].count().value_or(0);
  send_flow(handle);
  co_return Status();
}

void Channel::send_flow(std::optional<uint32_t> handle) {
  std::vector<Bytes> fields{make::uint(next_incoming_), make::uint(own_window), make::uint(next_outgoing_),
                            make::uint(own_window)};
  const Link link = handle ? links_.at(*handle) : Link();
  if (link.incoming) {
    link.incoming->credit_given_at = link.incoming->delivery_count;
    fields.insert(fields.end(),
                  {make::uint(*handle), make::uint(link.incoming->delivery_count), make::uint(IncomingLink::credit)});
  } else if (link.outgoing) {
    fields.insert(fields.end(),
                  {make::uint(*handle), make::uint(link.outgoing->delivery_count), make::uint(link.outgoing->credit),
                   make::null(), make::flag(link.outgoing->is_draining)});
  }
  peer_.send(number_, make::list(Type::flow, fields));
}

Task<Status> Channel::flow(const Items& fields) {
  const uint32_t unseen = next_outgoing_ - fields[0].count().value_or(0), window = fields[1].count().value_or(0);
  peers_window_ = window - std::min(window, unseen);
  send_frames();
  peer_.deliverable.wake_all();
  const std::optional<uint32_t> handle = fields[4].count();
  if (handle && !links_.contains(*handle)) co_return is_unattached();
  if (const auto outgoing = handle ? links_.at(*handle).outgoing : nullptr)
    CO_TRY_STATUS(co_await outgoing->set_credit(fields));
  if (fields[9].flag() == true) send_flow(handle);
  co_return Status();
}

Task<Status> Channel::transfer(const Items& fields, BytesView payload) {
  ++next_incoming_;
  const uint32_t handle = fields[0].count().value_or(UINT32_MAX);
  if (!links_.contains(handle) || links_.at(handle).outgoing) co_return is_unattached();
  const std::shared_ptr<IncomingLink> link = links_.at(handle).incoming;
  if (!link) {
    peer_.spoil(transaction_in(fields[7]), {ErrorCode::not_found, "a message was sent on a link that is detached"});
    co_return Status();
  }
  const Result<std::optional<BytesView>> whole = link->add(fields, payload);
  if (!whole) peer_.spoil(link->transaction(), whole.error());
  if (!whole) co_return co_await refuse_link(handle, whole.error());
  if (link->delivery_count - link->credit_given_at >= IncomingLink::credit / 2) send_flow(handle);
  if (!*whole) co_return Status();
  const Instant began = peer_.broker.context.executor.now();
  IncomingLink::Taken taken = co_await link->take(**whole);
  if (!taken.state) peer_.spoil(link->transaction(), taken.state.error());
  if (!taken.state && !is_refusal(taken.state.error())) co_return fail(taken.state.error());
  // The client expects no disposition, and would not learn of it otherwise.
  if (!taken.state && taken.is_settled) co_return co_await refuse_link(handle, taken.state.error());
  sent_.push_back({.taken = std::move(taken), .began = began});
  if (sent_.size() >= unanswered_max) CO_TRY_STATUS(co_await peer_.session.sender().drain());
  if (!sent_.empty() && !sent_.back().taken.receipt) answer();
  co_return Status();
}

void Channel::answer() {
  const auto is_complete = [this] {
    return !sent_.empty() && (!sent_.front().taken.receipt || sent_.front().taken.receipt->open == 0);
  };
  if (!is_complete()) return;
  const Instant now = peer_.broker.context.executor.now();
  const Bytes accepted = make::list(Type::accepted, {});
  // Consecutive deliveries with one state share a frame.
  uint32_t first = 0, last = 0;
  Bytes shared;
  for (; is_complete(); sent_.pop_front()) {
    IncomingLink::Taken& taken = sent_.front().taken;
    if (taken.receipt) {
      const Status stored = check_receipt(*taken.receipt, taken.is_to_queue);
      taken.state = stored ? Result<Bytes>(accepted) : fail(stored.error());
    }
    peer_.broker.context.traffic.count(now - sent_.front().began, !taken.state);
    if (!taken.state) peer_.destinations.forget_all();
    if (taken.is_settled) continue;
    Bytes state = taken.state ? std::move(*taken.state)
                              : make::list(Type::rejected, {error_from(taken.state.error(), taken.condition)});
    if (state != shared || taken.id != last + 1) {
      if (!shared.empty()) peer_.send(number_, disposition_of(true, first, last, std::move(shared)));
      first = taken.id;
      shared = std::move(state);
    }
    last = taken.id;
  }
  if (!shared.empty()) peer_.send(number_, disposition_of(true, first, last, std::move(shared)));
}

Task<Status> Channel::disposition(const Items& fields) {
  // What the client says of its own deliveries changes nothing.
  if (fields[0].flag() != true) co_return Status();
  const uint32_t first = fields[1].count().value_or(0), last = fields[2].count().value_or(first);
  const bool is_settled = fields[3].flag() == true, is_transactional = fields[4].type == Type::transactional_state;
  const Value state = is_transactional ? fields[4].items()[1] : fields[4];
  std::optional<Sender::Settlement> kind = settlement_for(state);
  if (!kind && !is_settled) co_return Status();
  const auto transaction =
      is_transactional ? peer_.transactions.find(fields[4].items()[0].bytes().value_or("")) : peer_.transactions.end();
  if (!kind || (is_transactional && transaction == peer_.transactions.end())) kind = Settle::REQUEUE;
  std::map<uint32_t, std::shared_ptr<OutgoingLink>> declining;  // by handle
  const auto settle_range = [&](uint32_t from, uint32_t through) {
    for (auto each = unsettled_.lower_bound(from); each != unsettled_.end() && each->first <= through;
         each = unsettled_.erase(each)) {
      const Unacknowledged& delivery = each->second.delivery;
      if (is_undeliverable_here(state)) {
        const std::shared_ptr<OutgoingLink>& link = links_.at(each->second.handle).outgoing;
        link->decline(delivery);
        declining[each->second.handle] = link;
      } else if (transaction != peer_.transactions.end()) {
        transaction->second.add(Settlement{.delivery = delivery, .kind = *kind});
      } else {
        peer_.session.sender().settle(*delivery.holder, delivery.number, *kind);
      }
    }
  };
  // The numbers wrap around.
  settle_range(first, first <= last ? last : UINT32_MAX);
  if (first > last) settle_range(0, last);
  if (!is_settled && !is_transactional) owed_.push_back(disposition_of(false, first, last, Bytes(fields[4].encoded)));
  for (const auto& [handle, link] : declining) CO_TRY_STATUS(co_await link->dead_letter_declined());
  co_return Status();
}

void Channel::pay_settlements() {
  for (const Bytes& each : std::exchange(owed_, {})) peer_.send(number_, each);
}

/// Returns the link, of which only the handle stays in use.
Channel::Link Channel::stop(uint32_t handle, bool is_orderly) {
  Link link = std::exchange(links_.at(handle), {});
  if (!link.outgoing) return link;
  if (sending_.handle == handle) sending_ = {};
  const Sender::Settlement kind = is_orderly ? Settle::GIVE_BACK : Settle::REQUEUE;
  link.outgoing->stop([&] {
    for (auto each = unsettled_.begin(); each != unsettled_.end();) {
      const auto& [delivery, its_handle] = each->second;
      if (its_handle == handle) peer_.session.sender().settle(*delivery.holder, delivery.number, kind);
      each = its_handle == handle ? unsettled_.erase(each) : std::next(each);
    }
  });
  return link;
}

Task<Status> Channel::end_link(uint32_t handle, bool is_closed) {
  const Link link = stop(handle, true);
  if (link.incoming) co_return co_await link.incoming->detach();
  if (link.outgoing) co_return co_await link.outgoing->detach(is_closed);
  co_return Status();
}

Task<Status> Channel::refuse_link(uint32_t handle, Error why) {
  if (!is_refusal(why)) co_return fail(std::move(why));
  peer_.send(number_, make::list(Type::detach, {make::uint(handle), make::flag(true), error_from(why)}));
  (void)co_await end_link(handle, false);
  co_return Status();
}

/// Once it is answered, the link's messages are stored, and its deliveries are ready again.
Task<Status> Channel::detach(const Items& fields) {
  const uint32_t handle = fields[0].count().value_or(UINT32_MAX);
  if (!links_.contains(handle)) co_return is_unattached();
  const bool was_attached = links_.at(handle).incoming || links_.at(handle).outgoing,
             is_closed = fields[1].flag() == true;
  const Status ended = co_await end_link(handle, is_closed);
  CO_TRY_STATUS(co_await peer_.session.sender().drain());
  answer();
  pay_settlements();
  links_.erase(handle);
  --peer_.links;
  if (was_attached)
    peer_.send(number_, make::list(Type::detach, {make::uint(handle), make::flag(is_closed),
                                                  ended ? make::null() : error_from(ended.error())}));
  co_return Status();
}

Task<void> Channel::end(bool is_orderly) {
  std::vector<Link> stopped;
  for (const auto& [handle, link] : links_) stopped.push_back(stop(handle, is_orderly));
  for (const Link& link : stopped) {
    if (link.incoming) (void)co_await link.incoming->detach();
    if (link.outgoing) (void)co_await link.outgoing->detach(false);
  }
}

bool Channel::has_work() const {
  if (!sending_.transfer.empty()) return peers_window_ > 0;
  return std::ranges::any_of(links_, [this](const auto& each) { return can_serve(each.second); });
}

bool Channel::can_serve(const Link& link) const {
  return link.outgoing && link.outgoing->has_work() && (peers_window_ > 0 || link.outgoing->is_drained());
}

Task<Status> Channel::deliver() {
  if (!sending_.transfer.empty()) {
    send_frames();
    co_return Status();
  }
  const auto can = [this](const auto& each) { return can_serve(each.second); };
  auto found = std::find_if(links_.upper_bound(last_served_), links_.end(), can);
  if (found == links_.end()) found = std::ranges::find_if(links_, can);
  const uint32_t handle = last_served_ = found->first;
  const Link link = found->second;
  for (size_t left = deliveries_in_a_turn;
       left > 0 && sending_.transfer.empty() && can_serve(link) && peer_.takes_deliveries(); --left) {
    if (link.outgoing->is_drained()) {
      link.outgoing->finish_drain();
      send_flow(handle);
      link.outgoing->is_draining = false;
      break;
    }
    Result<std::optional<OutgoingLink::Next>> next = co_await link.outgoing->next();
    // It may have been detached while messages were read.
    if (!next && links_.contains(handle) && links_.at(handle).outgoing == link.outgoing)
      co_return co_await refuse_link(handle, next.error());
    if (next && *next) send_delivery(handle, *link.outgoing, std::move(**next));
  }
  co_return Status();
}

void Channel::send_delivery(uint32_t handle, const OutgoingLink& link, OutgoingLink::Next next) {
  const uint32_t id = next_delivery_++;
  if (next.delivery && link.sends_settled)
    peer_.session.sender().settle(*next.delivery->holder, next.delivery->number, Settle::ACKNOWLEDGE);
  else if (next.delivery)
    unsettled_.emplace_hint(unsettled_.end(), id, Unsettled{.delivery = *next.delivery, .handle = handle});
  Bytes tag;
  ByteWriter(tag).u32_be(id);
  sending_ = {.handle = handle,
              .transfer = {make::uint(handle), make::uint(id), make::binary(tag), make::uint(0),
                           make::flag(link.sends_settled), make::null()},
              .sections = std::move(next.sections),
              .rest = std::move(next.rest)};
  send_frames();
}

/// Once `sections` are sent, they become the next bytes of `rest`.
void Channel::Sending::refill() {
  while (sent == sections.size() && !rest.empty()) {
    sections = rest.back().view().substr(0, ClientLink::backlog_bytes_wanted);
    sent = 0;
    rest.back() = rest.back().slice(sections.size());
    if (rest.back().empty()) rest.pop_back();
  }
}

void Channel::send_frames() {
  constexpr size_t transfer_bytes_max = 64;
  for (; !sending_.transfer.empty() && peers_window_ > 0; --peers_window_, ++next_outgoing_) {
    if (!sending_.rest.empty() && !peer_.takes_deliveries()) return;  // deliver() goes on
    sending_.refill();
    const BytesView part = BytesView(sending_.sections).substr(sending_.sent, peer_.frame_max - transfer_bytes_max);
    sending_.sent += part.size();
    const bool has_more = sending_.sent < sending_.sections.size() || size_of(sending_.rest) > 0;
    sending_.transfer.back() = make::flag(has_more);
    peer_.send(number_, make::list(Type::transfer, sending_.transfer), part);
    if (!has_more) sending_ = {};
  }
}

}  // namespace asterism::queues::amqp1
