// Background work of S3: aborts abandoned uploads, frees the parts of ended ones, and follows lifecycle rules.
#pragma once

#include <set>

#include "front/service/discard_counter.h"
#include "services/files/s3/bucket_rules.h"
#include "services/files/s3/store.h"

namespace asterism::s3 {

/// The node that leads the names does it. Used by one core.
class Expiry {
 public:
  static constexpr Duration look_every = 10s, uploads_every = 1min, buckets_every = 1h;

  /// Both must outlive it.
  Expiry(ServiceContext& context, Store& store);

  /// This node applies the bucket's lifecycle rules within `look_every`.
  void look_soon_at(std::string bucket) { due_.insert(std::move(bucket)); }
  void report(MetricsPage& page) const;

 private:
  const NamesMachine* led() const;
  Task<void> tend_uploads();
  Task<Done> abort_abandoned();
  Task<Done> sweep();
  Task<void> tend_buckets();
  Task<Done> note_all_buckets();
  Task<Done> apply_rules(std::string name);
  Task<Done> expire_objects(const Bucket& bucket, const std::string& prefix, WallTime before);
  Task<Done> expire_uploads(const Bucket& bucket, const std::string& prefix, WallTime before);

  ServiceContext& context_;
  Store& store_;
  std::set<std::string> due_;  // names of buckets
  DiscardCounter abandoned_uploads_, expired_uploads_, expired_objects_;
  TaskGroup tasks_;
};

}  // namespace asterism::s3
