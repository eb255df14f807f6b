// A policy of a virtual host, and the queues and exchanges that it is for. Pure.
#pragma once

#include "services/queues/message/field_table.h"
#include "services/queues/queue.pb.h"
#include "services/queues/routing/pattern.h"

namespace asterism::queues {

struct NamedPolicy {
  enum class Subject : uint8_t { exchange, classic_queue, quorum_queue, jms_queue };

  /// The pattern was checked before it was stored. If this release cannot compile it, it matches nothing.
  static NamedPolicy from(const proto::NamedPolicy& stored);
  /// Errors: invalid_argument for an unknown `apply_to` or key, and for the pattern. The values are not looked at.
  static Status check(const proto::NamedPolicy& policy);
  bool is_for(Subject subject, BytesView name) const;

  proto::NamedPolicy stored;
  FieldTable definition;
  Pattern pattern;
  uint32_t subjects = 0;  // a bit for each Subject
};

}  // namespace asterism::queues
