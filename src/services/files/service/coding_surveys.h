// The route of `asterism fs coding`: it changes the setting of a directory, applies it to the existing pieces, and
// counts how they are stored.
#pragma once

#include "front/service/json_router.h"
#include "services/files/s3/store.h"

namespace asterism {

/// A survey goes on without its caller, who asks again with its number. Used by one core.
class CodingSurveys {
 public:
  /// The limit on surveys that run on one node.
  static constexpr size_t surveys_max = 16;

  /// The store must outlive this object.
  explicit CodingSurveys(s3::Store& store) : store_(store), tasks_(store.files().context().executor) {}

  ServiceRoute route();

 private:
  class Survey;

  Task<Result<boost::json::object>> serve(JsonCall& call);
  Task<Result<std::shared_ptr<Survey>>> begin(JsonCall& call);

  s3::Store& store_;
  std::map<uint64_t, std::shared_ptr<Survey>> surveys_;
  TaskGroup tasks_;
};

}  // namespace asterism
