#include "engine/cluster/liveness.h"
#include "engine/cluster/metadata_service.h"
#include "services/tables/cql/execute.h"

namespace asterism::cql {

namespace {

class MetadataSchemaChanges final : public SchemaChanges {
 public:
  MetadataSchemaChanges(MetadataService& metadata, const Liveness& liveness)
      : metadata_(metadata), liveness_(liveness) {}
  Task<Result<Bytes>> propose(Bytes record, Instant deadline) override {
    return metadata_.propose_record(std::move(record), deadline);
  }
  bool is_down(NodeId node) const override { return !liveness_.up(node) && !liveness_.awaits_first_ping(); }

 private:
  MetadataService& metadata_;
  const Liveness& liveness_;
};

}  // namespace

std::unique_ptr<SchemaChanges> make_schema_changes(MetadataService& metadata, const Liveness& liveness) {
  return std::make_unique<MetadataSchemaChanges>(metadata, liveness);
}

}  // namespace asterism::cql
