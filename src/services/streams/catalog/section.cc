#include "services/streams/catalog/section.h"

#include "engine/base/parse_proto.h"
#include "front/access/access.h"
#include "front/access/resource_pattern.h"
#include "services/streams/catalog/replay.h"

namespace asterism::streams {

static constexpr const char* section_name = "streams";

CatalogSection::CatalogSection(Member& member) : member_(member) {
  member.metadata.state().add_section(section_name, *this);
}

Instant CatalogSection::deadline() const { return member_.ports.executor.now() + 10s; }

Task<Status> CatalogSection::sync() { return member_.metadata.barrier(deadline()); }

Task<Status> CatalogSection::reach(uint64_t version) {
  if (schema_->version < version) CO_TRY_STATUS(co_await sync());
  if (schema_->version < version) co_return fail(ErrorCode::unavailable, "this node lacks the latest relations");
  co_return Status();
}

Task<Status> CatalogSection::change(const proto::CatalogChange& change) {
  CO_TRY_STATUS(co_await member_.metadata.propose(section_name, change.SerializeAsString(), deadline()));
  co_return Status();
}

Task<Status> CatalogSection::change_and_end_grants(const proto::CatalogChange& change) {
  CO_TRY(const std::shared_ptr<const Schema> after, schema_->changed(change));
  std::vector<std::string> ended;
  for (const auto& [name, relation] : schema_->by_name)
    if (const auto next = after->by_name.find(name);
        next == after->by_name.end() || next->second->owner != relation->owner)
      ended.push_back(named_resource(relation_resources, name));
  if (ended.empty() || member_.cluster.level() < own_rights_feature_level) co_return co_await this->change(change);
  Bytes record = MetadataState::encode_records(section_name, change.SerializeAsString(), AccessState::section_name,
                                               AccessState::forget_all(ended));
  CO_TRY_STATUS(co_await member_.metadata.propose_record(std::move(record), deadline()));
  co_return Status();
}

Result<Bytes> CatalogSection::apply(uint64_t, BytesView command) {
  TRY_STATUS(replay::check_replayed(member_.cluster));
  proto::CatalogChange change;
  TRY_STATUS(parse_into(command, change));
  TRY(schema_, schema_->changed(change));
  return Bytes();
}

/// The change that makes this version of an empty one before it.
Bytes CatalogSection::snapshot() const {
  if (schema_->version == 0) return {};
  proto::CatalogChange all = schema_->begin_change();
  all.set_base_version(schema_->version - 1);
  for (const auto& [id, entry] : schema_->entries) *all.add_put() = entry->definition;
  return all.SerializeAsString();
}

Status CatalogSection::restore(BytesView snapshot) {
  auto empty = std::make_shared<Schema>();
  schema_ = empty;
  if (snapshot.empty()) return {};
  proto::CatalogChange all;
  TRY_STATUS(parse_into(snapshot, all));
  empty->version = all.base_version();
  TRY(schema_, empty->changed(all));
  return {};
}

}  // namespace asterism::streams
