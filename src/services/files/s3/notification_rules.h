// Which changes of a bucket are sent to which topics and queues, and the message for one change. Pure.
#pragma once

#include "services/files/names_steps.pb.h"
#include "services/files/s3/xml.h"

namespace asterism::s3 {

struct NotificationRule {
  static constexpr std::string_view root = "NotificationConfiguration";
  static constexpr size_t rules_max = 10;

  /// No topic of the log has a colon in its name.
  static constexpr std::string_view sqs_prefix = "sqs:", sns_prefix = "sns:";
  static bool is_of_aws(std::string_view topic) { return topic.contains(':'); }

  std::string id{};
  std::string topic{};  // a topic of the log; or, after its prefix, an SQS queue or an SNS topic
  std::string prefix{}, suffix{};
  std::vector<std::string> events{};  // such as "s3:ObjectCreated:*"

  /// Parses the configuration, and refuses unsupported events and destinations.
  static Checked<std::vector<NotificationRule>> parse(BytesView document);
  bool covers(std::string_view event, std::string_view key) const;
};

namespace event_name {

inline constexpr std::string_view put = "s3:ObjectCreated:Put", post = "s3:ObjectCreated:Post",
                                  copy = "s3:ObjectCreated:Copy", complete = "s3:ObjectCreated:CompleteMultipartUpload",
                                  remove = "s3:ObjectRemoved:Delete", mark = "s3:ObjectRemoved:DeleteMarkerCreated";

}  // namespace event_name

/// Returns the event's message as JSON. For SQS and SNS it has AWS's `Records`; for the log it also has `EventName` and
/// `Key`, as in MinIO.
std::string message_of(const files::proto::ObjectEvent& event);

}  // namespace asterism::s3
