// What the arguments of a queue mean. Pure.
#pragma once

#include "services/queues/message/field_table.h"
#include "services/queues/queue.pb.h"

namespace asterism::queues {

/// The arguments that hold the attributes of SQS begin with this, and have texts.
inline constexpr BytesView sqs_argument_prefix = "x-sqs-";
/// What RedrivePolicy says, without its JSON.
inline constexpr BytesView redrive_queue_attribute = "dead-letter-queue", receives_max_attribute = "receives-max";
/// Of queues that AMQP 1.0 and STOMP make: ten priorities, and the condition of a subscription.
inline constexpr BytesView priorities_argument = "x-jms-priorities", selector_argument = "x-jms-selector";

/// Unknown arguments are ignored, as in RabbitMQ. Errors: corrupt; invalid_argument, which names the argument.
Result<proto::Policy> policy_of(const proto::QueueName& queue, BytesView arguments);

/// Whether the queue has a maximal length, and refuses messages beyond it.
bool refuses_overflow(const proto::Policy& policy);
/// With so many more ready messages and bytes.
bool exceeds_length(const proto::Policy& policy, const proto::QueueState& state, uint64_t messages, uint64_t bytes);
/// Whether the queue would take so many more, as far as that can be told before they are sent.
bool has_room_for(const proto::QueueInfo& queue, uint64_t messages, uint64_t bytes);
/// Whether neither ready messages nor kept dead letters take up the queue's length.
bool holds_no_backlog(const proto::QueueState& state);
/// Whether its argument, or else its policy, names the dead-letter strategy at-least-once.
bool keeps_dead_letters(const proto::Definition& queue);
/// For new arguments and policies, since stored ones may have any value. Null is allowed. Errors: invalid_argument.
Status check_dead_letter_strategy(const Field* strategy);
/// Sets the exchange and the routing key by the errand's reason. False, and no change, if the policy names no target.
bool address_dead_letter(const proto::Policy& policy, proto::Errand& errand);
/// The argument x-queue-type; empty if there is none.
Bytes type_named_in(BytesView arguments);

/// Whether a declaration means the queue that exists. Errors: invalid_argument.
Status check_equivalent(const proto::Definition& wanted, const proto::Definition& existing);

}  // namespace asterism::queues
