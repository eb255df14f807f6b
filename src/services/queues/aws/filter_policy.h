// The filter policies of SNS: which messages a subscription gets. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <memory>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::queues::aws {

/// `may_nest`: its scope is the body. Errors, with AWS's reasons: invalid_argument; unsupported (it nests).
Status check_filter_policy(const boost::json::object& policy, bool may_nest);

/// The body, or the values of the attributes by their names. It sorts the items of each list once, so that a condition
/// of any policy is a binary search. The exceptions: each `wildcard` reads all distinct strings of its key, and each
/// rule of a nested policy is tried on every object of a list.
class FilterSubject {
 public:
  explicit FilterSubject(const boost::json::object& subject);

  /// What is malformed in a policy matches nothing.
  bool matches(const boost::json::object& policy) const;

 private:
  struct Index;
  std::shared_ptr<const Index> index_;
};

/// A body or an attribute's value as a policy sees it: null if it is not JSON, and with U+FFFD for half a surrogate
/// pair. Errors: too_large, for JSON whose match is unknown because it nests too deeply or has a huge exponent.
Result<boost::json::value> parse_filter_subject(BytesView text);
/// In a body and in its policy, {"a.b": 1} means {"a": {"b": 1}}.
boost::json::value with_dots_nested(const boost::json::value& value);

}  // namespace asterism::queues::aws
