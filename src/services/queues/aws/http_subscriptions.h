// A subscription of the protocols http and https is a queue of its own, whose binding has the URL. HttpPoster empties
// it.
#pragma once

#include "services/queues/aws/topics.h"

namespace asterism::queues::aws {

/// No queue that SQS creates has such a name.
inline constexpr BytesView http_queue_prefix = "sns.http.";
/// Of the binding: the region for the ARNs in headers.
inline constexpr BytesView http_region_argument = "x-http-region";
/// The types of messages in JSON. In the subscription's queue they are routing keys, and other messages are raw.
inline constexpr BytesView confirmation_type = "SubscriptionConfirmation", notification_type = "Notification";

bool is_http_subscription(const Binding& binding);
/// Whether its endpoint has yet to confirm it.
bool is_pending(const Binding& binding);
/// Valid until the topology changes.
std::vector<const Binding*> http_subscriptions(const Topology& topology);

/// What only an HTTP subscription uses: its DeliveryPolicy, and the user's permission for its dead-letter queue.
Checked<void> check_http_attributes(const Call& call, const FieldTable& arguments);
/// From RedrivePolicy; empty if there is none.
Bytes dead_letter_queue_in(const FieldTable& arguments);

/// The queue for the request's Protocol and Endpoint, if the user may subscribe these.
Checked<Bytes> http_queue_for(const Call& call, BytesView topic);
/// Creates the subscription unless the topic has it, and asks the endpoint to confirm it unless it has done so.
Task<Answer> subscribe_http(Call& call, Binding wanted);
/// The token is the proof, so the request needs no signature.
Task<Answer> confirm_subscription(Call& call);
/// With its waiting messages. Checks no permission.
Task<Status> delete_http_subscription(Broker& broker, Bytes queue);

}  // namespace asterism::queues::aws
