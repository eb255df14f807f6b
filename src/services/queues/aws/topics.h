// The topics of SNS are the fanout exchanges of the virtual host "/", and their subscriptions the bindings to queues.
// Attributes are arguments of either.
#pragma once

#include "services/queues/aws/call.h"

namespace asterism::queues::aws {

inline constexpr BytesView sns_argument_prefix = "x-sns-";

template <class... Args>
std::unexpected<Fault> invalid_parameter(fmt::format_string<Args...> format, Args&&... args) {
  return fault("InvalidParameter", "Invalid parameter: {}", fmt::format(format, std::forward<Args>(args)...));
}

/// Empty if it has none.
BytesView sns_attribute(const FieldTable& arguments, BytesView name);
/// An empty value removes it.
void put_sns_attribute(FieldTable& arguments, BytesView name, BytesView value);
/// All, by their names.
json::object sns_attributes(const FieldTable& arguments);

struct Topic {
  Bytes name{};
  proto::Exchange exchange{};
  FieldTable arguments{};
  std::vector<Binding> subscriptions{};
};

/// What follows the account in the ARN of that parameter.
Checked<BytesView> sns_resource(const Call& call, std::string_view parameter);
/// As it is now, for a user who has any permission for it.
Task<Checked<Topic>> find_topic(Call& call, Bytes name);
/// All that the user may see.
Task<Checked<std::vector<Topic>>> all_topics(Call& call);
/// Those of the items that the request's NextToken asks for, under that name.
Answer sns_page(const Call& call, std::string_view member, json::array items);
std::string subscription_arn(BytesView region, const Binding& binding);
/// Checks no permission. False if the subscription was changed meanwhile.
Task<Result<bool>> replace_arguments(Call& call, const Binding& binding, FieldTable arguments);

inline constexpr size_t standard_topic_message_size = 256 << 10;
/// A value of the attribute MaximumMessageSize. None unless it is 1 KiB to 1 MiB.
std::optional<size_t> topic_message_size(BytesView digits);

}  // namespace asterism::queues::aws
