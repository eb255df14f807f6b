// The catalog as a section of the metadata log.
#pragma once

#include "engine/cluster/member.h"
#include "services/streams/catalog/schema.h"

namespace asterism::streams {

/// Permissions are granted ON RELATION name. A relation's owner has all of them.
inline constexpr std::string_view relation_resources = "relations";

/// Used by one core. The member must outlive it.
class CatalogSection final : public MetadataSection {
 public:
  explicit CatalogSection(Member& member);

  /// As this node knows it.
  const std::shared_ptr<const Schema>& schema() const { return schema_; }
  /// Afterwards schema() has every change that was made before the call. Errors: unavailable, timeout.
  Task<Status> sync();
  /// Likewise, but it asks other nodes only if schema() is older than that version.
  Task<Status> reach(uint64_t version);
  /// Errors: those of Schema::changed() and of MetadataService::propose().
  Task<Status> change(const proto::CatalogChange& change);
  /// The same for a change of schema(). In the same step it ends the grants on the names that it frees, or gives to
  /// another owner.
  Task<Status> change_and_end_grants(const proto::CatalogChange& change);

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

 private:
  Instant deadline() const;

  Member& member_;
  std::shared_ptr<const Schema> schema_ = std::make_shared<Schema>();
};

}  // namespace asterism::streams
