#include "services/queues/amqp/publisher.h"

namespace asterism::queues::amqp {

/// Of the messages that wait for their answers, which a slow queue holds up for all.
constexpr size_t unanswered_bytes_max = 8 << 20;

Verdict Publisher::select(Mode mode) {
  if (mode_ == Mode::transactions && mode != mode_)
    return refuse(ReplyCode::precondition_failed, "cannot switch from tx to confirm mode");
  if (mode_ == Mode::confirms && mode != mode_)
    return refuse(ReplyCode::precondition_failed, "cannot switch from confirm to tx mode");
  mode_ = mode;
  return {};
}

Verdict Publisher::count_unsent(size_t bytes) {
  unsent_bytes_ += bytes;
  TRY_STATUS(link_.count_unsent(bytes));
  return {};
}

void Publisher::uncount_unsent(size_t bytes) {
  unsent_bytes_ -= bytes;
  link_.uncount_unsent(bytes);
}

Verdict Publisher::begin(const Method& publish) {
  if (publish.immediate) return refuse(ReplyCode::not_implemented, "immediate=true");
  arriving_ = {
      .exchange = Bytes(publish.exchange), .routing_key = Bytes(publish.routing_key), .mandatory = publish.mandatory};
  return {};
}

std::expected<bool, Refusal> Publisher::add_content(const Frame& frame) {
  if (!arriving_) return refuse(ReplyCode::unexpected_frame, "expected a method frame, got content");
  Arriving& message = *arriving_;
  if (frame.type != (message.body_bytes ? FrameType::body : FrameType::header))
    return refuse(ReplyCode::unexpected_frame,
                  message.body_bytes ? "expected content body" : "expected content header");
  if (frame.type == FrameType::header) {
    TRY(const ContentHeader header, ContentHeader::decode(frame.payload));
    if (header.body_bytes > body_bytes_max)
      return refuse(ReplyCode::precondition_failed,
                    fmt::format("message size {} is larger than max size {}", header.body_bytes, body_bytes_max));
    message.body_bytes = header.body_bytes;
    message.properties = header.properties;
    TRY_STATUS(count_unsent(header.properties.size()));
  } else if (message.body.size() + frame.payload.size() > *message.body_bytes) {
    return refuse(ReplyCode::frame_error, "a body is longer than its header says");
  } else {
    // Growing by doubling would copy up to 64 MiB at once.
    if (message.body.size() >= body_piece_bytes) message.body.reserve(*message.body_bytes);
    message.body += frame.payload;
    TRY_STATUS(count_unsent(frame.payload.size()));
  }
  return message.body.size() == *message.body_bytes;
}

Task<Verdict> Publisher::send(const Bytes& reply_address) {
  Arriving message = *std::exchange(arriving_, std::nullopt);
  uncount_unsent(message.properties.size() + message.body.size());
  CO_TRY(Properties properties, Properties::decode(message.properties));
  CO_TRY_STATUS(link_.session.check_user_id(properties));
  CO_TRY_STATUS(properties.check_copies());
  if (properties.reply_to == DirectReplies::queue) {
    if (reply_address.empty()) co_return refuse(ReplyCode::precondition_failed, "fast reply consumer does not exist");
    properties.reply_to = reply_address;
    message.properties.clear();
  }
  Whole whole{.publication = {}, .mandatory = message.mandatory};
  CO_TRY(whole.publication, Publication::of({.exchange = message.exchange,
                                             .routing_key = message.routing_key,
                                             .properties = message.properties,
                                             .body = message.body},
                                            std::move(properties)));
  if (!whole.publication.large_body.empty()) {
    whole.publication.kept_body = std::exchange(message.body, {});
    whole.publication.large_body = whole.publication.kept_body;
  }
  Bytes().swap(message.body);
  if (mode_ != Mode::transactions) co_return co_await publish(std::move(whole));
  CO_TRY_STATUS(co_await link_.session.check_publish(whole.publication));
  CO_TRY_STATUS(count_unsent(whole.publication.size() + Link::publication_weight));
  transaction_.push_back(std::move(whole.publication));
  is_mandatory_.push_back(whole.mandatory);
  co_return Verdict();
}

Task<Verdict> Publisher::publish(Whole whole) {
  Sent sent{.receipt = std::make_shared<Receipt>(),
            .tag = mode_ == Mode::confirms ? ++last_tag_ : 0,
            .to_return = nullptr,
            .began = link_.broker.context.executor.now()};
  CO_TRY_STATUS(co_await link_.session.publish(whole.publication, sent.receipt));
  if (whole.mandatory) sent.to_return = std::make_unique<Publication>(std::move(whole.publication));
  unanswered_bytes_ += sent.weight();
  sent_.push_back(std::move(sent));
  if (unanswered_bytes_ < unanswered_bytes_max) co_return Verdict();
  CO_TRY_STATUS(co_await link_.session.sender().drain());
  answer();
  co_return Verdict();
}

Task<Verdict> Publisher::commit(std::span<const Settlement> settlements) {
  const ServiceContext& context = link_.broker.context;
  const Instant began = context.executor.now();
  const TransactionContent content{.publications = transaction_, .settlements = settlements, .needs_queues = false};
  CO_TRY(const std::vector<bool> is_routed, co_await commit_transaction(link_, content));
  const Duration took = context.executor.now() - began;
  for (size_t i = 0; i < transaction_.size(); ++i) {
    context.traffic.count(took, false);
    if (is_mandatory_[i] && !is_routed[i]) send_return(transaction_[i]);
  }
  roll_back();
  co_return Verdict();
}

void Publisher::roll_back() {
  transaction_.clear();
  is_mandatory_.clear();
  uncount_unsent(unsent_bytes_);
}

void Publisher::send_return(const Publication& publication) {
  constexpr auto no_route = static_cast<uint64_t>(ReplyCode::no_route);
  const Method method{.id = MethodId::basic_return, .reply_text = "NO_ROUTE", .reply_code = no_route};
  if (const Result<Message> message = Message::decode(publication.message))
    link_.send(channel_, method, *message, publication.kept_body);
}

void Publisher::answer() {
  if (sent_.empty() || sent_.front().receipt->open > 0) return;
  const Instant now = link_.broker.context.executor.now();
  Method confirm{.id = MethodId::basic_ack};
  const auto send_confirm = [&] {
    if (confirm.delivery_tag != 0) link_.send(channel_, confirm);
    confirm.delivery_tag = 0;
  };
  for (; !sent_.empty() && sent_.front().receipt->open == 0; sent_.pop_front()) {
    const Sent& sent = sent_.front();
    unanswered_bytes_ -= sent.weight();
    link_.broker.context.traffic.count(now - sent.began, sent.receipt->is_refused);
    if (sent.to_return && !sent.receipt->is_routed) {
      send_confirm();
      send_return(*sent.to_return);
    }
    if (!sent.receipt->is_refused) {
      confirm.multiple = confirm.delivery_tag != 0;
      confirm.delivery_tag = sent.tag;
      continue;
    }
    send_confirm();
    if (sent.tag != 0) link_.send(channel_, {.id = MethodId::basic_nack, .delivery_tag = sent.tag});
  }
  send_confirm();
}

}  // namespace asterism::queues::amqp
