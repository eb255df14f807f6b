#include "services/queues/openwire/dead_letters.h"

#include "engine/base/utf8.h"
#include "services/queues/broker/destinations.h"
#include "services/queues/broker/transaction.h"

namespace asterism::queues::openwire {

namespace {

constexpr size_t cause_bytes_max = 1000;

Result<Publication> dead_letter_of(BytesView stored, const Death& death, BytesView cause) {
  TRY(Message message, Message::decode(stored));
  TRY(Properties properties, Properties::decode(message.properties));
  note_death(message, death, properties);
  properties.headers->set("dlqDeliveryFailureCause", Field::of_text(cut_utf8(to_utf8(cause), cause_bytes_max)));
  message.prepare_move();
  message.properties = {};
  message.exchange = {};
  message.routing_key = dead_letter_queue;
  TRY(Publication publication, Publication::of(message, std::move(properties)));
  publication.routing_keys = {Bytes(dead_letter_queue)};  // without those of the header CC
  return publication;
}

Task<Status> store_dead_letter(Broker& broker, Bytes vhost, Publication publication) {
  Session session(broker, {.vhost = std::move(vhost), .is_operator = true});
  Destinations destinations(broker, session, false);
  CO_TRY_STATUS(co_await destinations.resolve({.key = Bytes(dead_letter_queue)}, Permission::write));
  const auto receipt = std::make_shared<Receipt>();
  CO_TRY_STATUS(co_await session.publish(publication, receipt));
  CO_TRY_STATUS(co_await session.sender().drain());
  co_return check_receipt(*receipt, true);
}

}  // namespace

Task<Status> dead_letter(ClientLink& link, Bytes queue, Unacknowledged delivery, BytesView cause) {
  Sender& sender = link.session.sender();
  CO_TRY(const proto::QueueInfo info, co_await link.broker.groups.describe(queue_name(link.session.vhost(), queue)));
  const proto::Policy& policy = info.definition().policy();
  if (policy.has_dead_letter_exchange() || !policy.redrive_queue().empty()) {
    sender.settle(*delivery.holder, delivery.number, proto::Command::Settle::REJECT);
    co_return Status();
  }
  CO_TRY(const proto::Answer answer, co_await delivery.holder->read(std::vector<uint64_t>(1, delivery.number)));
  if (answer.deliveries().empty()) co_return fail(ErrorCode::internal, "a delivery is gone");
  const auto time_s = static_cast<uint64_t>(link.broker.context.clock.wall_now().us / 1'000'000);
  const Death death{.queue = queue, .reason = "rejected", .time_s = time_s};
  CO_TRY(Publication publication, dead_letter_of(answer.deliveries(0).message(), death, cause));
  CO_TRY(publication.kept_body,
         co_await link.session.large_bodies().read(delivery.holder->group(), publication.message));
  publication.large_body = publication.kept_body;
  CO_TRY_STATUS(co_await store_dead_letter(link.broker, link.session.vhost(), std::move(publication)));
  link.session.large_bodies().end_turn();
  sender.settle(*delivery.holder, delivery.number, proto::Command::Settle::ACKNOWLEDGE);
  co_return Status();
}

}  // namespace asterism::queues::openwire
