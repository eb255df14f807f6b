#include "services/queues/cli/amqp1_backlog.h"

#include <set>

#include "services/queues/cli/amqp1_client.h"
#include "services/queues/limits.h"

namespace asterism::queues::moving {

namespace {

namespace make = amqp1::make;
using amqp1::Items;
using amqp1::Type;

/// Counts wrap around.
bool is_before(uint32_t count, uint32_t other) { return static_cast<int32_t>(count - other) < 0; }

class Amqp1Reader final : public BacklogReader {
 public:
  Amqp1Reader(std::unique_ptr<Amqp1Client> client, uint32_t count) : client_(std::move(client)), count_(count) {}

  Task<Result<size_t>> begin_batch(size_t most) override {
    ids_.clear();
    limit_ = count_ + static_cast<uint32_t>(most);
    client_->send_drain(count_, static_cast<uint32_t>(most));
    co_return most;
  }

  Task<Result<std::optional<MovedMessage>>> next() override {
    MovedMessage message;
    std::optional<uint32_t> id;  // of the delivery that has begun
    while (id || is_before(count_, limit_)) {
      CO_TRY(const amqp1::Frame frame, co_await client_->receive());
      const Items fields = frame.performative.items();
      // The server gives up the rest of the credit by advancing its count.
      if (frame.performative.type == Type::flow && fields[5].count() == limit_) count_ = limit_;
      if (frame.performative.type != Type::transfer) continue;
      if (!id) {
        id = fields[1].count().value_or(0);
        ++count_;
      }
      if (fields[9].flag() == true) co_return fail(ErrorCode::closed, "the broker has aborted a delivery");
      if (message.body.size() + frame.payload.size() > body_bytes_max + properties_bytes_max)
        co_return fail(ErrorCode::too_large, "a message has more than {} MiB", body_bytes_max >> 20);
      message.body += frame.payload;
      if (fields[5].flag() == true) continue;  // more frames follow
      ids_.push_back(*id);
      co_return message;
    }
    co_return std::nullopt;
  }

  Task<Status> acknowledge(const std::vector<size_t>& indexes) override {
    for (const size_t index : indexes)
      client_->send(Type::disposition, {make::flag(true), make::uint(ids_.at(index)), make::null(), make::flag(true),
                                        make::list(Type::accepted, {})});
    return client_->flush();
  }

  Task<Status> close() override { return client_->close(); }

 private:
  const std::unique_ptr<Amqp1Client> client_;
  uint32_t count_, limit_ = 0;  // the link's delivery count, now and at the end of the batch
  std::vector<uint32_t> ids_;   // of the batch's deliveries
};

void remove_other_user_id(Bytes& sections, BytesView user) {
  constexpr size_t user_id = 1;
  amqp1::Value section;
  for (ByteReader in(sections); !in.at_end() && section.type < Type::properties;) section = amqp1::Value::read(in);
  if (section.type != Type::properties || section.items()[user_id].bytes().value_or(user) == user) return;
  std::vector<Bytes> fields = section.items().encodings();
  fields[user_id] = make::null();
  sections.replace(section.encoded.data() - sections.data(), section.encoded.size(),
                   make::list(Type::properties, fields));
}

class Amqp1Writer final : public BacklogWriter {
 public:
  Amqp1Writer(std::unique_ptr<Amqp1Client> client, BrokerAccess access)
      : client_(std::move(client)), access_(std::move(access)) {}

  Task<Status> send(MovedMessage message) override {
    if (access_.checks_user_id) remove_other_user_id(message.body, access_.user);
    while (!is_before(count_, limit_)) CO_TRY_STATUS(co_await take_frame());
    const uint32_t id = count_++;
    unsettled_.insert(id);
    BytesView rest = message.body;
    do {
      while (!client_->has_window()) CO_TRY_STATUS(co_await take_frame());
      const BytesView part = rest.substr(0, client_->payload_bytes_max());
      rest.remove_prefix(part.size());
      client_->send(Type::transfer,
                    {make::uint(0), make::uint(id), make::binary(std::to_string(id)), make::uint(0), make::flag(false),
                     make::flag(!rest.empty())},
                    part);
      CO_TRY_STATUS(co_await client_->flush());
    } while (!rest.empty());
    co_return Status();
  }

  Task<Status> end_batch(std::vector<size_t>& stored) override {
    Status received;
    while (received.has_value() && !unsettled_.empty()) received = co_await take_frame();
    stored = std::exchange(accepted_, {});
    first_id_ = count_;
    CO_TRY_STATUS(received);
    co_return refusal_;
  }

  Task<Status> close() override { return client_->close(); }

 private:
  Task<Status> take_frame() {
    CO_TRY(const amqp1::Frame frame, co_await client_->receive());
    const Items fields = frame.performative.items();
    if (frame.performative.type == Type::flow && fields[6].count())
      limit_ = fields[5].count().value_or(0) + *fields[6].count();
    if (frame.performative.type == Type::disposition) take_disposition(fields);
    co_return Status();
  }

  void take_disposition(const Items& fields) {
    const amqp1::Value state = fields[4];
    if (state.type == Type::received) return;  // it is no outcome yet
    const uint32_t first = fields[1].count().value_or(0), last = fields[2].count().value_or(first);
    for (auto id = unsettled_.lower_bound(first); id != unsettled_.end() && *id <= last; id = unsettled_.erase(id)) {
      if (state.type == Type::accepted)
        accepted_.push_back(*id - first_id_);
      else
        refusal_ = fail(ErrorCode::overloaded, "the queue refuses a message: {}", amqp1_error_text(state.items()[0]));
    }
  }

  const std::unique_ptr<Amqp1Client> client_;
  const BrokerAccess access_;
  uint32_t count_ = 0, limit_ = 0;  // the link's delivery count, which is also the next id; the end of its credit
  uint32_t first_id_ = 0;           // of the batch
  std::set<uint32_t> unsettled_;
  std::vector<size_t> accepted_;
  Status refusal_;
};

}  // namespace

Task<Result<std::unique_ptr<BacklogReader>>> open_amqp1_reader(const BrokerAccess& access, Amqp1Queue queue) {
  CO_TRY(auto client, co_await Amqp1Client::open(access, queue.hostname));
  CO_TRY(const uint32_t count, co_await client->attach(Amqp1Client::Role::receiver, queue.address));
  co_return std::make_unique<Amqp1Reader>(std::move(client), count);
}

Task<Result<std::unique_ptr<BacklogWriter>>> open_amqp1_writer(const BrokerAccess& access, Amqp1Queue queue) {
  CO_TRY(auto client, co_await Amqp1Client::open(access, queue.hostname));
  CO_TRY_STATUS(co_await client->attach(Amqp1Client::Role::sender, queue.address));
  co_return std::make_unique<Amqp1Writer>(std::move(client), access);
}

}  // namespace asterism::queues::moving
