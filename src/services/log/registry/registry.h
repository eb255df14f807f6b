// The schema registry of a cluster, as one node reaches it.
#pragma once

#include "front/groups/service_group.h"
#include "front/service/schema_access.h"
#include "front/service/service.h"
#include "front/service/service_backup.h"
#include "services/log/registry/registry.pb.h"

namespace asterism::log::registry {

/// Made before the metadata log is replayed. Used by one core.
class Registry final : public SchemaAccess {
 public:
  /// Of a backup. Its one item is no topic's name, and has the map's pairs as its content.
  static constexpr const char* backup_part = "schemas";

  /// Enters itself among the neighbours. The context must outlive it.
  explicit Registry(ServiceContext& context);

  /// Completes when the answer's changes are durable. Errors: unavailable; timeout:
  /// they may or may not take effect.
  Task<Result<proto::Answer>> ask(proto::Question question);

  Task<Result<std::optional<Schema>>> find(std::string user, int32_t id) override;
  Task<Result<Schema>> latest(std::string user, std::string subject, Format format, std::string first) override;
  Task<Result<Schema>> add(std::string user, std::string subject, Format format, std::string text) override;

  Task<std::vector<std::string>> verify(Instant deadline) { return group_.verify(deadline); }
  Task<void> plan_backup(Instant deadline, BackupPlan& plan);
  Task<Status> save(BackupWriter& out);
  Task<Status> check_restore(BackupReader& heads);
  /// It keeps the schemas and versions that the backup lacks, since other topics may need them.
  Task<Status> restore(BackupReader& in);

 private:
  Task<Result<Bytes>> answer_as_leader(Bytes question);
  Task<Result<proto::Answer>> compute_answer(const proto::Question& question);
  Task<Result<proto::Answer>> ask_for_neighbour(proto::Question question);

  ServiceContext& context_;
  ServiceGroup group_;
  Semaphore change_turn_{1};  // this node's changes would refuse one another
  Semaphore threads_{2};
};

}  // namespace asterism::log::registry
